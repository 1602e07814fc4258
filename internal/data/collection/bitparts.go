package collection

import (
	"iter"

	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// Commands on bits can run on a string that is not in one piece of memory. They then cost what they cover, however long the string is.

// Parts is such a string.
type Parts interface {
	Len() int
	// Read fills into with the bytes from a position on. Behind the string there are zeros.
	Read(at int, into []byte)
	// Write puts bytes at a position, and may keep their memory. It fills a gap before them with zeros.
	Write(at int, bytes []byte)
}

// A search reads a string in parts through a window. It grows between these sizes, in bytes, because BITPOS may end early.
const (
	firstWindow   = 4 << 10
	largestWindow = 256 << 10
)

// TakesParts reports whether [Verb.DoOnParts] can do the command on any string.
func (v *Verb) TakesParts() bool { return v.Type == Text && v.Name != "pfadd" && v.Name != "pfcount" }

// DoOnParts is Do on a string in parts, with the fixes of all feature levels. For the commands on HyperLogLogs, the string must be too long
// to be one.
func (v *Verb) DoOnParts(text Parts, args [][]byte) Answer {
	if v.Name == "bitfield" || v.Name == "bitfield_ro" {
		return v.doFieldsOnParts(text, args)
	}
	c := Call{Exists: true, LikeRedis: true, parts: text}
	if !v.TakesParts() { // the head decides which error it is
		c.Text = make([]byte, sketchHead)
		text.Read(0, c.Text)
	}
	answer, _ := v.Do(&c, args)
	return answer
}

func (v *Verb) doFieldsOnParts(text Parts, args [][]byte) Answer {
	if err := v.Check(args); err != nil {
		return Answer{Err: err}
	}
	fields, _ := fieldsOf(args) // Check has passed
	if _, size := writtenBy(fields); size > text.Len() {
		text.Write(size-1, []byte{0})
	}
	answers := make([][]byte, len(fields))
	for i, f := range fields {
		first := int(f.at / 8)
		covered := make([]byte, f.end()-first)
		text.Read(first, covered)
		c := Call{Text: covered, Draft: func(int, int) []byte { return covered }}
		f.at %= 8
		bitString{&c}.doFields([]field{f})
		if c.changed {
			text.Write(first, covered)
		}
		answers[i] = c.List[0]
	}
	return Answer{Shape: Numbers, List: answers}
}

// textLen returns the length of the command's string, in bytes.
func (b bitString) textLen() int {
	if b.parts != nil {
		return b.parts.Len()
	}
	return len(b.Text)
}

// bitWindow is some bytes of a string, and a range of their bits.
type bitWindow struct {
	text     []byte
	first    int64 // the position of text's first bit in the string
	from, to int64 // relative to first; from is less than 8
}

// windows ranges over the bits of the command's string, from a position on and before another. A window is valid until the next one.
func (b bitString) windows(from, to int64) iter.Seq[bitWindow] {
	return func(yield func(bitWindow) bool) {
		var buffer []byte
		for size := int64(firstWindow); from < to; size = min(4*size, largestWindow) {
			start, end := from/8, (to+7)/8
			w := bitWindow{first: 8 * start, from: from % 8}
			if b.parts == nil {
				w.text = b.Text[start:end]
			} else {
				end = min(end, start+size)
				if int64(len(buffer)) < end-start {
					buffer = make([]byte, end-start)
				}
				w.text = buffer[:end-start]
				b.parts.Read(int(start), w.text)
			}
			from = min(to, 8*end)
			w.to = from - w.first
			if !yield(w) {
				return
			}
			reuse.Poison(buffer)
		}
	}
}
