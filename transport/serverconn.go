package transport

import (
	"errors"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/net/origin"
	"github.com/ringraft/ringraft/internal/net/reqlog"
	"github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/internal/sys/usage"
	"github.com/ringraft/ringraft/transport/certs"
)

// unsentFactor times MaxUnsent is the bound on unsent replies that also holds for
// requests already taken.
const unsentFactor = 16

// serverConn is the server's end of a connection. The goroutine of Run reads and
// calls the handler; a second one, which Run starts and waits for, writes.
type serverConn struct {
	server   *Server
	cfg      *ServerConfig
	conn     *stream.Socket
	origin   *origin.Conn
	log      *slog.Logger
	reserved bool           // its place is for administrators
	frames   frameReader    // the reader's
	speaks   bool           // the reader's: a frame has come
	answers  []answer       // the reader's: not yet handed out
	requests int            // the reader's: counted from a random number on, see measure
	lookups  *lookups       // the reader's; nil: the handler takes none
	samples  reqlog.Samples // the reader's
	user     *access.User   // the reader's
	writer   *stream.BurstWriter
	account  *budget.Account // of the memory that the connection makes the node hold

	mu         sync.Mutex
	busy       bool            // the reader works on what has come, and flushes the replies at its end
	ready      sync.Cond       // the reader waits here: for room, or for the last answers
	waiting    bool            // the reader waits for room
	unanswered int             // requests
	waits      int             // those of them that wait for something to tell, see op.Awaiter
	asked      int             // their bytes
	memory     budget.Part     // is charged with them
	out        stream.Outbox   // encoded replies
	postponed  []postponedRead // the first one has a goroutine
	ending     *op.Error       // why no more requests are taken; nil: they are
	gaveUp     bool            // on answers: those that still come are dropped
	dropped    bool            // an answer was dropped, so the goodbye cannot say that nothing happened
	sealed     bool            // nothing is added to out any more
	evicted    bool            // its memory is needed
	left       bool            // the connection has ended: the last answer closes its account
}

func newServerConn(s *Server, conn net.Conn) *serverConn {
	cfg := &s.cfg
	c := &serverConn{
		server:   s,
		cfg:      cfg,
		conn:     stream.NewSocket(conn),
		log:      cfg.Logger.With("remote", conn.RemoteAddr()),
		user:     cfg.Users.Visitor(certs.OriginOf(conn)),
		requests: rand.IntN(usage.Measured), // so that short connections are measured, too
		samples:  cfg.Requests.Samples(),
	}
	c.origin = origin.NewConn(c.conn)
	c.writer = stream.NewBurstWriter(c.conn, cfg.WriteTimeout, c.take)
	c.ready.L = &c.mu
	c.account = cfg.Memory.Open(c.evict)
	c.writer.Account = c.account
	part := budget.Part{Account: c.account}
	c.memory, c.out = part, stream.Outbox{Memory: part, Pieces: &s.pieces}
	c.frames = frameReader{stream.Reader{Src: c.origin, Arm: c.arm, Memory: part, Claim: c.claimOf}, kindRequest, kindRequest}
	if looker, ok := cfg.Handler.(Looker); ok {
		c.lookups = newLookups(looker, s.usage[op.CodeGet], cfg.Requests, &c.samples.Reads)
		c.lookups.account = c.account
	}
	c.account.Watch(c.activity)
	c.account.Add(connCost) // from here on it may be evicted
	return c
}

// Run serves the connection until it ends, and closes it.
func (c *serverConn) Run() {
	defer c.conn.Close()
	var writer sync.WaitGroup
	writer.Go(c.write)
	reason := c.read()
	c.frames.Begin() // what was read last is not held any more
	c.account.EndRequest()
	if c.finish(reason) {
		defer time.AfterFunc(stream.LingerTimeout, func() { c.conn.Close() }).Stop()
	}
	writer.Wait()
	c.leave()
	if reason != nil {
		stream.Linger(c.conn.Conn, stream.LingerTimeout)
	}
}

// read hands requests to the handler until no more can or may be read. It returns
// the reason to tell the client, nil if it is gone.
func (c *serverConn) read() *op.Error {
	for {
		c.frames.Trusted = c.user.MayAll() || c.user != nil && c.user.Name() != ""
		f, err := c.next()
		shortage, skipped := errors.AsType[*budget.Shortage](err)
		if err != nil && !skipped {
			if c.isBusy(err) {
				continue
			}
			return c.judge(err)
		}
		c.speaks = true
		if len(f.body) > budget.Allowance {
			c.account.Keep()
			c.frames.Begin() // admit charges for it from now on
		}
		if ending := c.admit(len(f.body)); ending != nil {
			return ending
		}
		if skipped {
			c.answer(f, 0).Reply(op.Fail(noMemory(shortage)))
			continue
		}
		c.frames.Keep()
		c.serve(f)
	}
}

// lookUp answers the lookups that have come, and reports whether there were any.
func (c *serverConn) lookUp() bool {
	if c.lookups == nil || c.cfg.Held.Stalled() || !c.lookups.gather(c.frames.Unread(), c.user) {
		return false
	}
	out, ok := c.borrow(c.lookups.last)
	if !ok {
		return false
	}
	out, size := c.lookups.run(out)
	c.frames.Skip(size)
	c.speaks = c.speaks || size > 0
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.gaveUp && !c.sealed {
		c.out.Return(out)
	}
	return size > 0
}

// borrow returns what about n bytes of replies are to be appended to, if the reader may work on
// at once, and notes that it does.
func (c *serverConn) borrow(n int) (b []byte, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ending != nil || c.isFull() {
		return nil, false
	}
	c.busy = true
	return c.out.Borrow(n), true
}

// next returns the next frame, after it has answered the lookups in front of it.
func (c *serverConn) next() (frame, error) {
	for {
		c.frames.Begin()
		c.account.EndRequest()
		if err := c.frames.wait(); err != nil {
			return frame{}, err
		}
		if c.account.Crowded() {
			c.writer.Signal()
			c.account.AwaitRoom()
		}
		if !c.lookUp() {
			return c.frames.next()
		}
	}
}

// serve decodes one request and hands it over, or answers it with what is wrong.
func (c *serverConn) serve(f frame) {
	req, err := opcodec.DecodeRequest(f.body)
	if err != nil {
		c.answer(f, 0).Reply(op.Fail(badRequest(err)))
		return
	}
	if err := checkSize(req.Op, len(f.body)); err != nil {
		c.answer(f, 0).Reply(op.Fail(err))
		return
	}
	if o, ok := req.Op.(clusterop.Login); ok {
		c.answer(f, 0).Reply(c.login(o))
		return
	}
	if refusal := c.asClient(&req); refusal != nil {
		c.answer(f, 0).Reply(op.Fail(refusal))
		return
	}
	working, shortage := c.reserveTransaction(req.Op, len(f.body))
	if shortage != nil {
		c.answer(f, 0).Reply(op.Fail(noMemory(shortage)))
		return
	}
	a := c.answer(f, req.Op.Code())
	a.size += working
	if _, data := req.Op.(op.Routed); data {
		a.op = req.Op
		a.read = directRead{epoch: req.Epoch, level: req.Level, bound: req.Bound, noTouch: req.NoTouch, relay: req.Relay}
		c.sample(req.Op)
		if get, ok := req.Op.(op.Get); ok { // other answers may have a Detail
			a.spreads = c.cfg.Requests.Spreads(get.Key)
		}
	}
	if op.PatienceOf(req.Op) > 0 && !c.park(a) {
		a.Reply(op.Fail(op.Unavailable("%d requests of this connection wait already, the limit", maxParked)))
		return
	}
	if !op.Has(req.Op, op.ReadOnly) && c.origin.Check(origin.Attempt{}).Refuses() {
		a.Reply(op.Fail(origin.Abandoned.Err()))
		return
	}
	c.cfg.Handler.Serve(req, a)
}

// sample counts one of many requests, for those who look for hot keys.
func (c *serverConn) sample(o op.Op) {
	s := &c.samples.Writes
	if op.Has(o, op.ReadOnly) {
		s = &c.samples.Reads
	}
	if !s.Passed(1) {
		return
	}
	if keys := op.XXHash.Keys(o); len(keys) > 0 {
		if key := keys[rand.IntN(len(keys))]; op.KindOf(key) == op.ValueKind {
			s.Count(key, len(keys))
		}
	}
}

// maxParked is how many requests of a connection may wait for something to tell.
const maxParked = 16384

// park notes that a request may stay unanswered for long. So it is in nobody's way. It returns false if there are
// too many.
func (c *serverConn) park(a *answer) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.waits == maxParked {
		return false
	}
	c.waits++
	a.waits = true
	a.size += parkedCost
	c.hold(parkedCost)
	return true
}

func badRequest(err error) *op.Error {
	if _, unknown := errors.AsType[*op.UnknownCodeError](err); unknown {
		return op.Invalid("code", "%v", err)
	}
	return op.Invalid("request", "%v", err)
}

// arm sets the deadline of the next read, and sends what is to be read before it.
func (c *serverConn) arm(started bool) error {
	if !started && c.speaks {
		c.origin.NoteAnswered()
	}
	unsent, err := c.pause(started)
	if unsent {
		c.writer.Flush()
	}
	return err
}

// pause prepares for a wait, and reports whether replies are to be flushed before it.
func (c *serverConn) pause(started bool) (unsent bool, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	unsent = c.rest()
	switch now := time.Now(); {
	case c.ending != nil:
		return unsent, c.ending // drain has set a deadline that must stand
	case started:
		return unsent, c.conn.SetReadDeadline(now.Add(c.cfg.FrameTimeout))
	default:
		return unsent, c.conn.WaitAtMost(c.idleTimeout(), now)
	}
}

func (c *serverConn) idleTimeout() time.Duration {
	if c.reserved && !c.user.MayAll() {
		return stream.LoginTime
	}
	return c.cfg.IdleTimeout
}

// isBusy reports whether a read failed only because the client waits for answers.
func (c *serverConn) isBusy(err error) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return errors.Is(err, os.ErrDeadlineExceeded) && !c.frames.Started() && c.ending == nil && c.unanswered > 0
}

// judge turns the error of a read into the reason to tell the client.
func (c *serverConn) judge(err error) *op.Error {
	c.mu.Lock()
	ending := c.ending
	c.mu.Unlock()
	if ending != nil {
		return ending
	}
	switch bad, malformed := errors.AsType[*frameError](err); {
	case malformed:
		looks := lookalike(c.frames.Unread())
		warn := c.server.strangers.Allow()
		if !c.speaks && looks != "" {
			if warn {
				c.log.Warn("connection refused: the client does not speak Ringraft's native protocol; give it another port", "looks_like", looks)
			}
			return op.Invalid("protocol", "this port speaks Ringraft's native protocol; what came looks like %s", looks)
		}
		if warn {
			c.log.Warn("connection closed: the client sent a malformed frame; check which program it is", "err", err)
		}
		return op.Invalid(bad.field, "%s", bad.message)
	case errors.Is(err, os.ErrDeadlineExceeded) && c.frames.Started():
		return op.Invalid("frame", "was not complete within %v", c.cfg.FrameTimeout)
	case errors.Is(err, os.ErrDeadlineExceeded):
		return op.Unavailable("no request came for %v", c.idleTimeout())
	case !errors.Is(err, io.EOF):
		c.log.Debug("connection lost", "err", err)
	}
	return nil
}

// admit waits for room for one more request of n bytes and counts it, or returns why there
// will be none.
func (c *serverConn) admit(n int) *op.Error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.busy = true
	if c.isFull() {
		c.rest()
		c.writer.Signal() // its next take tells what is written
		c.waiting = true
		for c.ending == nil && !c.hasRoom() {
			c.ready.Wait()
		}
		c.waiting = false
		c.busy = true
	}
	if c.ending == nil {
		c.unanswered++
		c.hold(n)
	}
	return c.ending
}

// rest notes that the reader is about to wait, and reports whether it leaves replies
// behind that nobody has been told to write.
func (c *serverConn) rest() bool {
	unsent := c.busy && c.out.Size() > 0
	c.busy = false
	return unsent
}

// isFull reports whether nothing more is to be read for now.
func (c *serverConn) isFull() bool {
	return c.unanswered-c.waits >= c.cfg.MaxPending || c.asked >= maxAsked || c.out.Size() >= c.cfg.MaxUnsent
}

// hasRoom reports whether a connection that was full has drained far enough.
func (c *serverConn) hasRoom() bool {
	return c.unanswered-c.waits <= c.cfg.MaxPending/2 && c.asked <= maxAsked/2 && c.out.Size() <= c.cfg.MaxUnsent/2
}

// wakeReader wakes the reader if what it waits for is there.
func (c *serverConn) wakeReader() {
	if (c.waiting && c.hasRoom()) || c.unanswered == c.waits {
		c.ready.Signal()
	}
}

// write is the writer's goroutine.
func (c *serverConn) write() {
	err := c.writer.Run()
	if err == nil {
		return
	}
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		c.log.Debug("connection lost", "err", err)
	} else if c.server.hanging.Allow() {
		c.log.Warn("connection closed: the client does not read its replies; check whether it hangs", "write_timeout", c.cfg.WriteTimeout)
	}
	c.Close()
}

// take gives the writer what has gathered. What it took before is written.
func (c *serverConn) take(spare []byte) (burst []byte, more bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	burst = c.out.Take(spare)
	c.wakeReader()
	return burst, !c.sealed
}

// finish waits for the answers to the requests taken, for DrainTimeout at most,
// adds the goodbye, and lets the writer end. It reports whether the connection's memory is
// needed, so that the client has but a moment to read.
func (c *serverConn) finish(reason *op.Error) (evicted bool) {
	timer := time.AfterFunc(c.cfg.DrainTimeout, c.GiveUp)
	defer timer.Stop()
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.unanswered > c.waits && !c.gaveUp {
		c.ready.Wait()
	}
	dropped := c.evicted && c.out.Drop() > 0 || c.dropped
	if reason != nil {
		goodbye := *reason
		if c.unanswered > c.waits || dropped {
			goodbye.Kind = op.KindUnknown
		}
		c.out.Add(appendResult(nil, kindGoodbye, 0, &op.Result{Err: &goodbye}))
	}
	c.sealed = true
	c.writer.Signal()
	return c.evicted
}

// Drain lets the connection end once it has answered what it has taken.
func (c *serverConn) Drain() { c.drain(op.Unavailable("the node is shutting down")) }

// drain is Drain for a reason, which the client is told.
func (c *serverConn) drain(reason *op.Error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ending != nil {
		return
	}
	c.ending = reason
	c.account.Interrupt()
	c.ready.Signal()
	if err := c.conn.SetReadDeadline(time.Unix(1, 0)); err != nil {
		c.conn.Close()
	}
}

// GiveUp ends the wait for answers.
func (c *serverConn) GiveUp() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.gaveUp = true
	c.ready.Signal()
}

// Close ends the connection now.
func (c *serverConn) Close() {
	c.drain(op.Unavailable("the connection is closed"))
	c.GiveUp()
	c.conn.Close()
}
