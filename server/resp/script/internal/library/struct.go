package library

import (
	"encoding/binary"
	"math"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/server/resp/script/internal/lua"
)

// The library struct converts values to bytes and back, as a format says. It is the one of Roberto Ierusalimschy that Redis has.

const (
	maxIntegerSize   = 32
	defaultAlignment = 8
)

func structLibrary() map[string]lua.Builtin {
	return map[string]lua.Builtin{"pack": structPack, "unpack": structUnpack, "size": structSize}
}

// layout reads a format.
type layout struct {
	c         lua.Call
	format    string // what is left
	big       bool
	alignment int
	at        int // the position in the data, from 0 on
}

// part is a value in the data. Its size is 0 if the value tells its own.
type part struct {
	letter  byte
	size    int
	padding int // in front of it
}

func newLayout(c lua.Call) *layout {
	format := cString(c.Text(1))
	c.Scan(len(format))
	return &layout{c: c, format: format, alignment: 1}
}

// next returns the next part, and false at the end of the format.
func (l *layout) next() (p part, ok bool) {
	for l.format != "" {
		l.c.Work(1)
		p = part{letter: l.format[0]}
		l.format = l.format[1:]
		switch p.letter {
		case ' ':
			continue
		case '<', '>':
			l.big = p.letter == '>'
			continue
		case '!':
			l.alignment = l.number(defaultAlignment)
			if l.alignment < 1 || l.alignment&(l.alignment-1) != 0 {
				l.c.Fail("alignment %d is not a power of 2", l.alignment)
			}
			continue
		case 's':
			return p, true
		case 'c':
			p.size = l.number(1)
			return p, true
		case 'i', 'I':
			if p.size = l.number(4); p.size > maxIntegerSize {
				l.c.Fail("integral size %d is larger than limit of %d", p.size, maxIntegerSize)
			}
		default:
			p.size = map[byte]int{'x': 1, 'b': 1, 'B': 1, 'h': 2, 'H': 2, 'l': 8, 'L': 8, 'T': 8, 'f': 4, 'd': 8}[p.letter]
			if p.size == 0 {
				l.c.BadArg(1, "invalid format option '%c'", p.letter)
			}
		}
		if p.size > 0 {
			unit := min(p.size, l.alignment)
			p.padding = (unit - l.at&(unit-1)) & (unit - 1)
			l.at += p.padding
		}
		return p, true
	}
	return p, false
}

// number reads a number in the format.
func (l *layout) number(otherwise int) int {
	n, digits := 0, 0
	for digits < len(l.format) && l.format[digits] >= '0' && l.format[digits] <= '9' {
		if n = 10*n + int(l.format[digits]-'0'); n > math.MaxInt32 {
			l.c.Fail("integral size overflow")
		}
		digits++
	}
	if l.format = l.format[digits:]; digits == 0 {
		return otherwise
	}
	return n
}

// inOrder returns bytes, which have the lowest first, in the order of the format.
func (l *layout) inOrder(b []byte) []byte {
	if l.big {
		slices.Reverse(b)
	}
	return b
}

func structPack(c lua.Call) int {
	l := newLayout(c)
	b := c.NewBuilder()
	arg := 2
	for p, ok := l.next(); ok; p, ok = l.next() {
		b.Add(strings.Repeat("\x00", p.padding))
		switch p.letter {
		case 'x':
			b.Add("\x00")
		case 'c', 's':
			text := c.Text(arg)
			arg++
			if p.size == 0 {
				p.size = len(text)
			}
			if len(text) < p.size {
				c.BadArg(arg, "string too short")
			}
			b.Add(text[:p.size])
			if p.letter == 's' {
				b.Add("\x00")
				p.size++
			}
		default:
			b.Add(string(l.inOrder(encoded(p, c.Float(arg)))))
			arg++
		}
		l.at += p.size
	}
	return c.Push(b.Finish())
}

// encoded returns the bytes of a number, the lowest first.
func encoded(p part, f float64) []byte {
	var b [maxIntegerSize]byte
	switch {
	case p.letter == 'f':
		binary.LittleEndian.PutUint32(b[:], math.Float32bits(float32(f)))
	case p.letter == 'd':
		binary.LittleEndian.PutUint64(b[:], math.Float64bits(f))
	default:
		binary.LittleEndian.PutUint64(b[:], toUnsigned(f))
	}
	return b[:p.size]
}

// decoded is the opposite of encoded.
func decoded(p part, b []byte) float64 {
	var all [8]byte
	copy(all[:], b)
	n := binary.LittleEndian.Uint64(all[:])
	switch p.letter {
	case 'f':
		return float64(math.Float32frombits(uint32(n)))
	case 'd':
		return math.Float64frombits(n)
	case 'b', 'h', 'l', 'i':
		unused := max(64-8*p.size, 0)
		return float64(int64(n<<unused) >> unused)
	}
	return float64(n)
}

func structUnpack(c lua.Call) int {
	l, data := newLayout(c), c.Text(2)
	l.at = c.IntOr(3, 1) - 1
	if l.at < 0 {
		c.BadArg(3, "offset must be 1 or greater")
	}
	var values []lua.Value
	take := func(n int) string {
		if n < 0 || l.at > len(data)-n {
			c.BadArg(2, "data string too short")
		}
		l.at += n
		return data[l.at-n : l.at]
	}
	for p, ok := l.next(); ok; p, ok = l.next() {
		if len(values) == MaxValues {
			c.Fail("too many results")
		}
		text := take(p.size)
		switch p.letter {
		case 'x':
		case 'c':
			if p.size == 0 { // the value before it is the length
				last, size, ok := len(values)-1, 0.0, false
				if last >= 0 {
					size, ok = c.ToNumber(values[last])
				}
				if !ok {
					c.Fail("format 'c0' needs a previous size")
				}
				text = take(int(lua.Truncate(size)))
				values = values[:last]
			}
			values = append(values, c.CopyString(text))
		case 's':
			n := strings.IndexByte(data[l.at:], 0)
			if n < 0 {
				c.Scan(len(data))
				c.Fail("unfinished string in data")
			}
			values = append(values, c.CopyString(take(n)))
			take(1)
		default:
			values = append(values, lua.Number(decoded(p, l.inOrder([]byte(text)))))
		}
	}
	return c.Push(values...) + c.PushNumber(float64(l.at+1))
}

func structSize(c lua.Call) int {
	l := newLayout(c)
	for p, ok := l.next(); ok; p, ok = l.next() {
		switch {
		case p.letter == 's':
			c.BadArg(1, "option 's' has no fixed size")
		case p.letter == 'c' && p.size == 0:
			c.BadArg(1, "option 'c0' has no fixed size")
		}
		l.at += p.size
	}
	return c.PushNumber(float64(l.at))
}
