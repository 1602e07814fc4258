package stream

import (
	"sync"

	"github.com/ringraft/ringraft/internal/budget"
	"github.com/ringraft/ringraft/internal/sys/reuse"
)

const (
	// pieceSize is the capacity, in bytes, of the buffers that connections share.
	pieceSize = 64 << 10
	// smallBuffer is the greatest buffer, in bytes, that a connection keeps for itself.
	smallBuffer = 16 << 10
)

// Pieces are buffers that all connections of a server share. A connection uses one only while
// messages wait, so that idle connections take little memory.
type Pieces struct{ pool sync.Pool }

func (p *Pieces) get() []byte {
	if piece, ok := p.pool.Get().(*[pieceSize]byte); ok {
		return piece[:0] // not overwritten: put has done that
	}
	return make([]byte, 0, pieceSize)
}

// put takes a buffer back if it is one of the shared ones.
func (p *Pieces) put(b []byte) {
	if cap(b) == pieceSize {
		reuse.Poison(b[:pieceSize])
		p.pool.Put((*[pieceSize]byte)(b[:pieceSize]))
	}
}

// Outbox holds messages that wait to be written to a connection. They are in pieces, so that memory
// becomes free while the peer reads. The lock of its owner guards it.
type Outbox struct {
	Memory budget.Part // charged with the memory of all pieces
	Pieces *Pieces

	full    [][]byte // pieces to which nothing is added, the oldest first
	open    []byte   // the newest piece
	taken   []byte   // the piece that the writer has
	waiting int      // bytes in full
	written int      // bytes of all pieces that the writer has had
	held    int      // capacity of full, in bytes
}

// Size returns how many bytes wait or are being written.
func (o *Outbox) Size() int { return o.waiting + len(o.open) + len(o.taken) }

// Written returns how many bytes were written to the connection. The piece that is being written does not count.
func (o *Outbox) Written() int { return o.written }

// Borrow returns the newest piece. The caller appends whole messages of about n bytes, and passes
// the piece to Return. Messages that are added between the two calls come before it.
func (o *Outbox) Borrow(n int) []byte {
	if len(o.open)+n > pieceSize && len(o.open) > smallBuffer {
		o.close()
	}
	b := o.open
	o.open = nil
	if n += len(b); n > smallBuffer/2 && n <= pieceSize && cap(b) < pieceSize {
		return append(o.Pieces.get(), b...)
	}
	return b
}

// Return takes back the piece that Borrow returned.
func (o *Outbox) Return(b []byte) {
	if len(o.open) > 0 {
		o.close()
	}
	o.open = b
	if len(b) > pieceSize/8*7 {
		o.close()
	}
	o.charge()
}

// Add appends a message. Its memory now belongs to the outbox.
func (o *Outbox) Add(message []byte) {
	if len(message) <= smallBuffer {
		o.Return(append(o.Borrow(len(message)), message...))
		return
	}
	if len(o.open) > 0 {
		o.close()
	}
	o.open = message
	o.close()
	o.charge()
}

// Share appends a message whose memory others read, too. So it is never used again.
func (o *Outbox) Share(message []byte) {
	if cap(message) == pieceSize || reuse.Poisoning { // it would be taken for a piece, or be overwritten by the writer
		o.Return(append(o.Borrow(len(message)), message...))
		return
	}
	o.Add(message)
}

func (o *Outbox) close() {
	o.full = append(o.full, o.open)
	o.waiting += len(o.open)
	o.held += cap(o.open)
	o.open = nil
}

// Take returns the oldest piece. It is the [Take] of a [BurstWriter].
func (o *Outbox) Take(spare []byte) []byte {
	o.written += len(o.taken)
	if len(o.full) > 0 {
		o.taken, o.full[0] = o.full[0], nil
		o.full = o.full[1:]
		o.waiting -= len(o.taken)
		o.held -= cap(o.taken)
	} else {
		o.taken, o.open = o.open, nil
	}
	if o.open == nil && cap(spare) <= smallBuffer {
		o.open = spare
	} else {
		o.Pieces.put(spare)
	}
	o.charge()
	return o.taken
}

// Drop discards what the writer has not taken, and returns how many bytes that was.
func (o *Outbox) Drop() int {
	dropped := o.waiting + len(o.open)
	o.full, o.open, o.waiting, o.held = nil, nil, 0, 0
	o.charge()
	return dropped
}

func (o *Outbox) charge() { o.Memory.Set(o.held + cap(o.open) + cap(o.taken)) }
