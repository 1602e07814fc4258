// Package gather builds a message that refers to its long values, instead of copying them. So the log and the connections to all
// followers share one copy of a long entry, and a snapshot needs none of a long record.
//
// Invariant: a buffer does not own its long values. They must not change while it is in use.
package gather

const (
	// Long is the length in bytes from which a value is worth a write of its own.
	Long = 1 << 20
	// LongEntry is that length for log entries. A busy group fills its entries to just below Long, and each would be copied several times.
	LongEntry = 256 << 10
)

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
func (b *Buffer) Append(data []byte) { b.append(data, Long) }

// AppendEntry is Append for the data of a log entry.
func (b *Buffer) AppendEntry(data []byte) { b.append(data, LongEntry) }

func (b *Buffer) append(data []byte, long int) {
	if len(data) < long {
		b.B = append(b.B, data...)
		return
	}
	b.values = append(b.values, value{at: len(b.B), data: data})
	b.bytes += len(data)
}

// Len returns the length of the message in bytes.
func (b *Buffer) Len() int { return len(b.B) + b.bytes }

// Memory returns how many bytes the buffer keeps in memory.
func (b *Buffer) Memory() int { return cap(b.B) + b.bytes }

// Each calls use with the pieces from a position on, until it fails.
func (b *Buffer) Each(from int, use func(piece []byte) error) error {
	for from < b.Len() {
		piece := b.From(from)
		if err := use(piece); err != nil {
			return err
		}
		from += len(piece)
	}
	return nil
}

// Bytes returns a copy of the message in one piece.
func (b *Buffer) Bytes() []byte {
	whole := make([]byte, 0, b.Len())
	for len(whole) < b.Len() {
		whole = append(whole, b.From(len(whole))...)
	}
	return whole
}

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
