package resp

import (
	"sync"
	"sync/atomic"

	"github.com/ringraft/ringraft/internal/budget"
	"github.com/ringraft/ringraft/internal/stream"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/tracking"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// answers sends the answers of a connection in the order of its commands. They may become ready in
// any order.
type answers struct {
	writer    *stream.BurstWriter
	flusher   *stream.Flusher
	sent      *atomic.Int64    // counts bytes
	hangsUpOn func(error) bool // reports whether an error reply closes the connection instead
	mostBytes int              // maximum bytes of waiting answers and requests
	stop      atomic.Bool      // the reader must check before it continues: too much is waiting, or sealed is set

	mu       sync.Mutex
	changed  sync.Cond // the reader waits here
	row      []*answer // in order; answers from head on are waiting, and the first of them is not ready
	head     int
	box      stream.Outbox // answers for the writer
	out      wire.Reply    // its last piece, while an answer is written; has the protocol for new answers
	mute     bool          // the client wants no answers
	skip     int           // nor this many of the next answers
	held     int           // bytes of the requests in row, and of ready answers that wait
	memory   budget.Part   // counts held
	pushes   bool          // the client gets messages that are no answers
	busy     bool          // the reader is executing commands, and flushes at the end
	awaited  effects       // of the commands since all replies were last sent. Only the reader changes it
	corked   bool          // more answers follow at once, see cork
	withheld int           // while positive, the writer gets nothing, see withhold
	putOff   bool          // the writer has asked meanwhile
	sealed   bool          // no more answers are accepted
	left     bool          // the connection has ended: after the last answer its account is closed

	undelivered []undelivered
}

// maxPending is how many commands of a connection may wait for an answer. With more, the server
// stops reading from it. row keeps as many finished answers before its memory is reused.
const maxPending = 1024

func newAnswers(s *Server, socket *stream.Socket, account *budget.Account) *answers {
	a := &answers{flusher: &s.flusher, sent: &s.stats.Output, hangsUpOn: s.hangsUpOn, mostBytes: s.cfg.MaxUnsent, out: wire.Reply{Proto: 2}}
	a.changed.L = &a.mu
	a.box = stream.Outbox{Memory: budget.Part{Account: account}, Pieces: &s.pieces}
	a.memory.Account = account
	a.writer = stream.NewBurstWriter(socket, s.cfg.WriteTimeout, a.take)
	return a
}

// answer is the place of one answer in row. Fields that are set before the request is sent do not change
// later.
type answer struct {
	render command.Render
	from   *conn
	query  command.Request
	reads  bool
	size   int // of the request, in bytes

	tracking *tracking.Client // who keeps track of what the answer shows; nil: nobody
	saw      tracking.Read    // with tracking: what that is
	changed  bool             // with tracking: a write may have changed its key

	// Under the lock of answers.
	text  wire.Reply
	given bool // text is ready, but others before it are not
}

// whole gives a complete answer, behind the earlier ones. The caller must not use text any more.
func (a *answers) whole(text []byte) {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case a.muted():
	case a.count() > 0:
		a.hold(len(text))
		a.row = append(a.row, &answer{text: wire.Reply{B: text}, given: true})
		a.weigh()
	default:
		a.box.Add(a.screen(text))
		a.tell()
	}
}

// screen returns the reply that is next in order. If the client must get a closed connection instead, it seals the queue and returns nil.
func (a *answers) screen(text []byte) []byte {
	reply := wire.Reply{B: text}
	if err := reply.Failed(); err == nil || !a.hangsUpOn(err) {
		return text
	}
	a.sealLocked()
	return nil
}

// hold adds n bytes to the memory of the connection. n may be negative.
func (a *answers) hold(n int) {
	a.held += n
	a.memory.Set(a.held)
}

// later reserves place for the answer to a request.
func (a *answers) later(place *answer) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.muted() {
		place.render = func(*wire.Reply, op.Result) {}
	}
	place.text.Proto = a.out.Proto
	a.hold(place.size)
	a.row = append(a.row, place)
	a.weigh()
}

// weigh tells the reader to stop if too much is waiting.
func (a *answers) weigh() {
	if !a.hasRoom() {
		a.stop.Store(true)
	}
}

// hasRoom reports whether the number and the bytes of waiting answers are below their limits.
func (a *answers) hasRoom() bool {
	return a.count() < maxPending && a.held+a.box.Size() < a.mostBytes
}

// muted reports whether the client does not want the next answer.
func (a *answers) muted() bool {
	muted := a.mute || a.skip > 0 || a.sealed
	a.skip = max(a.skip-1, 0)
	return muted
}

func (a *answers) count() int { return len(a.row) - a.head }

// Reply fills the answer's place.
func (p *answer) Reply(res op.Result) {
	if p.reads {
		res.Err = errorOfRead(res.Err)
	}
	p.count(&res)
	tracked := p.from.out.fill(p, res)
	for _, answer := range tracked {
		answer.sent()
	}
	if len(tracked) > 0 {
		p.from.out.release()
	}
}

// fill gives an answer its text. It returns the answers with tracking that are on their way now. If there are any, they are
// withheld until the caller releases them.
func (a *answers) fill(p *answer, res op.Result) (tracked []*answer) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.hold(-p.size)
	if a.row[a.head] != p {
		if !a.sealed {
			p.render(&p.text, res)
		}
		a.hold(len(p.text.B))
		p.given = true
		a.weigh()
		return nil
	}
	if !a.sealed {
		a.out.B = a.box.Borrow(len(res.Value))
		start := len(a.out.B)
		p.render(&a.out, res)
		reply := a.screen(a.out.B[start:])
		a.box.Return(a.out.B[:start+len(reply)])
	}
	if p.tracking != nil {
		tracked = append(tracked, p)
	}
	for a.advance(); a.count() > 0 && a.row[a.head].given; a.advance() {
		if next := a.row[a.head]; next.tracking != nil {
			tracked = append(tracked, next)
		}
		text := a.row[a.head].text.B
		a.row[a.head].text.B = nil
		a.hold(-len(text))
		if !a.sealed {
			a.box.Add(a.screen(text))
		}
	}
	if len(tracked) > 0 {
		a.withheld++
	}
	a.tell()
	a.closeAccount()
	return tracked
}

// advance removes the first place. The memory of row is reused.
func (a *answers) advance() {
	a.row[a.head] = nil
	a.head++
	if a.head == len(a.row) || a.head >= maxPending {
		n := copy(a.row, a.row[a.head:])
		clear(a.row[n:])
		a.row, a.head = a.row[:n], 0
	}
}

// tell wakes all goroutines that wait for answers, or for the room that they free.
func (a *answers) tell() {
	a.weigh()
	if !a.busy && !a.corked {
		a.flusher.Add(a.writer)
	}
	a.changed.Signal()
}

// take returns the bytes that the writer should write next.
func (a *answers) take(spare []byte) (burst []byte, more bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.withheld > 0 {
		a.putOff = true
		return spare, true
	}
	burst = a.box.Take(spare)
	if len(burst) > 0 {
		a.sent.Add(int64(len(burst)))
	}
	a.changed.Signal()
	return burst, !a.sealed
}

// work notes that the reader is executing commands. rest sends their answers.
func (a *answers) work() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.wakeLocked()
}

// begin returns memory for the next answers, of about n bytes. ok is false if the client does not want
// all answers, or if there is no room. waits is true if other answers must come before them. end accepts
// the written answers.
func (a *answers) begin(n int) (b []byte, waits, ok bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.mute || a.skip > 0 || !a.hasRoom() || a.sealed {
		return nil, false, false
	}
	a.busy = true
	a.awaited |= mayRead
	if a.count() > 0 || a.pushes { // a borrowed piece would leave after newer messages
		return make([]byte, 0, n), true, true
	}
	return a.box.Borrow(n), false, true
}

func (a *answers) end(b []byte, waits bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case a.sealed:
		return
	case !waits:
		a.box.Return(b)
	case a.count() == 0: // the others have come meanwhile
		a.box.Add(b)
	default:
		a.hold(len(b))
		a.row = append(a.row, &answer{text: wire.Reply{B: b}, given: true})
	}
	a.weigh()
}

// rest sends all answers before the reader waits for the client.
func (a *answers) rest() {
	a.mu.Lock()
	unsent := a.busy && a.box.Size() > 0
	a.busy = false
	a.mu.Unlock()
	if unsent {
		a.writer.Flush()
	}
}

// drain waits until all answers are ready.
func (a *answers) drain() { a.waitUntil(func() bool { return a.count() == 0 }) }

// collect is drain, but sends nothing meanwhile. The answers leave with those to the rest of their batch.
func (a *answers) collect() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for a.count() > 0 && !a.sealed {
		a.changed.Wait()
	}
}

// makeRoom waits until there is room for one more answer. It returns false if no more answers are
// wanted.
func (a *answers) makeRoom() bool {
	if !a.stop.Load() {
		return true
	}
	a.waitUntil(a.hasRoom)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.stop.Store(a.sealed || !a.hasRoom())
	return !a.sealed
}

// waitUntil waits until done returns true. It returns false if no more answers are wanted.
func (a *answers) waitUntil(done func() bool) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if done() || a.sealed {
		return done()
	}
	a.busy = false
	a.writer.Signal() // its next take shows what was written
	for !done() && !a.sealed {
		a.changed.Wait()
	}
	a.busy = true
	return done()
}

// cork holds answers back until uncork, so that they leave with one write.
func (a *answers) cork() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.corked = true
}

// uncork sends the answers, and lets the reader check again what it waits for.
func (a *answers) uncork() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.corked = false
	a.tell()
}

// withhold keeps all bytes from the writer until release, even messages. The caller must not wait meanwhile.
func (a *answers) withhold() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.withheld++
}

func (a *answers) release() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.withheld--
	if a.withheld == 0 && a.putOff {
		a.putOff = false
		a.writer.Signal()
	}
}

// seal lets the writer end after the present answers. No further command is executed.
func (a *answers) seal() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.sealLocked()
}

func (a *answers) sealLocked() {
	a.sealed = true
	a.stop.Store(true)
	a.writer.Signal()
	a.changed.Signal()
}

// push sends a message that is no answer. It returns its size. ok is false if too much is waiting.
func (a *answers) push(p *wire.Push) (size int, ok bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.sealed || a.box.Size() > a.mostBytes {
		return 0, a.sealed
	}
	a.pushes = true
	text := p.In(a.out.Proto)
	a.box.Share(text)
	a.weigh()
	a.writer.Signal()
	return len(text), true
}

// cut drops all answers that are not being written, and sends the reason to the client.
func (a *answers) cut(reason string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.sealed {
		return
	}
	lost := a.awaited
	dropped := a.box.Drop()
	if dropped == 0 && !a.busy && a.count() == 0 {
		lost = 0
	}
	if kind, ok := lost.errorKind(); ok {
		var r wire.Reply
		r.Fail(kind + " " + reason)
		a.box.Add(r.B)
	}
	a.sealLocked()
}

// leave closes the account of a connection that has ended. It waits until the node has answered all
// requests, because their memory is in use until then.
func (a *answers) leave() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.left = true
	a.closeAccount()
}

func (a *answers) closeAccount() {
	if a.left && a.count() == 0 {
		a.memory.Account.Close()
	}
}

// silence sets whether the client wants no answers.
func (a *answers) silence(mute bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.mute, a.skip = mute, 0
}

// skipNext drops the next n answers.
func (a *answers) skipNext(n int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.skip = n
}

// idle reports whether all answers are ready.
func (a *answers) idle() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.count() == 0
}

// setProto changes the protocol version for new answers.
func (a *answers) setProto(version int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.out.Proto = version
}

// waiting returns the number of waiting answers, and their bytes. proto is the protocol version.
func (a *answers) waiting() (n, bytes, proto int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.count(), a.held + a.box.Size(), a.out.Proto
}
