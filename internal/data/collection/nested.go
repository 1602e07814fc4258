package collection

import (
	"encoding/binary"
	"strconv"

	"github.com/ringraft/ringraft/internal/sys/longcopy"
)

// nested is an answer that has lists in lists, such as those of streams. Each part begins with its kind and a number.
type nested []byte

// The kinds of parts. They are those of the protocol of Redis.
const (
	PartList    = '*' // the number of parts that follow
	PartDict    = '%' // the number of pairs that follow
	PartText    = '$' // the number of bytes that follow
	PartInteger = ':' // the number itself
	PartNull    = '_'
	PartNoList  = '0' // null, where a list could be
)

func (n *nested) head(kind byte, number int64) {
	*n = binary.AppendVarint(append(*n, kind), number)
}

func (n *nested) list(length int)   { n.head(PartList, int64(length)) }
func (n *nested) dict(length int)   { n.head(PartDict, int64(length)) }
func (n *nested) integer(i int64)   { n.head(PartInteger, i) }
func (n *nested) null()             { n.head(PartNull, 0) }
func (n *nested) noList()           { n.head(PartNoList, 0) }
func (n *nested) id(id entryID)     { n.text(id.appendText(make([]byte, 0, maxIDText))) }
func (n *nested) digits(i int)      { n.text(strconv.AppendInt(nil, int64(i), 10)) }
func (n *nested) name(s string)     { n.text([]byte(s)) }
func (n *nested) parts(more nested) { *n = longcopy.Append(*n, more) }

func (n *nested) text(b []byte) {
	n.head(PartText, int64(len(b)))
	*n = longcopy.Append(*n, b)
}

// namedInteger appends a pair of a dictionary.
func (n *nested) namedInteger(name string, i int64) {
	n.name(name)
	n.integer(i)
}

// listOf returns a list of n elements, which are encoded already.
func listOf(n int, elements nested) (list nested) {
	list.list(n)
	return append(list, elements...)
}

// maxNested is more bytes than an answer in a message can have.
const maxNested = 17 << 20

// bounded returns b, which is to be appended to out. If out is too large already, it only counts the bytes, and the command fails with
// tooLarge. It also does so if the reader lacks the memory.
func (c *Call) bounded(out nested, b []byte) []byte {
	if len(out) > max(maxNested, c.MostBytes) || !c.mayHold(len(out)+len(b)) {
		c.omitted += len(b)
		return nil
	}
	return b
}

func (c *Call) boundedText(out *nested, b []byte) {
	out.head(PartText, int64(len(b)))
	out.parts(c.bounded(*out, b))
}

// tooLarge is the refusal of an answer with so many bytes.
type tooLarge int

func (n tooLarge) Size() int     { return int(n) }
func (n tooLarge) Error() string { return "the answer would be too large. Ask for a part" }

// Part is a part of a nested answer.
type Part struct {
	Kind   byte
	Number int64
	Text   []byte
}

// NextPart returns the first part of a nested answer, and what follows it. ok is false at the end, or if the rest is damaged.
func NextPart(b []byte) (p Part, rest []byte, ok bool) {
	if len(b) == 0 {
		return p, nil, false
	}
	number, n := binary.Varint(b[1:])
	if n <= 0 {
		return p, nil, false
	}
	p.Kind, p.Number, rest = b[0], number, b[1+n:]
	if p.Kind == PartText {
		if number < 0 || number > int64(len(rest)) {
			return p, nil, false
		}
		p.Text, rest = rest[:number:number], rest[number:]
	}
	return p, rest, true
}

// nested answers with lists in lists.
func (c *Call) nested(n nested) { c.Answer = Answer{Shape: Nested, Found: true, Value: n} }

// Lists returns a nested answer. Each list in it is a []any. Its elements are lists, too, or of the types []byte and int64, or nil. Names
// come before their values.
func Lists(answer []byte) any {
	value, _ := firstList(answer)
	return value
}

// firstList returns the first part of a nested answer with all that is in it, and what follows.
func firstList(b []byte) (value any, rest []byte) {
	p, rest, ok := NextPart(b)
	switch {
	case !ok:
		return nil, nil
	case p.Kind == PartText:
		return p.Text, rest
	case p.Kind == PartInteger:
		return p.Number, rest
	case p.Kind == PartDict:
		p.Number *= 2
	case p.Kind != PartList:
		return nil, rest
	}
	list := []any{}
	for i := int64(0); i < p.Number && len(rest) > 0; i++ {
		value, rest = firstList(rest)
		list = append(list, value)
	}
	return list, rest
}
