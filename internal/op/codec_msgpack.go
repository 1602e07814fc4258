package op

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/ringraft/ringraft/internal/sys/longcopy"
)

// The subset of MessagePack that the hot path needs, written by hand and checked
// against go-msgpack in the tests: integers, byte strings, booleans, arrays, nil.
// Writers use the shortest form. The reader takes any form of the same value, and
// text strings where byte strings are expected, as other languages' libraries send.

const (
	EncodedNil = 0xc0
	mpFalse    = 0xc2
	mpTrue     = 0xc3
	mpBin8     = 0xc4
	mpBin16    = 0xc5
	mpBin32    = 0xc6
	mpUint8    = 0xcc
	mpUint16   = 0xcd
	mpUint32   = 0xce
	mpUint64   = 0xcf
	mpInt8     = 0xd0
	mpInt16    = 0xd1
	mpInt32    = 0xd2
	mpInt64    = 0xd3
	mpStr8     = 0xd9
	mpStr16    = 0xda
	mpStr32    = 0xdb
	mpArray16  = 0xdc
	mpArray32  = 0xdd
)

func AppendArray(b []byte, n int) []byte {
	switch {
	case n < 16:
		return append(b, 0x90|byte(n))
	case n <= math.MaxUint16:
		return binary.BigEndian.AppendUint16(append(b, mpArray16), uint16(n))
	default:
		return binary.BigEndian.AppendUint32(append(b, mpArray32), uint32(n))
	}
}

func AppendUint(b []byte, v uint64) []byte {
	switch {
	case v < 128:
		return append(b, byte(v))
	case v <= math.MaxUint8:
		return append(b, mpUint8, byte(v))
	case v <= math.MaxUint16:
		return binary.BigEndian.AppendUint16(append(b, mpUint16), uint16(v))
	case v <= math.MaxUint32:
		return binary.BigEndian.AppendUint32(append(b, mpUint32), uint32(v))
	default:
		return binary.BigEndian.AppendUint64(append(b, mpUint64), v)
	}
}

func AppendInt(b []byte, v int64) []byte {
	switch {
	case v >= 0:
		return AppendUint(b, uint64(v))
	case v >= -32:
		return append(b, byte(v))
	case v >= math.MinInt8:
		return append(b, mpInt8, byte(v))
	case v >= math.MinInt16:
		return binary.BigEndian.AppendUint16(append(b, mpInt16), uint16(v))
	case v >= math.MinInt32:
		return binary.BigEndian.AppendUint32(append(b, mpInt32), uint32(v))
	default:
		return binary.BigEndian.AppendUint64(append(b, mpInt64), uint64(v))
	}
}

func AppendBool(b []byte, v bool) []byte {
	if v {
		return append(b, mpTrue)
	}
	return append(b, mpFalse)
}

func AppendBytes(b, v []byte) []byte {
	switch n := len(v); {
	case n <= math.MaxUint8:
		b = append(b, mpBin8, byte(n))
	case n <= math.MaxUint16:
		b = binary.BigEndian.AppendUint16(append(b, mpBin16), uint16(n))
	default:
		b = binary.BigEndian.AppendUint32(append(b, mpBin32), uint32(n))
	}
	return longcopy.Append(b, v)
}

func AppendString(b []byte, s string) []byte {
	switch n := len(s); {
	case n < 32:
		b = append(b, 0xa0|byte(n))
	case n <= math.MaxUint8:
		b = append(b, mpStr8, byte(n))
	case n <= math.MaxUint16:
		b = binary.BigEndian.AppendUint16(append(b, mpStr16), uint16(n))
	default:
		b = binary.BigEndian.AppendUint32(append(b, mpStr32), uint32(n))
	}
	return append(b, s...)
}

// AppendList appends an array. appendTo appends an element.
func AppendList[T any](b []byte, list []T, appendTo func([]byte, T) []byte) []byte {
	b = AppendArray(b, len(list))
	for _, v := range list {
		b = appendTo(b, v)
	}
	return b
}

// Decoder decodes from b. Its first error sticks and makes every later read return
// zero, so a decoder reads all its fields and looks at err once. Slices it returns
// alias b.
type Decoder struct {
	b        []byte
	err      error
	decoders *Decoders // nil unless b has operations

	checking bool // nobody needs the operations
	request  bool // b is a request, not an entry of a log
	stored   bool // b is a record that Apply has written, so its arguments have no limit
	args     int  // arguments of commands on elements so far

	opsLeft int      // of the list of operations that is being read
	spare   [][]byte // memory for their arguments

	seriesSets *[]Set // see Entry.SeriesSets
}

func NewDecoder(b []byte) Decoder { return Decoder{b: b} }

// Err returns the first error.
func (r *Decoder) Err() error { return r.err }

// More reports whether there is something left to read.
func (r *Decoder) More() bool { return len(r.b) > 0 && r.err == nil }

func (r *Decoder) Fail(format string, args ...any) {
	if r.err == nil {
		r.err = fmt.Errorf(format, args...)
	}
	r.b = nil
}

// take returns the next n bytes; n is checked against what is there, so a length
// read from the wire never leads to an allocation. After a failure nothing is there.
func (r *Decoder) take(n uint64) []byte {
	if n > uint64(len(r.b)) {
		r.truncated(n)
		return nil
	}
	v := r.b[:n:n]
	r.b = r.b[n:]
	return v
}

func (r *Decoder) truncated(n uint64) { r.Fail("truncated: %d bytes wanted, %d left", n, len(r.b)) }

func (r *Decoder) tag() byte {
	if len(r.b) == 0 {
		r.truncated(1)
		return EncodedNil
	}
	t := r.b[0]
	r.b = r.b[1:]
	return t
}

// big returns an n-byte big-endian unsigned integer, n being 1, 2, 4 or 8.
func (r *Decoder) big(n uint64) uint64 {
	v := r.take(n)
	switch len(v) {
	case 1:
		return uint64(v[0])
	case 2:
		return uint64(binary.BigEndian.Uint16(v))
	case 4:
		return uint64(binary.BigEndian.Uint32(v))
	case 8:
		return binary.BigEndian.Uint64(v)
	}
	return 0
}

func (r *Decoder) Uint(field string) uint64 {
	if len(r.b) > 0 && r.b[0] < 0x80 {
		v := r.b[0]
		r.b = r.b[1:]
		return uint64(v)
	}
	if b := r.b; len(b) >= 9 { // as long as the longest form
		switch b[0] {
		case mpUint16:
			r.b = b[3:]
			return uint64(binary.BigEndian.Uint16(b[1:]))
		case mpUint32:
			r.b = b[5:]
			return uint64(binary.BigEndian.Uint32(b[1:]))
		case mpUint64:
			r.b = b[9:]
			return binary.BigEndian.Uint64(b[1:])
		}
	}
	v, negative := r.integer(field)
	if negative {
		r.Fail("%s: negative number where an unsigned one belongs", field)
		return 0
	}
	return v
}

func (r *Decoder) Int(field string) int64 {
	v, negative := r.integer(field)
	if !negative && v > math.MaxInt64 {
		r.Fail("%s: %d is over the limit of a signed 64-bit number", field, v)
		return 0
	}
	return int64(v)
}

// integer returns the two's complement bits of the next integer.
func (r *Decoder) integer(field string) (bits uint64, negative bool) {
	t := r.tag()
	switch {
	case r.err != nil:
		return 0, false
	case t < 0x80:
		return uint64(t), false
	case t >= 0xe0:
		return uint64(int64(int8(t))), true
	case t >= mpUint8 && t <= mpUint64:
		return r.big(1 << (t - mpUint8)), false
	case t >= mpInt8 && t <= mpInt64:
		n := uint64(1) << (t - mpInt8)
		shift := 64 - 8*n
		v := int64(r.big(n)<<shift) >> shift
		return uint64(v), v < 0
	}
	r.Fail("%s: type byte 0x%02x is no integer", field, t)
	return 0, false
}

func (r *Decoder) Bool(field string) bool {
	switch t := r.tag(); t {
	case mpTrue:
		return true
	case mpFalse:
		return false
	default:
		r.Fail("%s: type byte 0x%02x is no boolean", field, t)
		return false
	}
}

// Null reports whether nil comes next, and takes it.
func (r *Decoder) Null() bool {
	if r.err != nil || len(r.b) == 0 || r.b[0] != EncodedNil {
		return false
	}
	r.b = r.b[1:]
	return true
}

// Bytes returns the next byte or text string, aliasing the input; never nil
// unless the reader failed.
func (r *Decoder) Bytes(field string) []byte {
	if b := r.b; len(b) > 1 && b[0] == mpBin8 && int(b[1]) <= len(b)-2 { // as most are
		end := 2 + int(b[1])
		r.b = b[end:]
		return b[2:end:end]
	}
	t := r.tag()
	switch {
	case r.err != nil:
		return nil
	case t >= 0xa0 && t < 0xc0:
		return r.take(uint64(t & 0x1f))
	case t >= mpBin8 && t <= mpBin32:
		return r.take(r.big(1 << (t - mpBin8)))
	case t >= mpStr8 && t <= mpStr32:
		return r.take(r.big(1 << (t - mpStr8)))
	}
	r.Fail("%s: type byte 0x%02x is no byte string", field, t)
	return nil
}

// array returns the number of elements that follow. Every element takes at least
// a byte, so a count over what is left is refused here, before anybody allocates.
func (r *Decoder) array(field string) int {
	t := r.tag()
	var n uint64
	switch {
	case r.err != nil:
		return 0
	case t >= 0x90 && t < 0xa0:
		n = uint64(t & 0x0f)
	case t == mpArray16:
		n = r.big(2)
	case t == mpArray32:
		n = r.big(4)
	default:
		r.Fail("%s: type byte 0x%02x is no array", field, t)
		return 0
	}
	if n > uint64(len(r.b)) {
		r.Fail("%s: %d elements announced, %d bytes left", field, n, len(r.b))
		return 0
	}
	return int(n)
}

// Tuple reads the head of an array that has want elements, 15 at most.
func (r *Decoder) Tuple(field string, want int) {
	if len(r.b) > want && r.b[0] == 0x90|byte(want) { // as most are
		r.b = r.b[1:]
		return
	}
	if n := r.array(field); n != want {
		r.Fail("%s: %d elements, want %d", field, n, want)
	}
}

// Wrapped reports whether an array follows. A field in an array of its own says one thing more than the bare field.
func (r *Decoder) Wrapped() bool { return len(r.b) > 0 && r.b[0]&0xf0 == 0x90 }

// List is array for a list that has at most most elements.
func (r *Decoder) List(field string, most int) int {
	n := r.array(field)
	if n > most {
		r.Fail("%s: there are %d; the limit is %d", field, n, most)
		return 0
	}
	return n
}

// pairs is list for an array that has keys and their values in turn. It returns the number of keys.
func (r *Decoder) pairs(field string, most int) int {
	n := r.array(field)
	if n%2 != 0 || n > 2*most {
		r.Fail("%s: %d elements; an even number up to %d belongs here", field, n, 2*most)
		return 0
	}
	return n / 2
}

// done reports the first error, or one for bytes that nobody read.
func (r *Decoder) done() error {
	if r.err == nil && len(r.b) > 0 {
		r.Fail("%d bytes follow the last field", len(r.b))
	}
	return r.err
}
