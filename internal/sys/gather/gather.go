// Package gather builds a message that refers to its long values, instead of copying them. So the log and the connections to all
// followers share one copy of a long entry.
package gather

// Long is the length in bytes from which a value is worth a write of its own.
const Long = 1 << 20

// Buffer is a message in pieces. Callers append short fields to B. Positions count the bytes of all pieces.
type Buffer struct {
	B []byte

	values []value
	bytes  int // of values
}

// value belongs before B[at].
type value struct {
	at   int
	data []byte
}

// Append adds a value. A long one must not change while the buffer is in use.
func (b *Buffer) Append(data []byte) {
	if len(data) < Long {
		b.B = append(b.B, data...)
		return
	}
	b.values = append(b.values, value{at: len(b.B), data: data})
	b.bytes += len(data)
}

// Len returns the length of the message in bytes.
func (b *Buffer) Len() int { return len(b.B) + b.bytes }

// From returns the bytes from a position to the end of their piece. They are empty only at the end of the message.
func (b *Buffer) From(position int) []byte {
	for _, v := range b.values {
		if position < v.at {
			return b.B[position:v.at]
		}
		if position < v.at+len(v.data) {
			return v.data[position-v.at:]
		}
		position -= len(v.data)
	}
	return b.B[position:]
}
