package pipeline

import (
	"sync"
	"sync/atomic"

	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/server/resp/internal/stats"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// Writer writes the replies of a connection, which it gets from [Replies.Take]. Neither method blocks.
type Writer interface {
	Flush()  // writes what the socket takes at once, and leaves the rest to the writer's goroutine
	Signal() // leaves all to that goroutine
}

// RepliesConfig configures a reply queue.
type RepliesConfig struct {
	Writer  Writer
	Account *budget.Account
	Pieces  *stream.Pieces
	Sent    *stats.Total // counts bytes
	Limit   int          // with more unsent bytes, no further command runs
	// HangsUpOn reports whether the client gets a closed connection in place of an error.
	HangsUpOn func(error) bool
}

// Replies is the queue of a connection's replies and pushes.
type Replies struct {
	cfg     RepliesConfig
	crowded atomic.Bool // the queue may be full or sealed

	mu       sync.Mutex
	taken    sync.Cond // the connection's goroutine waits for room
	outbox   stream.Outbox
	held     heldMessages
	proto    int     // of pushes
	pushes   bool    // the client has got one
	lent     bool    // the buffer from borrow is the outbox's own
	running  effects // of the commands since the last Send. Only the connection's goroutine changes it
	unsent   effects // of earlier commands, while their replies may be in the outbox
	withheld bool    // the writer gets nothing
	putOff   bool    // the writer has asked meanwhile
	stalled  bool    // the connection waits in AwaitRoom, so none of its commands runs
	sealed   bool    // nothing more is accepted
}

// NewReplies returns an empty queue.
func NewReplies(cfg RepliesConfig) *Replies {
	q := &Replies{cfg: cfg, proto: 2}
	q.taken.L = &q.mu
	q.outbox = stream.Outbox{Memory: budget.Part{Account: cfg.Account}, Pieces: cfg.Pieces}
	q.held.memory.Account = cfg.Account
	return q
}

// Add queues a reply. It keeps the memory of a long text.
func (q *Replies) Add(text []byte) {
	if err := wire.FailureOf(text); err != nil && q.cfg.HangsUpOn(err) {
		q.Seal()
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.sealed {
		q.outbox.Add(text)
		q.weighLocked()
	}
}

func (q *Replies) addSpooled(reply *wire.SpooledReply) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.sealed {
		_ = reply.Close() // it was only written
		return
	}
	q.outbox.AddStream(reply, reply.Size, reply.Memory)
	q.weighLocked()
}

// borrow returns a buffer to which the caller appends replies of about n bytes, and which it then gives back. tracked says that a
// push may be about an earlier reply.
func (q *Replies) borrow(n int, tracked bool) (buffer []byte, open bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.sealed {
		return nil, false
	}
	q.expectLocked(mayRead)
	q.lent = !q.pushes && !tracked || q.outbox.Size() == 0 // what the outbox's buffer has would leave after newer pushes
	if q.lent {
		return q.outbox.Borrow(n), true
	}
	return make([]byte, 0, n), true
}

func (q *Replies) giveBack(buffer []byte) {
	q.mu.Lock()
	defer q.mu.Unlock()
	switch {
	case q.sealed:
	case q.lent:
		q.outbox.Return(buffer)
	default:
		q.outbox.Add(buffer)
	}
	q.weighLocked()
}

func (q *Replies) weighLocked() {
	if q.outbox.Size() >= q.cfg.Limit {
		q.crowded.Store(true)
	}
}

// expect notes a command before it runs.
func (q *Replies) expect(e effects) {
	if q.running&e == e {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.expectLocked(e)
}

func (q *Replies) expectLocked(e effects) {
	if q.outbox.Size() == 0 {
		q.unsent = 0
	}
	q.running |= e
}

// Send writes the queued replies.
func (q *Replies) Send() {
	q.mu.Lock()
	q.unsent |= q.running
	q.running = 0
	empty := q.outbox.Size() == 0
	q.mu.Unlock()
	if !empty {
		q.cfg.Writer.Flush()
	}
}

// Writing reports whether a write of the connection may be running. Any goroutine may call it.
func (q *Replies) Writing() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.running&mayWrite != 0 && !q.stalled
}

// Activity reports whether a command may be running, and how many bytes of memory the replies take. Any goroutine may call it.
func (q *Replies) Activity() (running bool, memory int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.running != 0 && !q.stalled, q.outbox.Returnable()
}

// Crowded reports whether AwaitRoom may block or fail.
func (q *Replies) Crowded() bool { return q.crowded.Load() }

// AwaitRoom waits until the client has read enough. It returns false if the queue is sealed.
func (q *Replies) AwaitRoom() bool {
	if !q.crowded.Load() {
		return true
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.cfg.Writer.Signal()
	for !q.sealed && q.outbox.Size() >= q.cfg.Limit {
		q.stalled = true
		q.taken.Wait()
		q.stalled = false
	}
	q.crowded.Store(q.sealed)
	return !q.sealed
}

// Take is the stream.Take of the writer.
func (q *Replies) Take(spare []byte) (burst []byte, more bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.withheld {
		q.putOff = true
		return spare, true
	}
	burst = q.outbox.Take(spare)
	if q.outbox.Broken() && !q.sealed {
		q.sealLocked()
	}
	if len(burst) > 0 {
		q.cfg.Sent.Add(int64(len(burst)))
	}
	q.taken.Signal()
	return burst, !q.sealed
}

// withhold keeps all bytes from the writer until release. The caller must not wait meanwhile.
func (q *Replies) withhold() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.withheld = true
}

func (q *Replies) release() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.withheld = false
	if q.putOff {
		q.putOff = false
		q.cfg.Writer.Signal()
	}
}

// Push queues and sends a message that is no reply. It returns its size. ok is false if the queue is full.
func (q *Replies) Push(p *wire.Push) (size int, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.sealed || q.outbox.Size() > q.cfg.Limit {
		return 0, q.sealed
	}
	q.pushes = true
	size = len(p.In(q.proto))
	held := q.held.take(p, size)
	switch {
	case !held:
		q.queuePushLocked(p)
	case q.held.bytes > q.cfg.Limit/2: // the client must be able to read them before they exceed the limit
		q.queueHeldLocked()
	}
	return size, true
}

func (q *Replies) queuePushLocked(p *wire.Push) {
	q.outbox.Share(p.In(q.proto), p.Memory(q.proto))
	q.weighLocked()
	q.cfg.Writer.Signal()
}

// SetProto changes the protocol version of pushes.
func (q *Replies) SetProto(version int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.proto = version
}

// Seal lets the writer end after the queued replies. No further command runs.
func (q *Replies) Seal() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.sealLocked()
}

func (q *Replies) sealLocked() {
	q.queueHeldLocked()
	q.sealed = true
	q.crowded.Store(true)
	q.cfg.Writer.Signal()
	q.taken.Signal()
}

// Cut drops the replies that are not being written, tells the client the reason if an error can, and seals the queue.
func (q *Replies) Cut(reason string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.sealed {
		return
	}
	q.held.drop()
	lost := q.running
	dropped := q.outbox.Drop()
	if dropped > 0 || lost != 0 {
		lost |= q.unsent
	}
	if kind, ok := lost.errorKind(); ok && !q.outbox.Broken() {
		var r wire.Reply
		r.Fail(kind + " " + reason)
		q.outbox.Add(r.B)
	}
	q.sealLocked()
}

// Close drops what the writer has left, after it has ended.
func (q *Replies) Close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.outbox.Close()
}

// Progress returns how many bytes were written, and how many are still queued.
func (q *Replies) Progress() (written, queued int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.outbox.Written(), q.outbox.Size()
}

// position returns how many bytes were ever queued.
func (q *Replies) position() (end int, open bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.outbox.Written() + q.outbox.Size(), !q.sealed
}
