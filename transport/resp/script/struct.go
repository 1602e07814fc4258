package script

import (
	"encoding/binary"
	"math"
	"slices"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// The library struct converts values to bytes and back, as a format says. It is the one of Roberto Ierusalimschy that Redis has.

const (
	maxIntegerSize   = 32
	defaultAlignment = 8
)

func structLibrary() map[string]builtin {
	return map[string]builtin{"pack": structPack, "unpack": structUnpack, "size": structSize}
}

// layout reads a format.
type layout struct {
	c         call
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

func newLayout(c call) *layout {
	format, _, _ := strings.Cut(c.str(1), "\x00")
	return &layout{c: c, format: format, alignment: 1}
}

// next returns the next part, and false at the end of the format.
func (l *layout) next() (p part, ok bool) {
	for l.format != "" {
		l.c.work(1)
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
				l.c.fail("alignment %d is not a power of 2", l.alignment)
			}
			continue
		case 's':
			return p, true
		case 'c':
			p.size = l.number(1)
			return p, true
		case 'i', 'I':
			if p.size = l.number(4); p.size > maxIntegerSize {
				l.c.fail("integral size %d is larger than limit of %d", p.size, maxIntegerSize)
			}
		default:
			p.size = map[byte]int{'x': 1, 'b': 1, 'B': 1, 'h': 2, 'H': 2, 'l': 8, 'L': 8, 'T': 8, 'f': 4, 'd': 8}[p.letter]
			if p.size == 0 {
				l.c.badArg(1, "invalid format option '%c'", p.letter)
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
			l.c.fail("integral size overflow")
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

func structPack(c call) int {
	l, b := newLayout(c), builder{c: c}
	arg := 2
	for p, ok := l.next(); ok; p, ok = l.next() {
		b.add(strings.Repeat("\x00", p.padding))
		switch p.letter {
		case 'x':
			b.add("\x00")
		case 'c', 's':
			text := c.str(arg)
			arg++
			if p.size == 0 {
				p.size = len(text)
			}
			if len(text) < p.size {
				c.badArg(arg, "string too short")
			}
			if b.add(text[:p.size]); p.letter == 's' {
				b.add("\x00")
				p.size++
			}
		default:
			b.add(string(l.inOrder(encoded(p, c.num(arg)))))
			arg++
		}
		l.at += p.size
	}
	return c.pushText(string(b.bytes))
}

// encoded returns the bytes of a number, the lowest first.
func encoded(p part, f float64) []byte {
	var b [maxIntegerSize]byte
	switch {
	case p.letter == 'f':
		binary.LittleEndian.PutUint32(b[:], math.Float32bits(float32(f)))
	case p.letter == 'd':
		binary.LittleEndian.PutUint64(b[:], math.Float64bits(f))
	case f < 0:
		binary.LittleEndian.PutUint64(b[:], uint64(integer(f)))
	default:
		binary.LittleEndian.PutUint64(b[:], uint64(f))
	}
	return b[:p.size]
}

// decoded is the opposite of encoded.
func decoded(p part, b []byte) lua.LNumber {
	var all [8]byte
	copy(all[:], b)
	n := binary.LittleEndian.Uint64(all[:])
	switch p.letter {
	case 'f':
		return lua.LNumber(math.Float32frombits(uint32(n)))
	case 'd':
		return lua.LNumber(math.Float64frombits(n))
	case 'b', 'h', 'l', 'i':
		unused := max(64-8*p.size, 0)
		return lua.LNumber(int64(n<<unused) >> unused)
	}
	return lua.LNumber(n)
}

func structUnpack(c call) int {
	l, data := newLayout(c), c.str(2)
	if l.at = c.intOr(3, 1) - 1; l.at < 0 {
		c.badArg(3, "offset must be 1 or greater")
	}
	var values []lua.LValue
	take := func(n int) string {
		if n < 0 || l.at > len(data)-n {
			c.badArg(2, "data string too short")
		}
		l.at += n
		return data[l.at-n : l.at]
	}
	for p, ok := l.next(); ok; p, ok = l.next() {
		if len(values) == maxResults {
			c.fail("too many results")
		}
		c.demand(stringCost)
		text := take(p.size)
		switch p.letter {
		case 'x':
		case 'c':
			if p.size == 0 { // the value before it is the length
				last, size, ok := len(values)-1, 0.0, false
				if last >= 0 {
					size, ok = c.toNumber(values[last])
				}
				if !ok {
					c.fail("format 'c0' needs a previous size")
				}
				text = take(toInt(size))
				values = values[:last]
			}
			values = append(values, lua.LString(text))
		case 's':
			n := strings.IndexByte(data[l.at:], 0)
			if n < 0 {
				c.fail("unfinished string in data")
			}
			values = append(values, lua.LString(take(n)))
			take(1)
		default:
			values = append(values, decoded(p, l.inOrder([]byte(text))))
		}
	}
	return c.push(values...) + c.pushNumber(float64(l.at+1))
}

func structSize(c call) int {
	l := newLayout(c)
	for p, ok := l.next(); ok; p, ok = l.next() {
		switch {
		case p.letter == 's':
			c.badArg(1, "option 's' has no fixed size")
		case p.letter == 'c' && p.size == 0:
			c.badArg(1, "option 'c0' has no fixed size")
		}
		l.at += p.size
	}
	return c.pushNumber(float64(l.at))
}
