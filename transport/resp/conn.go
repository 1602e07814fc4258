package resp

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/internal/budget"
	"github.com/ringraft/ringraft/internal/reqlog"
	"github.com/ringraft/ringraft/internal/stream"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/caller"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/tracking"
	"github.com/ringraft/ringraft/transport/resp/internal/waiting"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// conn is a connection and its session. One goroutine reads the commands and executes them in
// order. A second one, which Run starts, writes answers that the first has not written.
type conn struct {
	server *Server
	conn   *stream.Socket
	id     int64
	since  time.Time
	log    *slog.Logger
	in     wire.Reader
	out    *answers
	ctx    context.Context // ends with the connection
	stop   context.CancelFunc

	session       caller.Options   // used only by the reader: the options of its reads, and what it has seen
	readMode      op.Level         // used only by the reader: see READMODE. session may have a stronger level, see watch.go
	proto         int              // used only by the reader; answers has a copy
	lookups       *lookups         // used only by the reader
	samples       reqlog.Samples   // used only by the reader
	account       *budget.Account  // memory that the node holds for this connection
	queued        budget.Part      // used only by the reader: the memory of multi
	subscriptions subscriptions    // used only by the reader
	subscribed    budget.Part      // used only by the reader: the memory of subscriptions
	tracking      *tracking.Client // used only by the reader; nil: CLIENT TRACKING is off
	sights        *sights          // of the present command. Used by the reader, or by whoever executes the command for it
	behind        atomic.Bool      // the connection ends because the client does not read its messages
	underWay      underWay         // used only by the reader
	batch         batch            // used only by the reader
	orderByKey    bool             // used only by the reader: see series.go
	writing       bool             // used only by the reader: a series of batch may have no answer yet
	pushed        [][]byte         // used only by the reader: see notePushes
	last          atomic.Pointer[command.Spec]
	ahead         int                            // used only by the reader: see readsOn
	working       bool                           // used only by the reader: it has told answers that it is working
	dumpOnly      bool                           // used only by the reader: see replConf
	closing       bool                           // used only by the reader: it stops reading
	look          *time.Timer                    // calls lookForClient during long commands
	waited        time.Duration                  // used only by the reader: how long the present command has waited for others
	blocked       atomic.Pointer[waiting.Waiter] // while it waits, see waitIn
	popped        [][]byte                       // used only by the reader: the deliveries of the present command
	absentNodes   absentNodes                    // guarded by the mutex of the server's deliveries

	large sync.Mutex // lets one runLarge take memory at a time

	mu       sync.Mutex
	label    label           // for CLIENT LIST, so other connections read it; only the reader changes it
	multi    multi           // the same
	doing    context.Context // the context of a command that may take long, while it runs
	draining bool
}

// connCost is the memory of an idle connection in bytes: two goroutines, and the last bytes read.
const connCost = 32 << 10

func newConn(s *Server, c net.Conn) *conn {
	socket := stream.NewSocket(c)
	x := &conn{
		server: s, conn: socket, id: s.lastID.Add(1), since: time.Now(), session: newSession(s.read, s.cfg.Users.Anybody()), proto: 2,
		readMode: s.read.Level, orderByKey: s.cfg.OrderByKey, absentNodes: absentNodes{away: s.away()},
	}
	x.account = s.cfg.Memory.Open(x.evict)
	x.queued.Account, x.subscribed.Account, x.batch.memory.Account = x.account, x.account, x.account
	x.out = newAnswers(s, socket, x.account)
	s.taken.Add(1)
	keepAlive(c)
	x.log = s.cfg.Logger.With("remote", c.RemoteAddr(), "conn", x.id)
	x.in.Reader = stream.Reader{Src: s.stats.CountInput(socket), Arm: x.arm, Waiting: x.readsOn, Memory: budget.Part{Account: x.account}}
	x.lookups, x.samples = newLookups(s), s.cfg.Requests.Samples()
	x.look = time.AfterFunc(time.Hour, x.lookForClient)
	x.look.Stop()
	x.ctx, x.stop = context.WithCancel(s.ctx)
	x.account.Add(connCost) // from now on it may be closed to free memory
	return x
}

// newSession returns the options of a connection that has seen nothing yet.
func newSession(read caller.Options, anybody *access.User) caller.Options {
	read.Seen = new(caller.Seen)
	read.User = anybody
	return read
}

// Run serves the connection until it ends, and closes it.
func (c *conn) Run() {
	defer c.Close()
	var writer sync.WaitGroup
	writer.Go(c.write)
	c.read()
	c.leave()
	c.setMulti(multi{})
	c.unsubscribeAll()
	c.endTracking()
	c.in.Begin() // frees the memory of the last command
	c.finish()
	if c.account.Ended() || c.behind.Load() { // closed to free memory: the client gets a moment to read the reason
		defer time.AfterFunc(stream.LingerTimeout, c.Close).Stop()
	}
	writer.Wait()
	c.out.leave()
	stream.Linger(c.conn.Conn)
}

// write is the goroutine that writes. If the client is gone, it stops the reader.
func (c *conn) write() {
	err := c.out.writer.Run()
	switch {
	case err == nil:
		c.GiveUp() // the reader still runs if a reply has ended the connection
		return
	case !errors.Is(err, os.ErrDeadlineExceeded):
		c.log.Debug("connection lost", "err", err)
	case c.server.hanging.Allow():
		c.log.Warn("connection closed: the client does not read its replies; check whether it hangs", "write_timeout", c.server.cfg.WriteTimeout)
	}
	c.Close()
}

// read executes commands until no more arrive, or no more answers are wanted.
func (c *conn) read() {
	for !c.closing {
		args, err := c.next()
		if err != nil {
			c.judge(err)
			return
		}
		if !c.makeRoom() {
			return
		}
		if !c.working {
			c.working = true
			c.out.work()
		}
		c.execute(args)
	}
}

// next returns the next command. It first answers GETs that come before it.
func (c *conn) next() ([][]byte, error) {
	for {
		if err := c.in.Wait(); err != nil {
			return nil, err
		}
		if !c.lookUp() {
			return c.in.Next()
		}
		if !c.makeRoom() {
			return nil, net.ErrClosed
		}
	}
}

// makeRoom waits until there is room for one more answer. It returns false if no more answers are
// wanted.
func (c *conn) makeRoom() bool {
	if !c.out.stop.Load() {
		return true
	}
	c.leave()
	return c.out.makeRoom()
}

// judge tells the client why the server stops reading.
func (c *conn) judge(err error) {
	switch breach, ok := errors.AsType[wire.Error](err); {
	case ok:
		c.answer(func(r *wire.Reply) { r.Fail(string(breach)) })
	case errors.Is(err, os.ErrDeadlineExceeded), errors.Is(err, net.ErrClosed):
	default:
		c.log.Debug("connection ended", "err", err)
	}
}

// mostAhead is how often the reader reads on before it sends what it has.
const mostAhead = 4

// readsOn reports whether the reader reads the rest of a long pipeline before it sends the open series.
// The number of such reads is limited. Otherwise a client that never pauses would get no answers.
func (c *conn) readsOn() bool {
	if len(c.underWay.open)+len(c.batch.items) == 0 || c.ahead == mostAhead || !c.conn.Waiting() {
		return false
	}
	c.ahead++
	return true
}

// arm sets the deadline of the next read. Before that it sends all operations and answers.
func (c *conn) arm(started bool) error {
	c.ahead = 0
	c.leave()
	c.out.rest()
	c.working = false
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.draining {
		return os.ErrDeadlineExceeded
	}
	now := time.Now()
	c.label.last, c.label.idle = now, !started
	if started {
		return c.conn.SetReadDeadline(now.Add(c.server.cfg.RequestTimeout))
	}
	return c.waitLocked(now)
}

// finish waits 10 s at most for open answers. Then the writer ends.
func (c *conn) finish() {
	defer time.AfterFunc(10*time.Second, c.GiveUp).Stop()
	c.out.drain()
	c.out.seal()
}

// Drain ends the connection after the answers to all commands that it has read.
func (c *conn) Drain() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.draining = true
	if err := c.conn.SetReadDeadline(time.Unix(1, 0)); err != nil {
		c.conn.Close()
	}
}

// GiveUp stops waiting for answers, and stops the command that is running.
func (c *conn) GiveUp() {
	c.out.seal()
	c.stop()
	c.Drain()
}

// Close closes the connection now.
func (c *conn) Close() {
	c.GiveUp()
	c.out.close(c.conn)
	_ = c.conn.Close() // the client notices by itself what was lost
}

// evict closes the connection, because the node needs its memory.
func (c *conn) evict(reason string) {
	if c.server.evictions.Allow() {
		c.log.Warn("connection closed to free memory; check this client, or raise --client-memory", "reason", reason)
	}
	c.server.stats.EvictedClients.Add(1)
	c.out.cut(reason)
	c.GiveUp()
}

// execute executes one command, or queues it after MULTI.
func (c *conn) execute(args [][]byte) {
	cmd := c.server.find(args[0])
	switch {
	case cmd == nil && fromWebPage(args[0]):
		c.closing = true
		if c.server.intruders.Allow() {
			c.log.Warn("connection closed: it sent an HTTP request, perhaps a web page's that attacks this node", "word", string(args[0]))
		}
		return
	case cmd == nil:
		c.refuse(errUnknownCommand(args))
		return
	case cmd.Has(command.RunsQueue) && !command.Fits(cmd.Arity, len(args)):
		c.setMulti(multi{})
		c.fail("EXECABORT Transaction discarded because of: wrong number of arguments for 'exec' command")
		return
	case !command.Fits(cmd.Arity, len(args)):
		cmd.Usage.Rejected.Add(1)
		c.refuse(wire.ErrArity(cmd.Name))
		return
	}
	if err := c.server.cfg.Node.Starting(); err != nil && !cmd.Has(command.Loading) {
		c.refuse("LOADING " + wire.Error(err.Error()))
		return
	}
	if why := c.barred(cmd, args[1:]); why != "" {
		c.deny("command", cmd.Name, why)
		return
	}
	q := command.Request{Spec: cmd, Args: args[1:], DB: c.label.db, MaxValue: c.server.maxValue(), Begun: time.Since(c.server.started)}
	if c.multi.open {
		q.DB = c.multi.db
	}
	if c.server.monitors.any() {
		c.server.monitors.show(cmd.MonitorLine(q.DB, c.conn.RemoteAddr().String(), args))
	}
	q.Enter()
	if err := q.CheckKeys(c.session.User); err != nil {
		reason, object := refused(q, c.session.User)
		c.deny(reason, object, wire.ErrorOf(err))
		return
	}
	if why := c.deaf(q); why != "" {
		c.refuse(why)
		return
	}
	c.last.Store(cmd)
	c.sample(q)
	if cmd.Has(command.Timed) {
		q.Now = c.server.cfg.Node.Now()
	}
	if c.multi.open && !cmd.Has(command.NotQueued) {
		c.queue(q)
		return
	}
	if !c.out.expect(c.effectsOf(q)) {
		return
	}
	c.serveWaiters(q)
	c.carryOut(q)
	c.notePushes(q)
	if c.tracking != nil && !c.multi.open && !cmd.Has(command.KeepsCaching) {
		c.tracking.Caching = false
	}
}

// fromWebPage reports whether a command is the first line of an HTTP request with a body. A web
// page can make a browser send one, with commands in the body.
func fromWebPage(name []byte) bool {
	return bytes.EqualFold(name, []byte("post")) || bytes.EqualFold(name, []byte("host:"))
}

// refuse answers a command with an error before it is executed. After MULTI, the transaction then
// fails.
func (c *conn) refuse(why wire.Error) {
	if m := c.multi; m.open {
		m.spoiled = true
		c.setMulti(m)
	}
	c.fail(why)
}

func (c *conn) fail(why wire.Error) {
	c.server.errors.add(string(why))
	c.answer(func(r *wire.Reply) { r.Fail(string(why)) })
}

// answer gives an answer that is known at once, after those to earlier commands.
func (c *conn) answer(write func(r *wire.Reply)) {
	c.await()
	r := wire.Reply{Proto: c.proto}
	write(&r)
	c.out.whole(r.B)
}

// find returns the command with this name in upper or lower case, or nil.
func (s *Server) find(name []byte) *command.Spec {
	var lower [32]byte
	if len(name) > len(lower) {
		return nil
	}
	for i, b := range name {
		if 'A' <= b && b <= 'Z' {
			b += 'a' - 'A'
		}
		lower[i] = b
	}
	return s.commands[string(lower[:len(name)])]
}

// errUnknownCommand names the command and how its arguments begin, as Redis does.
func errUnknownCommand(args [][]byte) wire.Error {
	const shown = 128
	var b strings.Builder
	for _, a := range args[1:] {
		if b.Len() >= shown {
			break
		}
		b.WriteString("'")
		b.Write(a[:min(len(a), shown-b.Len())])
		b.WriteString("' ")
	}
	return wire.Error("ERR unknown command '" + string(args[0][:min(len(args[0]), shown)]) + "', with args beginning with: " + b.String())
}
