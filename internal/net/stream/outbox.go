package stream

import (
	"bytes"
	"io"
	"sync"

	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/sys/reuse"
)

const (
	// pieceSize is the capacity, in bytes, of the buffers that connections share.
	pieceSize = 64 << 10
	// smallBuffer is the greatest buffer, in bytes, that a connection keeps for itself.
	smallBuffer = 16 << 10
	// leastShared is the size in bytes from which a reference to a message is cheaper than a copy. referenceCost is its memory.
	leastShared   = 512
	referenceCost = 64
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

	full        []piece        // pieces to which nothing is added, the oldest first
	open        []byte         // the newest piece
	taken       []byte         // the piece that the writer has
	takenShared *budget.Shared // not nil if other outboxes have it too
	torn        bool           // the writer has had only the beginning of a message
	waiting     int            // bytes in full
	written     int            // bytes of all pieces that the writer has had
	held        int            // memory of full, in bytes
}

// piece has whole messages: in memory of its own, in shared memory, or in a stream.
type piece struct {
	bytes  []byte
	shared *budget.Shared
	stream io.ReadCloser
	size   int // bytes that the writer has not had
	memory int // bytes that are charged
}

// Returnable returns how many bytes of memory become free when the peer reads. An empty outbox keeps its small buffers, so no request may
// wait for those.
func (o *Outbox) Returnable() int {
	if o.Size() == 0 {
		return 0
	}
	return o.memory()
}

// memory returns the bytes that are charged.
func (o *Outbox) memory() int {
	if o.takenShared != nil {
		return o.held + cap(o.open)
	}
	return o.held + cap(o.open) + cap(o.taken)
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
	o.close()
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
	o.close()
	o.open = message
	o.close()
	o.charge()
}

// Share appends a message that other outboxes have too. Its memory is never used again. A short one is copied, unless the peer is behind.
func (o *Outbox) Share(message []byte, memory *budget.Shared) {
	if len(message) < leastShared || len(message) <= smallBuffer && o.Size() < pieceSize {
		o.Add(message)
		return
	}
	o.Memory.Account.Pin(memory)
	o.addPiece(piece{bytes: message, shared: memory, size: len(message), memory: referenceCost})
}

// AddStream appends a message of size bytes, which is read as the peer takes it, and then closed. It counts as so much memory.
func (o *Outbox) AddStream(message io.ReadCloser, size, memory int) {
	o.addPiece(piece{stream: message, size: size, memory: memory})
}

func (o *Outbox) addPiece(p piece) {
	o.close()
	o.push(p)
	o.charge()
}

// close lets the newest piece take no more messages, unless it is empty.
func (o *Outbox) close() {
	if len(o.open) == 0 {
		return
	}
	o.push(piece{bytes: o.open, size: len(o.open), memory: cap(o.open)})
	o.open = nil
}

func (o *Outbox) push(p piece) {
	o.full = append(o.full, p)
	o.waiting += p.size
	o.held += p.memory
}

func (o *Outbox) pop() piece {
	p := o.full[0]
	o.full[0] = piece{}
	o.full = o.full[1:]
	o.waiting -= p.size
	o.held -= p.memory
	return p
}

func (o *Outbox) release(p piece) {
	switch {
	case p.shared != nil:
		o.Memory.Account.Unpin(p.shared)
	case p.stream != nil:
		_ = p.stream.Close() // it was only read
	}
}

// Take returns the oldest piece. It is the [Take] of a [BurstWriter].
func (o *Outbox) Take(spare []byte) []byte {
	o.written += len(o.taken)
	if o.takenShared != nil {
		spare = nil // other writers may still need it
		o.releaseTaken()
	}
	switch {
	case len(o.full) == 0:
		o.taken = o.open
		o.open = nil
	case o.full[0].stream != nil:
		o.takeStreamed()
	case o.full[0].shared != nil:
		o.takeShared()
	default:
		o.taken = o.pop().bytes
	}
	if o.open == nil && cap(spare) <= smallBuffer {
		o.open = spare
	} else {
		o.Pieces.put(spare)
	}
	o.charge()
	return o.taken
}

func (o *Outbox) releaseTaken() {
	o.release(piece{shared: o.takenShared})
	o.takenShared = nil
	o.taken = nil
}

// takeShared takes a long message as it is. It joins short ones, so that they need only one write.
func (o *Outbox) takeShared() {
	if o.full[0].size > smallBuffer {
		p := o.pop()
		o.taken = p.bytes
		o.takenShared = p.shared
		if reuse.Poisoning { // the writer overwrites what it has written
			o.taken = bytes.Clone(p.bytes)
		}
		return
	}
	o.taken = o.Pieces.get()
	for len(o.full) > 0 && o.full[0].shared != nil && len(o.taken)+o.full[0].size <= pieceSize {
		p := o.pop()
		o.taken = append(o.taken, p.bytes...)
		o.release(p)
	}
}

// takeStreamed drops everything if the stream fails.
func (o *Outbox) takeStreamed() {
	p := &o.full[0]
	o.torn = true
	o.taken = o.Pieces.get()[:min(p.size, pieceSize)]
	if _, err := io.ReadFull(p.stream, o.taken); err != nil {
		o.taken = nil
		o.Drop()
		return
	}
	p.size -= len(o.taken)
	o.waiting -= len(o.taken)
	if p.size == 0 {
		o.torn = false
		o.release(o.pop())
	}
}

// Broken reports whether the rest of a message was dropped. Nothing may be added then.
func (o *Outbox) Broken() bool { return o.torn && len(o.full) == 0 }

// Drop discards what the writer has not taken, and returns how many bytes that was.
func (o *Outbox) Drop() int {
	dropped := o.waiting + len(o.open)
	for len(o.full) > 0 {
		o.release(o.pop())
	}
	o.full = nil
	o.open = nil
	o.charge()
	return dropped
}

// Close releases shared memory and streams, after the writer has ended.
func (o *Outbox) Close() {
	o.releaseTaken()
	o.Drop()
}

func (o *Outbox) charge() { o.Memory.Set(o.memory()) }
