package rdb

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"
	"strconv"
)

// Small collections are packed into one string: a listpack, or in older dumps a ziplist or a zipmap.

const packedEnd = 0xff

// packed reads the elements of such a string.
type packed struct {
	input
	element func(p *packed) []byte
}

func newListpack(b []byte) *packed { return newPacked(b, 2, (*packed).listpackElement) }
func newZiplist(b []byte) *packed  { return newPacked(b, 6, (*packed).ziplistElement) }

// newPacked reads the size, and skips the rest of the header.
func newPacked(b []byte, rest int, element func(*packed) []byte) *packed {
	p := &packed{input{window: b}, element}
	if size := p.uint32(); size != len(b) {
		damaged("a packed collection of %d bytes claims to have %d", len(b), size)
	}
	p.next(rest)
	return p
}

func (p *packed) more() bool {
	p.need(1)
	more := p.window[p.used] != packedEnd
	if !more && p.used != len(p.window)-1 {
		damaged("a packed collection goes on after its end")
	}
	return more
}

func (p *packed) text() []byte {
	if !p.more() {
		damaged("a packed collection lacks elements")
	}
	return p.element(p)
}

// integer reads an element of a listpack.
func (p *packed) integer() int64 {
	if rest := p.window[p.used:]; len(rest) > 1 && rest[0] < 0x80 && rest[1] == 1 { // most of those in streams
		return int64(p.next(2)[0])
	}
	n, err := strconv.ParseInt(string(p.text()), 10, 64)
	if err != nil {
		damaged("a packed collection has text instead of a number")
	}
	return n
}

func (p *packed) listpackElement() (b []byte) {
	start := p.used
	switch first := int(p.byte()); {
	case first < 0x80:
		b = p.digits(int64(first))
	case first < 0xc0:
		b = p.next(first & 0x3f)
	case first < 0xe0: // 13 bits with a sign
		b = p.digits(int64(first<<8|int(p.byte())) << 51 >> 51)
	case first < 0xf0:
		b = p.next(first&0x0f<<8 | int(p.byte()))
	case first == 0xf0:
		b = p.next(p.uint32())
	case first <= 0xf4:
		b = p.digits(p.signed([]int{2, 3, 4, 8}[first-0xf1]))
	default:
		damaged("no element of a listpack begins with byte %#x", first)
	}
	// The element's size follows, seven bits in each byte. Some servers put a zero byte in front of it.
	for size := 0; size != p.used-start; start++ {
		if size = size<<7 | int(p.byte()&0x7f); size > maxString {
			damaged("an element of a listpack has two different sizes")
		}
	}
	return b
}

func (p *packed) ziplistElement() []byte {
	if p.byte() == 0xfe { // the size of the element before
		p.next(4)
	}
	first := p.byte()
	switch width := bytes.IndexByte([]byte{0xfe, 0xc0, 0xf0, 0xd0}, first) + 1; {
	case first <= 0x80:
		return p.next(int(p.lengthAfter(first)))
	case width > 0:
		return p.digits(p.signed(width))
	case first == 0xe0:
		return p.digits(p.signed(8))
	case first < 0xf1 || first > 0xfd:
		damaged("no element of a ziplist begins with byte %#x", first)
	}
	return p.digits(int64(first - 0xf1))
}

func newZipmap(b []byte) *packed {
	isValue := true
	p := &packed{input{window: b}, func(p *packed) []byte {
		n, unused := int(p.byte()), 0
		if n == 0xfe {
			n = p.uint32()
		}
		if isValue = !isValue; isValue {
			unused = int(p.byte())
		}
		return p.next(n + unused)[:n:n]
	}}
	p.byte() // the number of fields
	return p
}

// listpack builds one.
type listpack struct {
	elements []byte
	n        int
	dialect  Dialect
}

func (l *listpack) integer(n int64) {
	start := len(l.elements)
	if 0 <= n && n < 0x80 {
		l.elements = append(l.elements, byte(n))
	} else {
		l.elements = binary.LittleEndian.AppendUint64(append(l.elements, 0xf4), uint64(n))
	}
	l.end(start)
}

func (l *listpack) text(b []byte) {
	start := len(l.elements)
	if len(b) < 0x40 {
		l.elements = append(l.elements, 0x80|byte(len(b)))
	} else if len(b) < 1<<12 {
		l.elements = append(l.elements, 0xe0|byte(len(b)>>8), byte(len(b)))
	} else {
		l.elements = binary.LittleEndian.AppendUint32(append(l.elements, 0xf0), uint32(len(b)))
	}
	l.elements = append(l.elements, b...)
	l.end(start)
}

// end appends the size of the element that began at start.
func (l *listpack) end(start int) {
	size, shift := len(l.elements)-start, 0
	for size>>shift >= 0x80 {
		shift += 7
	}
	if disputed(size) && l.dialect != Redis88 && l.dialect != Valkey {
		shift += 7
	}
	l.elements = append(l.elements, byte(size>>shift))
	for shift -= 7; shift >= 0; shift -= 7 {
		l.elements = append(l.elements, byte(size>>shift)|0x80)
	}
	l.n++
}

// disputed reports whether Redis 7.0 writes the size of an element with one byte more than Redis 8.8 and Valkey 9 do. Each takes the
// other form for damage, and may crash.
func disputed(size int) bool { return size == 1<<14-1 || size == 1<<21-1 }

// Disputed reports whether a stream has a field of 16,378 or 2,097,146 bytes. No dump of it fits both older and newer servers.
func (p *Part) Disputed() bool {
	const head = 5
	return slices.ContainsFunc(p.Entries, func(e Entry) bool {
		return slices.ContainsFunc(e.Fields, func(field []byte) bool { return disputed(head + len(field)) })
	})
}

// appendTo appends it as a string.
func (l *listpack) appendTo(b []byte) []byte {
	size := 4 + 2 + len(l.elements) + 1
	b = binary.LittleEndian.AppendUint32(appendLength(b, size), uint32(size))
	b = binary.LittleEndian.AppendUint16(b, uint16(min(l.n, math.MaxUint16)))
	return append(append(b, l.elements...), packedEnd)
}
