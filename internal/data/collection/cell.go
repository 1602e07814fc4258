package collection

import (
	"encoding/binary"
	"math"
	"math/bits"
	"strconv"

	"github.com/ringraft/ringraft/internal/redis/number"
)

// cell is a name, value or score of an inline collection, see inline.go. Its first byte tells its kind and its length:
//
//	0 to 64   a text of so many bytes
//	65        a gap in a list
//	66        a score in 8 bytes, see appendOrdered
//	67        an integer in 8 bytes
//	1nnnvvvv  an integer in the bits v and n further bytes
//
// Integers are zigzag-encoded and big-endian. Each text has exactly one cell, so cells are compared without decoding them.
type cell []byte

const (
	gapTag = smallElement + 1 + iota
	scoreTag
	wideTag
	integerTag = 0x80
)

const (
	maxCell        = 1 + smallElement
	maxIntegerText = len("-9223372036854775808")
)

func cellSize(tag byte) int {
	switch {
	case tag <= smallElement:
		return 1 + int(tag)
	case tag >= integerTag:
		return 1 + int(tag>>4&7)
	case tag == gapTag:
		return 1
	}
	return 1 + 8
}

// skipCell returns where the cell at an offset ends.
func skipCell(cells []byte, at int) int {
	if at >= len(cells) {
		return len(cells)
	}
	return min(at+cellSize(cells[at]), len(cells))
}

// cellAt returns the cell that begins at an offset. Of damaged bytes it returns what there is, or an empty text.
func cellAt(cells []byte, at int) cell {
	if at >= len(cells) {
		return cell{0}
	}
	end := skipCell(cells, at)
	return cells[at:end:end]
}

// appendTextCell appends the cell of a text of at most smallElement bytes.
func appendTextCell(b, text []byte) []byte {
	if n, ok := number.ParseInteger(text); ok {
		return appendIntegerCell(b, n)
	}
	return append(append(b, byte(len(text))), text...)
}

func appendIntegerCell(b []byte, n int64) []byte {
	zigzag := uint64(n<<1) ^ uint64(n>>63)
	further := (bits.Len64(zigzag) + 3) / 8
	if further == 8 {
		return binary.BigEndian.AppendUint64(append(b, wideTag), zigzag)
	}
	b = append(b, integerTag|byte(further)<<4|byte(zigzag>>(8*further)))
	for i := further - 1; i >= 0; i-- {
		b = append(b, byte(zigzag>>(8*i)))
	}
	return b
}

func appendScoreCell(b []byte, score float64) []byte {
	if math.Abs(score) < 1<<53 && score == math.Trunc(score) {
		return appendIntegerCell(b, int64(score))
	}
	return appendOrdered(append(b, scoreTag), score)
}

func (c cell) isInteger() bool { return c[0] >= wideTag }

func (c cell) integer() int64 {
	zigzag := uint64(c[0] & 0xf) // 8 further bytes shift these bits out
	for _, b := range c[1:] {
		zigzag = zigzag<<8 | uint64(b)
	}
	return int64(zigzag>>1) ^ -int64(zigzag&1)
}

func (c cell) score() float64 {
	if c.isInteger() {
		return float64(c.integer())
	}
	return scoreOf(c[1:])
}

// textOf returns the text of a cell. It is never nil.
func (c *Call) textOf(stored cell) []byte {
	if stored.isInteger() {
		return strconv.AppendInt(c.Scratch(maxIntegerText), stored.integer(), 10)
	}
	return stored[1:]
}
