package rdb

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// This file reads the lengths and strings of which a dump is made.

// maxString is the length of the longest string that a cluster can store.
const maxString = 512 << 20

var (
	// ErrCutOff means that the input ends too early.
	ErrCutOff = errors.New("the dump is cut off")
	// ErrDamaged means that no server writes such bytes.
	ErrDamaged = errors.New("the dump is damaged")
)

// stop is the panic that ends a read. It never leaves the package.
type stop struct {
	err     error
	visitor bool // it is the caller's own
}

func fail(format string, args ...any) { panic(stop{err: fmt.Errorf(format, args...)}) }

func damaged(format string, args ...any) { fail("%w: %s", ErrDamaged, fmt.Sprintf(format, args...)) }

// input is a window on a stream, or all of a payload.
type input struct {
	source *bufio.Reader // nil: there is only the window
	window []byte
	used   int    // bytes of the window
	before int64  // bytes before the window
	crc    uint64 // of those
	spare  []byte // memory for strings

	mayUnpack func(length int) bool // may be nil
}

func (in *input) offset() int64 { return in.before + int64(in.used) }

// consume takes the used bytes from the source.
func (in *input) consume() {
	in.crc, in.before = checksum(in.crc, in.window[:in.used]), in.offset()
	reuse.Poison(in.window[:in.used])
	_, _ = in.source.Discard(in.used) // they are buffered
	in.window, in.used = nil, 0
}

// need makes sure that the window has n unused bytes. For a stream, n is at most 16.
func (in *input) need(n int) {
	if n <= len(in.window)-in.used {
		return
	}
	if in.source == nil {
		damaged("a length reaches beyond its value")
	}
	in.consume()
	if _, err := in.source.Peek(n); err == io.EOF {
		fail("%w", ErrCutOff)
	} else if err != nil {
		fail("%w", err)
	}
	in.window, _ = in.source.Peek(in.source.Buffered()) // they are buffered
}

// next returns n bytes. Those of a stream are valid until the next read.
func (in *input) next(n int) []byte {
	in.need(n)
	in.used += n
	return in.window[in.used-n : in.used : in.used]
}

func (in *input) byte() byte { return in.next(1)[0] }

// signed reads an integer of n bytes, the lowest first.
func (in *input) signed(n int) int64 {
	var word [8]byte
	copy(word[8-n:], in.next(n))
	return int64(binary.LittleEndian.Uint64(word[:])) >> (8 * (8 - n))
}

func (in *input) uint32() int { return int(binary.LittleEndian.Uint32(in.next(4))) }

// room returns empty memory for at least n bytes.
func (in *input) room(n int) (b []byte) {
	const block = 1 << 10
	if n >= len(in.spare) {
		if n > block/4 {
			return make([]byte, 0, n)
		}
		in.spare = make([]byte, block)
	}
	b, in.spare = in.spare[:0:n], in.spare[n:]
	return b
}

func (in *input) digits(n int64) []byte {
	var text [20]byte
	b := strconv.AppendInt(text[:0], n, 10)
	return append(in.room(len(b)), b...)
}

// bytes returns n bytes that stay valid.
func (in *input) bytes(n int) []byte {
	if in.source == nil {
		return in.next(n)
	}
	b := in.room(min(n, 1<<20))
	for len(b) < n {
		if len(b) == cap(b) {
			b = slices.Grow(b, min(3*len(b), n-len(b)))
		}
		in.need(1)
		b = append(b, in.next(min(min(n, cap(b))-len(b), len(in.window)-in.used))...)
	}
	return b
}

func (in *input) length() uint64 { return in.lengthAfter(in.byte()) }

func (in *input) lengthAfter(first byte) uint64 {
	switch {
	case first < 0x40:
		return uint64(first)
	case first < 0x80:
		return uint64(first&0x3f)<<8 | uint64(in.byte())
	case first == 0x80:
		return uint64(binary.BigEndian.Uint32(in.next(4)))
	case first != 0x81:
		damaged("no length begins with byte %#x", first)
	}
	return binary.BigEndian.Uint64(in.next(8))
}

func (in *input) skipLengths(n uint64) {
	for range n {
		in.length()
	}
}

func stringSize(n uint64) int {
	if n > maxString {
		fail("a string has %d bytes, more than Ringraft can store: the limit is %d; divide or delete it at the source, unless the dump is damaged", n, maxString)
	}
	return int(n)
}

func (in *input) string() []byte {
	switch first := in.byte(); first {
	case 0xc0, 0xc1, 0xc2:
		return in.digits(in.signed(1 << (first - 0xc0)))
	case 0xc3:
		packed, size := stringSize(in.length()), stringSize(in.length())
		text, ok := in.decompress(in.bytes(packed), size)
		if !ok {
			damaged("a compressed string is malformed")
		}
		return text
	default:
		return in.bytes(stringSize(in.lengthAfter(first)))
	}
}

// decompress reads LZF: runs of bytes, and copies of what came before.
func (in *input) decompress(b []byte, size int) (text []byte, ok bool) {
	const mostGain = 88 // three bytes stand for up to 264
	if size > mostGain*len(b) {
		return nil, false
	}
	if in.mayUnpack != nil && !in.mayUnpack(size) {
		fail("there is no memory for a string of %d bytes", size)
	}
	text = in.room(size)
	for len(b) > 0 {
		n := int(b[0]) >> 5
		if n == 0 {
			n = int(b[0]) + 1
			if n > len(b)-1 || len(text)+n > size {
				return nil, false
			}
			text, b = append(text, b[1:1+n]...), b[1+n:]
			continue
		}
		back := int(b[0]&0x1f) << 8
		if b = b[1:]; n == 7 && len(b) > 0 {
			n, b = n+int(b[0]), b[1:]
		}
		if len(b) == 0 {
			return nil, false
		}
		from := len(text) - back - int(b[0]) - 1
		b = b[1:]
		if from < 0 || len(text)+n+2 > size {
			return nil, false
		}
		for end := len(text) + n + 2; len(text) < end; { // the copy may overlap with itself
			text = append(text, text[from:min(len(text), from+end-len(text))]...)
		}
	}
	return text, len(text) == size
}
