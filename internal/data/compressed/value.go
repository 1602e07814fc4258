package compressed

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

// Only values of these lengths are compressed, in bytes. Shorter ones may be counters, or the tokens of locks.
const (
	Shortest = 129
	Longest  = 1 << 20
)

// copySlack is the room behind a plain value that lets zstd use its fast copies.
const copySlack = 32

var errHead = errors.New("a compressed value has a damaged head")

// ID names a dictionary. The zero ID means none.
type ID [8]byte

// Suits reports whether a plain value has a length that can be compressed.
func Suits(plain []byte) bool { return len(plain) >= Shortest && len(plain) <= Longest }

// split returns a length of 0 for a damaged head.
func split(value []byte) (length int, dictionary ID, frame []byte) {
	n, head := binary.Uvarint(value)
	if head <= 0 || n < Shortest || n > Longest || len(value) <= head+len(dictionary) {
		return 0, ID{}, nil
	}
	return int(n), ID(value[head:]), value[head+len(dictionary):]
}

// CheckHead refuses a value whose length and dictionary cannot be read.
func CheckHead(value []byte) error {
	if Length(value) == 0 {
		return errHead
	}
	return nil
}

// Length returns the plain length of a value.
func Length(value []byte) int {
	length, _, _ := split(value)
	return length
}

// DictionaryOf returns the dictionary that a value needs.
func DictionaryOf(value []byte) ID {
	_, id, _ := split(value)
	return id
}

// Buffer returns memory for AppendPlain that it will not replace.
func Buffer(value []byte) []byte { return make([]byte, 0, BufferSize(value)) }

// BufferSize returns the capacity of a Buffer.
func BufferSize(value []byte) int { return Length(value) + copySlack }

// AppendPlain appends the plain form of a value. d is its dictionary, or nil if it needs none or that is missing.
func AppendPlain(b, value []byte, d *Dictionary) ([]byte, error) {
	length, id, frame := split(value)
	if length == 0 {
		return b, errHead
	}
	if id != d.ID() {
		return b, fmt.Errorf("the dictionary %x of a compressed value is missing", id)
	}
	b = slices.Grow(b, length+copySlack)
	end := len(b) + length
	plain, err := d.decode(frame, b[len(b):len(b):end+copySlack])
	switch {
	case err != nil:
		return b, fmt.Errorf("a compressed value is damaged: %w", err)
	case len(plain) != length:
		return b, fmt.Errorf("a compressed value is damaged: it has %d bytes, not %d", len(plain), length)
	case &plain[0] != &b[:end][len(b)]:
		return append(b, plain...), nil
	}
	return b[:end], nil
}
