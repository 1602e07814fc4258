package resp

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/net/origin"
	"github.com/ringraft/ringraft/internal/net/reqlog"
	"github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/server/resp/internal/admin"
	"github.com/ringraft/ringraft/server/resp/internal/delivery"
	"github.com/ringraft/ringraft/server/resp/internal/failover"
	"github.com/ringraft/ringraft/server/resp/internal/handlers"
	"github.com/ringraft/ringraft/server/resp/internal/pause"
	"github.com/ringraft/ringraft/server/resp/internal/pipeline"
	"github.com/ringraft/ringraft/server/resp/internal/session"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

const (
	// connCost is the memory of an idle connection in bytes: two goroutines, and the last bytes read.
	connCost = 32 << 10
	// largePush is how many bytes a push may have without being written at once. So a message to many subscribers takes little memory.
	largePush = 16 << 10
	// longLinger lets a client finish an argument that is too long. Most clients read the refusal only after that.
	longLinger = 10 * time.Second
	// clientHasClosed takes the place of such a time if no further byte can arrive.
	clientHasClosed = -1
)

// conn is a client's connection. One goroutine reads its commands, runs them and writes their replies. A second one writes pushes, and
// the replies that the socket did not take at once. While the connection is busy, an event loop can stand in for the first one.
type conn struct {
	server *Server
	port   *port
	socket *stream.Socket
	origin *origin.Conn
	ctx    context.Context // ends with the connection
	stop   context.CancelFunc

	place      place
	input      input
	lender     lender
	session    *session.Session
	pipeline   *pipeline.Pipeline
	replies    *pipeline.Replies
	writer     *stream.BurstWriter
	deliveries *delivery.Ledger
	handlers   *handlers.Client
	admin      admin.Client
	failover   *failover.Client
	cut        atomic.Bool // its replies were dropped to free memory

	writerStart sync.Once
	writing     sync.WaitGroup

	// Only the reading goroutine uses these.
	router        router
	subscriptions subscriptions
	held          heldReplies
	samples       reqlog.Samples
	localReply    wire.Reply
	scratch       [128]byte // memory for localReply
}

func newConn(p *port, accepted net.Conn) *conn {
	s := p.server
	id := s.lastID.Add(1)
	p.figures.Stats.Accepted.Add(1)
	c := &conn{server: s, port: p, socket: stream.NewSocket(accepted), samples: s.cfg.Requests.Samples()}
	c.origin = origin.NewConn(c.socket)
	c.ctx, c.stop = context.WithCancel(origin.With(s.ctx, c.originOfWrites()))

	account := s.cfg.Memory.Open(c.evict)
	limit := session.NewTimeLimit(c.ctx, s.cfg.CommandTimeout, c.closeIfGone)
	limit.Waiting = &s.waitingCommands
	c.session = session.New(id, account, limit, s.cfg.Users.Visitor(c.clientOrigin()), p.defaults)
	c.session.Census = p.figures.Census
	c.session.Stats = p.figures.Stats
	c.failover = s.failover.NewClient(c.session, c.Drain)
	c.router = router{port: p, session: c.session}
	c.subscriptions.memory.Account = account

	c.writer = stream.NewBurstWriter(c.socket, s.cfg.WriteTimeout, func(spare []byte) ([]byte, bool) { return c.replies.Take(spare) })
	c.writer.Account = account
	c.writer.Needed = c.startWriter
	c.replies = pipeline.NewReplies(pipeline.RepliesConfig{
		Writer: c.writer, Account: account, Pieces: &s.pieces, Sent: &p.figures.Stats.Output, Limit: s.cfg.MaxUnsent, HangsUpOn: c.failover.HangsUpOn,
	})
	c.deliveries = s.deliveries.NewLedger(c.acknowledged, c.writer.Signal)
	c.pipeline = s.front.NewPipeline(sender{c}, c.session, c.replies, c.deliveries)
	c.handlers = s.handlers.NewClient(sender{c}, c.session, c.pipeline, c.failover)
	c.input.init(c)
	c.lender.init(c)
	c.admin = admin.Client{
		Server: s.admin, Figures: p.figures, Session: c.session, Socket: accepted,
		Unsent: c.unsent, LastActive: c.input.lastActive, RestartIdle: c.input.restartIdle, Close: c.Close,
	}
	account.Watch(c.activity)
	account.Add(connCost) // from now on it may be closed to free memory
	return c
}

// log is built on demand, because most connections never log.
func (c *conn) log() *slog.Logger {
	return c.server.cfg.Logger.With("remote", c.admin.Socket.RemoteAddr(), "conn", c.session.ID)
}

// originOfWrites adds the node's role to the origin, if the port's clients follow the master.
func (c *conn) originOfWrites() origin.Origin {
	roles := c.server.cfg.Node
	switch {
	case c.port.defaults.ClusterPort:
		return origin.ClusterClient{Conn: c.origin, Roles: roles}
	case c.server.isSentinel():
		return origin.SentinelClient{Conn: c.origin, Roles: roles}
	}
	return c.origin
}

// Run serves the connection until it ends, and closes it.
func (c *conn) Run() {
	growStack(0)
	defer c.Close()
	defer c.failover.StopBlocking()
	linger := c.read()
	c.pipeline.Flush()
	c.session.Discard()
	c.releaseUnusedUploads()
	c.unsubscribeAll()
	c.endTracking()
	c.input.Begin() // frees the memory of the last command
	c.session.Account.EndRequest()
	finishWriting := c.writing.Wait
	c.writerStart.Do(func() { finishWriting = c.write })
	c.replies.Seal()
	if c.session.Account.Ended() || c.cut.Load() { // the client gets a moment to read the reason
		defer time.AfterFunc(stream.LingerTimeout, c.Close).Stop()
	}
	finishWriting()
	c.replies.Close()
	c.pipeline.Close()
	if linger != clientHasClosed {
		stream.Linger(c.socket.Conn, linger)
	}
}

// growStack gives a goroutine the stack that its first command needs. That is cheap while the stack has few frames.
//
//go:noinline
func growStack(i int) byte {
	var frame [8 << 10]byte
	return frame[i]
}

// read dispatches commands until no more arrive, or no more replies are wanted. It returns how long the client may still send.
func (c *conn) read() (linger time.Duration) {
	var err error
	for err == nil && !c.session.Closing {
		err = c.dispatchNext()
	}
	breach, isBreach := errors.AsType[wire.Error](err)
	switch {
	case isBreach:
		c.server.stats.Refusals.Note(breach.Error())
		c.replyWithError(breach)
	case err != nil && err != io.EOF && !errors.Is(err, os.ErrDeadlineExceeded) && !errors.Is(err, net.ErrClosed):
		c.log().Debug("connection ended", "err", err)
	}
	if _, secured := c.socket.Conn.(*stream.Secured); err == io.EOF && !secured {
		return clientHasClosed
	}
	if c.place.lost {
		return 0
	}
	if err == wire.ErrLongArgument {
		return longLinger
	}
	return stream.LingerTimeout
}

// startWriter starts the writing goroutine once. A connection whose reader can send all replies needs none.
func (c *conn) startWriter() {
	c.writerStart.Do(func() { c.writing.Go(c.write) })
}

// write is the goroutine that writes. When it ends, so does the reader.
func (c *conn) write() {
	err := c.writer.Run()
	switch {
	case err == nil:
		c.GiveUp()
		return
	case !errors.Is(err, os.ErrDeadlineExceeded):
		c.log().Debug("connection lost", "err", err)
	case c.server.hanging.Allow():
		c.log().Warn("connection closed: the client does not read its replies; check whether it hangs", "write_timeout", c.server.cfg.WriteTimeout)
	}
	c.Close()
}

// Push sends the client something that is no reply. If the client does not read, the connection ends.
func (c *conn) Push(p *wire.Push) {
	size, ok := c.replies.Push(p)
	switch {
	case !ok:
		if c.server.hanging.Allow() {
			c.log().Warn("connection closed: the client does not read the messages of its channels; check whether it hangs")
		}
		c.cutOff(fmt.Sprintf("this client does not read the messages of its channels: more than %d bytes wait", c.server.cfg.MaxUnsent))
	case size > largePush:
		c.writer.Flush()
	}
}

func (c *conn) unsent() int {
	_, queued := c.replies.Progress()
	return queued
}

// acknowledged returns how many bytes the client's system has got at least, or -1 if the connection is closed.
func (c *conn) acknowledged() int {
	written, _ := c.replies.Progress()
	inTransit, open := stream.InTransit(c.socket.Conn)
	if !open {
		return -1
	}
	return written - inTransit
}

// Drain ends the connection after the replies to all commands that it has read.
func (c *conn) Drain() {
	c.input.drain()
	c.session.Account.Interrupt()
}

// GiveUp stops the running command, and ends the connection after the replies that are ready.
func (c *conn) GiveUp() {
	c.origin.NoteDisconnected()
	c.replies.Seal()
	c.stop()
	c.Drain()
}

// Close closes the connection now.
func (c *conn) Close() {
	c.GiveUp()
	c.deliveries.Close()
	_ = c.socket.Close() // the client notices by itself what was lost
}

// closeIfGone closes the connection if the client has left. It cannot tell that from a client that has closed only its own direction.
// As in Redis, the commands behind a blocked one are dropped. The writes of a client that has closed at once are not.
func (c *conn) closeIfGone() {
	blocked := c.session.Blocked.Load() != nil
	gone := c.socket.HungUp() || blocked && c.socket.Ending()
	if gone && !c.owesWrites() {
		c.Close()
	}
}

func (c *conn) owesWrites() bool {
	return c.replies.Writing() && !c.session.Time.Waits() && c.origin.Check(origin.Attempt{}) == origin.Proceed
}

func (c *conn) activity() budget.Activity {
	running, unsent := c.replies.Activity()
	paused := c.server.front.Pause.Mode() != pause.None
	return budget.Activity{Serving: running || paused, Unread: c.writer.Blocked(), Unsent: unsent}
}

// evict closes the connection, because the node needs its memory.
func (c *conn) evict(reason string) {
	if c.server.evictions.Allow() {
		c.log().Warn("connection closed to free memory; check this client, or raise --client-memory", "reason", reason)
	}
	c.port.figures.Stats.EvictedClients.Add(1)
	c.cutOff(reason)
}

func (c *conn) cutOff(reason string) {
	c.cut.Store(true)
	c.replies.Cut(reason)
	c.GiveUp()
}
