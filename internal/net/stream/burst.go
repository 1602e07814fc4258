// Package stream reads and writes connections: many messages with one system call, and no memory
// for bytes that have not arrived.
//
// # Invariants
//
//   - An [Acceptor] owns its connections: it ends them all, and waits for them.
//   - A connection holds [Pieces] only while messages wait.
//   - The bytes from a [Reader] are valid until its next call, unless Keep is called.
package stream

import (
	"errors"
	"os"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// keptBuffer is the greatest capacity, in bytes, that a buffer keeps between two
// bursts.
const keptBuffer = 256 << 10

// BurstWriter writes the messages of a connection, everything that waits with one write. Its owner
// collects the messages, and runs it on a goroutine that the owner waits for.
type BurstWriter struct {
	// Account is told how fast the peer reads. It may be nil. Set it before the first use.
	Account *budget.Account
	// Needed is called at each Signal, so that the owner can start Run only then. It may be nil, and must not block.
	Needed func()

	socket  *Socket
	timeout time.Duration // for a write that makes no progress
	take    Take
	wake    tasks.Signal
	blocked atomic.Bool

	turn  sync.Mutex // held while bytes are taken and written
	left  []byte     // taken, and not yet written
	burst []byte     // what left is the end of
	err   error      // of the first write that failed
}

// Take returns what waits to be written, and whether more may come. The bytes that it returned
// before are written by then. It may use the memory of spare for new messages.
type Take func(spare []byte) (burst []byte, more bool)

// NewBurstWriter returns a writer that sends to socket what take returns. A write fails if it makes
// no progress within timeout.
func NewBurstWriter(socket *Socket, timeout time.Duration, take Take) *BurstWriter {
	return &BurstWriter{socket: socket, timeout: timeout, take: take, wake: tasks.NewSignal()}
}

// Signal tells the writer that there is something to write. It does not block.
func (w *BurstWriter) Signal() {
	if w.Needed != nil {
		w.Needed()
	}
	w.wake.Send()
}

// Blocked reports whether the writer waits for the peer to read.
func (w *BurstWriter) Blocked() bool { return w.blocked.Load() }

// Run writes until there is nothing more to come, or a write fails. It yields once before each
// write, so that other goroutines can add messages: that makes fewer and larger writes.
func (w *BurstWriter) Run() error {
	<-w.wake // this goroutine may start late, and must not send what the owner is holding back
	for {
		runtime.Gosched()
		n, more, err := w.once()
		switch {
		case err != nil:
			return err
		case n == 0 && !more:
			return nil
		case n == 0:
			<-w.wake
		}
	}
}

// Flush writes what the socket accepts at once, on the goroutine of the caller, which saves waking
// the goroutine of Run. Run writes the rest. Flush does not block.
func (w *BurstWriter) Flush() {
	if !w.turn.TryLock() {
		w.Signal()
		return
	}
	defer w.turn.Unlock()
	for w.err == nil && len(w.left) == 0 {
		w.next()
		if len(w.left) == 0 {
			return
		}
		w.left = w.left[w.socket.WriteNow(w.left):]
	}
	w.Signal()
}

// once takes, unless something is left, and writes. It returns how many bytes it wrote.
func (w *BurstWriter) once() (n int, more bool, err error) {
	w.turn.Lock()
	defer w.turn.Unlock()
	if w.err != nil {
		return 0, false, w.err
	}
	more = true
	if len(w.left) == 0 {
		more = w.next()
	}
	n = len(w.left)
	if n > 0 {
		w.err = w.send(w.left)
		w.left = nil
	}
	return n, more, w.err
}

// next takes the next burst. The memory of the last one, of which nothing is left, is
// used again.
func (w *BurstWriter) next() (more bool) {
	spare := reuse.Empty(w.burst[:cap(w.burst)])
	if cap(spare) > keptBuffer {
		spare = nil
	}
	w.burst = nil // perhaps the last reference to much memory
	w.burst, more = w.take(spare)
	w.left = w.burst
	return more
}

// send writes b. As long as some bytes leave within each timeout it goes on, or arrive: the
// system takes more only when much of what it has was read. What the socket takes at once,
// which is most often all, costs no deadline.
func (w *BurstWriter) send(b []byte) error {
	written := w.socket.WriteNow(b)
	w.Account.Progress(written)
	if written == len(b) {
		return nil
	}
	w.blocked.Store(true)
	defer w.blocked.Store(false)
	for part := range slices.Chunk(b[written:], WriteStep) {
		if err := w.sendPart(part); err != nil {
			return err
		}
		w.Account.Progress(len(part))
	}
	return nil
}

// WriteStep is how many bytes are written at once to a peer that is behind, so that its progress shows. What TLS has encrypted must fit.
const WriteStep = max(128<<10, sealStep)

func (w *BurstWriter) sendPart(b []byte) error {
	arrived := acknowledged(w.socket.Conn)
	for len(b) > 0 {
		if err := w.socket.SetWriteDeadline(time.Now().Add(w.timeout)); err != nil {
			return err
		}
		n, err := w.socket.Write(b)
		before := arrived
		if arrived = acknowledged(w.socket.Conn); err == nil || !errors.Is(err, os.ErrDeadlineExceeded) || n == 0 && arrived == before {
			return err
		}
		b = b[n:]
	}
	return nil
}
