package collection

import "encoding/binary"

// packed has numbers and texts one after the other, without names. Commands on queues take and give such values: a queue is
// no type of Redis, so nobody has to read them but package queue. Numbers at the end can be missing. They are 0.
type packed []byte

func (p *packed) number(n uint64) { *p = binary.AppendUvarint(*p, n) }
func (p *packed) signed(n int64)  { *p = binary.AppendVarint(*p, n) }

func (p *packed) text(b []byte) {
	p.number(uint64(len(b)))
	*p = append(*p, b...)
}

// unpacker reads what is packed.
type unpacker struct {
	b   []byte
	bad bool
}

func (u *unpacker) number() uint64 {
	if len(u.b) == 0 {
		return 0
	}
	v, n := binary.Uvarint(u.b)
	if n <= 0 {
		u.b, u.bad = nil, true
		return 0
	}
	u.b = u.b[n:]
	return v
}

// signed undoes the zigzag encoding of [binary.AppendVarint].
func (u *unpacker) signed() int64 {
	n := u.number()
	return int64(n>>1) ^ -int64(n&1)
}

// text refers to the memory that is read.
func (u *unpacker) text() []byte {
	n := u.number()
	if n > uint64(len(u.b)) {
		u.b, u.bad = nil, true
		return nil
	}
	text := u.b[:n:n]
	u.b = u.b[n:]
	return text
}

// ok reports whether all was read, and nothing was wrong.
func (u *unpacker) ok() bool { return !u.bad && len(u.b) == 0 }
