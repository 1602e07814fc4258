package sentinel

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

const (
	maxRequest = 32 << 10 // bytes that are read for one command
	maxEvents  = 64       // that wait for one client, for each name of the master; with more, it is disconnected
	connCost   = 32 << 10 // bytes of memory, without the command and the events
	eventCost  = 32       // bytes of a place in the queue of events
	// ioTimeout bounds the time from the first to the last byte of a command, and a write.
	ioTimeout = 10 * time.Second
)

// errHangUp ends a connection after the reply so far.
var errHangUp = errors.New("the connection ends")

// conn is a client's connection. One goroutine answers its commands, and one sends it events.
type conn struct {
	socket  net.Conn
	account *budget.Account
	events  chan event
	ctx     context.Context // the socket is closed when it ends
	stop    context.CancelFunc

	isSubscriber atomic.Bool // for other goroutines, which must not wait for mu

	mu      sync.Mutex // also held during a write
	session session
}

func newConn(s *Server, socket net.Conn) *conn {
	c := &conn{socket: socket, events: make(chan event, maxEvents*len(s.cfg.Names)), session: session{server: s, socket: socket, user: s.cfg.Users.Visitor(access.Origin{}), id: s.lastID.Add(1), proto: 2}}
	c.ctx, c.stop = context.WithCancel(s.ctx)
	c.account = s.cfg.Memory.Open(func(string) { c.Close() })
	c.account.Add(connCost + eventCost*int64(cap(c.events)))
	return c
}

// Run serves the connection until it ends, and closes it.
func (c *conn) Run() {
	defer c.account.Close()
	context.AfterFunc(c.ctx, func() { _ = c.socket.Close() }) // nothing is left to send
	var sender sync.WaitGroup
	sender.Go(c.sendEvents)
	c.answerCommands()
	stream.Linger(c.socket, stream.LingerTimeout)
	c.Close()
	sender.Wait()
}

// Drain and GiveUp need not wait for a reply: no command changes data.
func (c *conn) Drain()  { c.stop() }
func (c *conn) GiveUp() { c.stop() }
func (c *conn) Close()  { c.stop() }

func (c *conn) answerCommands() {
	source := &io.LimitedReader{R: c.socket}
	in := wire.Reader{Reader: stream.Reader{Src: source, Arm: c.arm, Memory: budget.Part{Account: c.account}}}
	for {
		source.N = maxRequest
		args, err := in.Next()
		if err != nil && source.N == 0 {
			err = wire.Error("ERR Protocol error: a command for a Sentinel may have 32 KiB at most")
		}
		if breach, ok := errors.AsType[wire.Error](err); ok {
			c.send(func(*wire.Reply) error { return breach })
		}
		if err != nil || !c.send(func(r *wire.Reply) error { return c.session.run(args, r) }) {
			return
		}
	}
}

// arm lets a client be idle for any time, but not within a command.
func (c *conn) arm(started bool) error {
	if started {
		return c.socket.SetReadDeadline(time.Now().Add(ioTimeout))
	}
	return c.socket.SetReadDeadline(time.Time{})
}

// send writes a reply or its error, and reports whether the connection stays open.
func (c *conn) send(build func(*wire.Reply) error) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	r := wire.Reply{Proto: c.session.proto}
	err := build(&r)
	c.isSubscriber.Store(c.session.subscribed.count() > 0)
	stays := !errors.Is(err, errHangUp)
	if err != nil && stays {
		r.Fail(err.Error())
	}
	if len(r.B) == 0 {
		return stays
	}
	if err = c.socket.SetWriteDeadline(time.Now().Add(ioTimeout)); err == nil {
		_, err = c.socket.Write(r.B)
	}
	return stays && err == nil
}

// offer queues an event. It does not block.
func (c *conn) offer(e event) {
	select {
	case c.events <- e:
	default:
		c.Close()
	}
}

func (c *conn) sendEvents() {
	reminders := maxReminders
	for {
		var due <-chan time.Time
		if reminders > 0 {
			due = time.After(reminderPause)
		}
		select {
		case <-c.ctx.Done():
			return
		case e := <-c.events:
			c.sendEvent(e)
			reminders = maxReminders
		case <-due:
			c.remind()
			reminders--
		}
	}
}

func (c *conn) sendEvent(e event) {
	open := c.send(func(r *wire.Reply) error {
		c.session.subscribed.deliver(e, r)
		return nil
	})
	if !open {
		c.Close()
	}
}
