// Package fields reads and writes messages field by field. Integers and times are varints. Byte
// strings have their length in front.
//
// Invariant: a [Reader] never reads beyond its message. After its first failure, it returns only zeros.
package fields

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"
)

// ErrMalformed is wrapped by the errors of a [Reader].
var ErrMalformed = errors.New("malformed message")

// AppendBytes appends a byte string.
func AppendBytes[T ~string | ~[]byte](b []byte, s T) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

// AppendTime appends a time in ns since the Unix epoch. The zero time is 0.
func AppendTime(b []byte, t time.Time) []byte {
	if t.IsZero() {
		return append(b, 0)
	}
	return binary.AppendVarint(b, t.UnixNano())
}

// Reader takes fields from the front of B. After the first failure it returns zeros.
type Reader struct {
	B   []byte
	err error
}

// Err returns the first failure.
func (r *Reader) Err() error { return r.err }

// Done returns the first failure. Bytes that are left over are one.
func (r *Reader) Done() error {
	if r.err == nil && len(r.B) > 0 {
		r.err = fmt.Errorf("%w: %d bytes after its end", ErrMalformed, len(r.B))
	}
	return r.err
}

// Fail notes that a field has an impossible value.
func (r *Reader) Fail() {
	if r.err == nil {
		r.err = fmt.Errorf("%w: it ends too early or holds an impossible value", ErrMalformed)
	}
	r.B = nil
}

// Uint reads an integer that was written as uvarint.
func (r *Reader) Uint() uint64 {
	v, n := binary.Uvarint(r.B)
	if n <= 0 {
		r.Fail()
		return 0
	}
	r.B = r.B[n:]
	return v
}

// Int reads an integer that was written as varint.
func (r *Reader) Int() int64 {
	v, n := binary.Varint(r.B)
	if n <= 0 {
		r.Fail()
		return 0
	}
	r.B = r.B[n:]
	return v
}

// Byte reads one byte.
func (r *Reader) Byte() byte {
	if len(r.B) == 0 {
		r.Fail()
		return 0
	}
	v := r.B[0]
	r.B = r.B[1:]
	return v
}

// Bytes reads a byte string. It is a part of B with no room to grow, or nil if it is empty.
func (r *Reader) Bytes() []byte {
	n := r.Uint()
	if n > uint64(len(r.B)) {
		r.Fail()
		return nil
	}
	return r.take(int(n))
}

// Frame reads a byte string whose length has four bytes, the highest first. The result is as for Bytes.
func (r *Reader) Frame() []byte {
	if len(r.B) < 4 || uint64(binary.BigEndian.Uint32(r.B)) > uint64(len(r.B)-4) {
		r.Fail()
		return nil
	}
	n := int(binary.BigEndian.Uint32(r.B))
	r.B = r.B[4:]
	return r.take(n)
}

// Rest reads all that is left, as Bytes does.
func (r *Reader) Rest() []byte { return r.take(len(r.B)) }

func (r *Reader) take(n int) []byte {
	if n == 0 {
		return nil
	}
	v := r.B[:n:n]
	r.B = r.B[n:]
	return v
}

// Time reads a time.
func (r *Reader) Time() time.Time {
	ns := r.Int()
	if ns == 0 {
		return time.Time{}
	}
	return time.Unix(0, ns)
}
