package collection

import (
	"strconv"

	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/tree"
)

// To find one element of an inline collection takes less time than to set up a Call. Such an element has no deadline, and no setting
// changes how it is read.

// ReadInline answers as Do does, if the command reads one element and the encoded tree is inline. The collection must have the verb's type.
// The answer may refer to encoded, or to the spare capacity of scratch.
func (v *Verb) ReadInline(encoded []byte, args [][]byte, scratch []byte, a *Answer) (answered bool) {
	shape, readsOne := v.shapeOfOneElement()
	if !readsOne || len(args) != 1 {
		return false
	}
	cells := tree.InlineOf(encoded)
	if len(cells) == 0 {
		return false
	}
	at := offsetOfName(cells, args[0], v.Type != Set)
	*a = Answer{}
	a.Shape = shape
	switch {
	case at < 0:
	case shape == Number:
		a.Number = 1
	default:
		a.Found = true
		a.Value = valueText(cellAt(cells, skipCell(cells, at)), shape, scratch)
	}
	return true
}

func (v *Verb) shapeOfOneElement() (shape Shape, readsOne bool) {
	switch v.Name {
	case "hget":
		return Value, true
	case "zscore":
		return Score, true
	case "hexists", "sismember":
		return Number, true
	}
	return shape, false
}

func valueText(value cell, shape Shape, scratch []byte) []byte {
	switch {
	case shape == Score:
		return number.AppendScore(scratch, value.score())
	case value.isInteger():
		return strconv.AppendInt(scratch, value.integer(), 10)
	}
	return value[1:]
}
