package collection

import (
	"slices"
	"strconv"

	"github.com/ringraft/ringraft/internal/data/tree"
	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// inlineReadFields is how many fields an InlineReader gets at once.
const inlineReadFields = 16

// InlineReader looks up elements of inline collections by their names, which takes less time than to set up a [Call]. Such elements have
// no deadlines, and no setting changes how they are read. The zero value works.
type InlineReader struct {
	numbers []byte // the texts of integers and scores
	values  [][]byte
}

// Read answers as [Verb.Do] does, if the command is such a lookup and the encoded tree is inline. The collection must have the verb's type.
// The answer is valid as long as encoded, and until the reader's next call.
func (r *InlineReader) Read(v *Verb, encoded []byte, args [][]byte, a *Answer) (answered bool) {
	cells := tree.InlineOf(encoded)
	if len(cells) == 0 || !v.Takes(len(args)) || len(args) > inlineReadFields {
		return false
	}
	r.Release()
	*a = Answer{}
	switch v.Name {
	case "hexists", "sismember":
		a.Shape = Number
		if offsetOfName(cells, args[0], v.Type != Set) >= 0 {
			a.Number = 1
		}
	case "hget":
		a.Shape = Value
		a.Value = r.text(valueOfName(cells, args[0]))
	case "zscore":
		a.Shape = Score
		a.Value = r.scoreText(valueOfName(cells, args[0]))
	case "hmget":
		for _, field := range args {
			r.values = append(r.values, r.text(valueOfName(cells, field)))
		}
		a.Shape = Values
		a.List = r.values
	default:
		return false
	}
	a.Found = a.Value != nil
	return true
}

// Release ends the life of the last answer.
func (r *InlineReader) Release() {
	clear(r.values)
	r.values = reuse.Empty(r.values)
	r.numbers = reuse.Empty(r.numbers)
}

// valueOfName returns nil if the element is missing.
func valueOfName(cells, name []byte) cell {
	at := offsetOfName(cells, name, true)
	if at < 0 {
		return nil
	}
	return cellAt(cells, skipCell(cells, at))
}

func (r *InlineReader) text(value cell) []byte {
	switch {
	case value == nil:
		return nil
	case !value.isInteger():
		return value[1:]
	}
	start := len(r.numbers)
	r.numbers = strconv.AppendInt(r.numbers, value.integer(), 10)
	return slices.Clip(r.numbers[start:])
}

func (r *InlineReader) scoreText(score cell) []byte {
	if score == nil {
		return nil
	}
	r.numbers = number.AppendScore(r.numbers, score.score())
	return r.numbers
}
