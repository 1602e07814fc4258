package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/defaults"
)

// burstBytes ends a burst of the client: after so many bytes, no further request is added.
const burstBytes = 64 << 10

// errClosed is the reason if the owner of a connection has closed it.
var errClosed = fmt.Errorf("the connection was closed here: %w", net.ErrClosed)

// ConnConfig configures a [Conn]. The zero value works.
type ConnConfig struct {
	// Dial opens the socket. nil is a net.Dialer's DialContext.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// TLS is the configuration for TLS. Without a ServerName, the server must have a certificate for the
	// host of its address. nil is a plain connection.
	TLS *tls.Config
	// MaxInFlight is how many requests may be sent without an answer. More wait in the queue, where
	// nothing has happened to them yet if ctx ends. It should be less than the server's MaxPending.
	// 0 is 512.
	MaxInFlight int
	// MaxQueued is how many requests may wait. Do refuses more. 0 is 16,384.
	MaxQueued int

	DialTimeout  time.Duration // 0: 5 s
	FrameTimeout time.Duration // from the first to the last byte of a frame; 0: 30 s
	WriteTimeout time.Duration // for a write of which nothing leaves; 0: 10 s
}

func (cfg ConnConfig) withDefaults() (ConnConfig, error) {
	if cfg.Dial == nil {
		cfg.Dial = new(net.Dialer).DialContext
	}
	return cfg, errors.Join(
		defaults.Set("MaxInFlight", &cfg.MaxInFlight, 512),
		defaults.Set("MaxQueued", &cfg.MaxQueued, 16384),
		defaults.Set("DialTimeout", &cfg.DialTimeout, 5*time.Second),
		defaults.Set("FrameTimeout", &cfg.FrameTimeout, 30*time.Second),
		defaults.Set("WriteTimeout", &cfg.WriteTimeout, 10*time.Second),
	)
}

// Conn is the client's end of a connection. Any number of goroutines may call Do at the same time.
// Their requests share writes, and their answers share reads. A Conn that has failed stays failed:
// dial a new one.
type Conn struct {
	cfg    ConnConfig
	conn   *stream.Socket
	frames frameReader // used only by the reader
	writer *stream.BurstWriter
	calls  sync.Pool // of *call, in no list and without a token
	done   chan struct{}
	wg     sync.WaitGroup // reader and writer

	mu     sync.Mutex
	queue  []*call
	sent   map[uint32]*call // by id; nil: the caller has left, so the answer will be dropped
	waits  int              // of the sent calls, see waitBit
	lastID uint32
	err    error // why the connection ended
	// pending is the result of Pending, which is called often. unlock updates it.
	pending atomic.Int64
	// joinable is the result of Joinable, likewise. It is false while the writer has a full burst.
	joinable  atomic.Bool
	fullBurst bool

	patrol   *time.Timer // calls patrolNow when a call is overdue, see patrol.go
	patrolAt time.Time   // when patrol fires; zero: not set
}

// Dial connects to addr, a host and port. The error matches op.ErrUnavailable, unless the
// configuration is wrong.
func Dial(ctx context.Context, addr string, cfg ConnConfig) (*Conn, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, fmt.Errorf("transport connection: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, cfg.DialTimeout)
	defer cancel()
	conn, err := cfg.Dial(ctx, "tcp", addr)
	if err == nil && cfg.TLS != nil {
		conn, err = stream.Secure(ctx, conn, addr, cfg.TLS)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", op.Unavailable("connect to %s", addr), err)
	}
	return newConn(conn, cfg), nil
}

func newConn(conn net.Conn, cfg ConnConfig) *Conn {
	socket := stream.NewSocket(conn)
	c := &Conn{
		cfg:  cfg,
		conn: socket,
		done: make(chan struct{}),
		sent: make(map[uint32]*call),
	}
	c.patrol = time.AfterFunc(time.Hour, c.patrolNow)
	c.patrol.Stop()
	c.writer = stream.NewBurstWriter(socket, cfg.WriteTimeout, c.take)
	c.calls.New = func() any { return &call{done: make(chan struct{}, 1)} }
	c.frames = frameReader{stream.Reader{Src: socket, Arm: c.arm}, kindResponse, kindGoodbye}
	c.wg.Go(func() { c.fail(c.read()) })
	c.wg.Go(func() {
		if err := c.writer.Run(); err != nil {
			c.fail(fmt.Errorf("write: %w", err))
		}
	})
	return c
}

// Do sends req, and waits for the answer until ctx ends. Give ctx a deadline. Do does not use req
// after it returns. The caller owns the result.
//
// The error is only about the connection. Errors of the server are in the Err of the result. The
// error matches op.ErrUnavailable if nothing happened or req only reads, op.ErrUnknownOutcome if
// req was sent and may have changed something, and op.ErrRefused if req is too long. If ctx ended,
// the error matches its error, too.
func (c *Conn) Do(ctx context.Context, req *op.Request) (op.Result, error) {
	return c.DoUntil(ctx, time.Time{}, req)
}

// DoUntil is [Conn.Do] with a deadline that needs no timer. After until it fails with
// context.DeadlineExceeded, at most some milliseconds late. A zero until is no deadline.
func (c *Conn) DoUntil(ctx context.Context, until time.Time, req *op.Request) (op.Result, error) {
	if req.Op == nil {
		return op.Result{}, op.Invalid("operation", "is missing")
	}
	code := req.Op.Code()
	if err := ctx.Err(); err != nil {
		return op.Result{}, notTaken(code, err)
	}
	cl := c.calls.Get().(*call)
	cl.req, cl.code, cl.until = req, code, until
	if err := c.enqueue(cl); err != nil {
		return op.Result{}, err
	}
	if !cl.wait(ctx.Done()) {
		if err := c.abandon(cl, ctx.Err()); err != nil {
			return op.Result{}, err
		}
		<-cl.done // another goroutine is completing the call now
	}
	res, err := cl.res, cl.err
	*cl = call{done: cl.done}
	c.calls.Put(cl)
	return res, err
}

// unlock updates pending, and unlocks mu.
func (c *Conn) unlock() {
	c.pending.Store(int64(len(c.queue) + len(c.sent)))
	c.joinable.Store(len(c.queue) > 0 && len(c.queue) < maxJoined && !c.fullBurst)
	c.mu.Unlock()
}

// enqueue adds a call to the queue of the writer.
func (c *Conn) enqueue(cl *call) error {
	c.mu.Lock()
	defer c.unlock()
	if c.err != nil {
		return notTaken(cl.code, c.err)
	}
	if len(c.queue) >= c.cfg.MaxQueued {
		return op.Unavailable("%d requests wait for the connection already; the limit is %d", len(c.queue), c.cfg.MaxQueued)
	}
	c.queue = append(c.queue, cl)
	c.watch(cl.until)
	c.writer.Signal()
	return nil
}

// abandon removes a call whose context has ended with cause. It returns nil if the call is being
// completed. The id of a sent call stays in use until its answer has arrived. So no later call can
// get that answer.
func (c *Conn) abandon(cl *call, cause error) error {
	c.mu.Lock()
	defer c.unlock()
	if cl.id != 0 && c.sent[cl.id] == cl {
		c.sent[cl.id] = nil
		return unanswered(cl.code, cause)
	}
	if i := slices.Index(c.queue, cl); i >= 0 {
		c.queue = slices.Delete(c.queue, i, i+1)
		return notTaken(cl.code, cause)
	}
	return nil
}

// take encodes waiting calls for the writer. From now on they count as sent.
func (c *Conn) take(b []byte) (burst []byte, more bool) {
	c.mu.Lock()
	defer c.unlock()
	n := 0
	for n < len(c.queue) && len(b) < burstBytes && len(c.sent)-c.waits < c.cfg.MaxInFlight {
		b = c.send(b, c.queue[n])
		n++
	}
	c.queue = slices.Delete(c.queue, 0, n)
	c.fullBurst = len(b) >= burstBytes || len(c.queue) > 0
	return b, c.err == nil
}

// send appends the frame of a call. If the request is too large for a frame, it completes the call
// with an error.
func (c *Conn) send(b []byte, cl *call) []byte {
	start := len(b)
	b = cl.req.AppendTo(begin(b))
	if err := checkSize(cl.req.Op, len(b)-start-headerSize); err != nil {
		cl.complete(op.Result{}, err)
		return b[:start]
	}
	cl.id = c.nextID(op.PatienceOf(cl.req.Op) > 0)
	c.sent[cl.id] = cl
	seal(b[start:], kindRequest, cl.id)
	return b
}

// waitBit is set in the ids of requests whose answers may take long on purpose. They do not count for MaxInFlight.
const waitBit = 1 << 31

// nextID returns an id that no sent call uses. It is never 0.
func (c *Conn) nextID(waits bool) uint32 {
	var mark uint32
	if waits {
		mark = waitBit
		c.waits++
	}
	for {
		c.lastID = (c.lastID + 1) &^ waitBit
		if _, taken := c.sent[c.lastID|mark]; c.lastID != 0 && !taken {
			return c.lastID | mark
		}
	}
}

// read is the goroutine that reads. It returns why the connection has ended.
func (c *Conn) read() error {
	for {
		f, err := c.frames.next()
		if err != nil {
			return fmt.Errorf("read: %w", err)
		}
		if f.kind == kindGoodbye {
			return readGoodbye(f.body)
		}
		if err := c.deliver(f); err != nil {
			return err
		}
	}
}

// arm sets the time limit for a frame whose first bytes have arrived. The time limit for the answer
// itself is that of the caller's context.
func (c *Conn) arm(started bool) error {
	if !started {
		return c.conn.WaitAtMost(0, time.Time{}) // no deadline
	}
	return c.conn.SetReadDeadline(time.Now().Add(c.cfg.FrameTimeout))
}

// deliver completes the call that f answers.
func (c *Conn) deliver(f frame) error {
	c.mu.Lock()
	cl, ok := c.sent[f.id]
	delete(c.sent, f.id)
	if ok && f.id&waitBit != 0 {
		c.waits--
	}
	if len(c.queue) > 0 {
		c.writer.Signal()
	}
	c.unlock()
	if !ok {
		return fmt.Errorf("the server answered request %d, which is not pending", f.id)
	}
	if cl == nil {
		return nil
	}
	res, err := decodeResult(f.body)
	if err != nil {
		err = unanswered(cl.code, fmt.Errorf("decode the answer: %w", err))
	}
	cl.complete(res, err)
	return nil
}

// fail ends the connection and all its calls. Only the first reason counts.
func (c *Conn) fail(reason error) {
	c.mu.Lock()
	if c.err != nil {
		c.mu.Unlock()
		return
	}
	c.err = reason
	queue, sent := c.queue, c.sent
	awaitsAnswers := len(sent) > c.waits
	c.queue, c.sent = nil, nil
	c.unlock()

	c.patrol.Stop()
	if awaitsAnswers {
		discardUnsent(c.conn.Conn)
	}
	// Its error would add nothing to the reason.
	_ = c.conn.Close()
	c.writer.Signal()
	close(c.done)
	for _, cl := range queue {
		cl.complete(op.Result{}, notTaken(cl.code, reason))
	}
	lost := unanswered
	if goodbye, ok := errors.AsType[*goodbyeError](reason); ok && !goodbye.reason.Is(op.ErrUnknownOutcome) {
		lost = notTaken
	}
	for _, cl := range sent {
		if cl != nil {
			cl.complete(op.Result{}, lost(cl.code, reason))
		}
	}
}

// discardUnsent makes the close of a socket drop the bytes that have not arrived. Otherwise the kernel sends them when a broken path works
// again, perhaps minutes later. By then the cluster has forgotten that their transaction was aborted.
func discardUnsent(conn net.Conn) {
	if secured, ok := conn.(*stream.Secured); ok {
		conn = secured.Conn
	}
	if socket, ok := conn.(interface{ SetLinger(seconds int) error }); ok {
		_ = socket.SetLinger(0) // it fails only if the socket has ended
	}
}

// Done is closed when the connection has ended, for whatever reason.
func (c *Conn) Done() <-chan struct{} { return c.done }

// Pending returns how many requests are queued, or sent without an answer. A request whose caller
// has given up counts until its answer arrives.
func (c *Conn) Pending() int { return int(c.pending.Load()) }

// maxJoined is how many requests make the cost of a write small.
const maxJoined = 32

// Joinable reports whether the connection is about to write a few requests, so that a further one would need no write of its own.
func (c *Conn) Joinable() bool { return c.joinable.Load() }

// Awaited returns how many of the pending requests still have a waiting caller.
func (c *Conn) Awaited() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := len(c.queue)
	for _, cl := range c.sent {
		if cl != nil {
			n++
		}
	}
	return n
}

// Close ends the connection and its calls, and waits for its goroutines. It may be called again.
func (c *Conn) Close() error {
	c.fail(errClosed)
	c.wg.Wait()
	return nil
}
