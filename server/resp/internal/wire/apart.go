package wire

import "bytes"

// A buffer that grows needs twice its memory, and some more for its next step. So a long reply keeps its values apart from its text, and
// the connection sends them from there (spool.go). The reply then needs as much memory as it has bytes.

const (
	// apartFrom is the size in bytes from which on a reply keeps values apart.
	apartFrom = 1 << 20
	// shortestApart is the length of the shortest such value, in bytes.
	shortestApart = 1 << 10
	// apartCost is the memory of a spooledValue, with the room that its list has for growing.
	apartCost = 192
)

// keepsApart reports whether a value of n bytes stays outside of B.
func (r *Reply) keepsApart(n int) bool {
	return n >= shortestApart && r.MaySpool && r.Most != 0 && len(r.B)+r.apart+n > apartFrom && !IsLong(n)
}

func (r *Reply) apartMemory() int { return r.apart + apartCost*len(r.spooled) }

// addApart appends a string. It makes a copy only if the value may change, and only after it has the memory.
func (r *Reply) addApart(value []byte, mayChange bool) {
	r.head('$', int64(len(value)))
	if r.Over || len(r.B)+r.apart+len(value) > r.Most+r.long {
		r.Over = true
		return
	}
	r.shortage = r.Memory.Await(cap(r.B) + r.apartMemory() + len(value) + apartCost)
	if r.shortage != nil {
		r.Over = true
		return
	}
	if mayChange {
		value = bytes.Clone(value)
	}
	r.apart += len(value)
	r.spooled = append(r.spooled, spooledValue{at: len(r.B), size: len(value), text: value})
	r.B = append(r.B, "\r\n"...)
}
