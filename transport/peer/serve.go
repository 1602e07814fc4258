package peer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// acceptPause is how long accepting rests after an error, such as too many open files.
const acceptPause = 100 * time.Millisecond

func (n *Network) accept() {
	for {
		conn, err := n.cfg.Listener.Accept()
		switch {
		case n.ctx.Err() != nil:
			if err == nil {
				_ = conn.Close()
			}
			return
		case errors.Is(err, net.ErrClosed):
			n.log.Error("the listener for other nodes was closed unexpectedly; restart this node", "err", err)
			return
		case err != nil:
			n.noise.log(n.log, slog.LevelError, "peer connections are not accepted; let the process open more files", "err", err)
			tasks.Pause(n.ctx, acceptPause)
			continue
		}
		if oldest := n.strangers.add(conn); oldest != nil {
			n.noise.log(n.log, slog.LevelWarn, "too many connections from outside the cluster: the oldest one is closed", "remote", oldest.RemoteAddr())
			_ = oldest.Close() // its owner sees the end
		}
		n.wg.Go(func() {
			defer n.strangers.remove(conn)
			n.serve(conn)
		})
	}
}

// serve owns an accepted connection, from the handshake to its end.
func (n *Network) serve(conn net.Conn) {
	s := newStream(n.serverEnd(conn), n.cfg.silenceTimeout)
	s.traffic = &n.traffic
	if n.track(s) != nil {
		return // the Network is closed, and with it the connection
	}
	defer n.drop(s)
	from, p, err := n.receive(s)
	if err != nil {
		n.logRefusal(conn, err)
		return
	}
	if p == forFarewell {
		if n.strangers.remove(conn); from.Member {
			_ = n.awaitFarewell(s, from) // however it ends
		}
		return
	}
	if from.Member {
		n.strangers.remove(conn)
		select {
		case n.accepted <- struct{}{}:
			defer func() { <-n.accepted }()
		default:
			n.noise.log(n.log, slog.LevelWarn, "peer connection refused", "peer", from.Node, "remote", conn.RemoteAddr(), "err", errTooManyConns)
			return
		}
	}
	if p == forSnapshot {
		err = n.takeSnapshot(s, from)
	} else {
		err = newInbound(n, s, from).run()
	}
	if n.ctx.Err() == nil && !errors.Is(err, io.EOF) {
		n.log.Debug("connection from peer ended", "peer", from.Node, "err", err)
	}
}

// hear notes that a node has opened a connection, until the returned function is called. It also
// dials a member back, so that its end is noticed.
func (n *Network) hear(from From, remote net.Addr) (ended func()) {
	if !from.Member || from.Node == n.identity().Node {
		return func() {}
	}
	l, err := n.link(from.Node)
	if err != nil {
		return func() {} // the Network is closed
	}
	l.origin.note(remote)
	l.presence.opened()
	l.called.Send()
	return l.presence.ended
}

func (n *Network) logRefusal(conn net.Conn, err error) {
	var refused *refusedError
	switch {
	case n.ctx.Err() != nil || errors.Is(err, io.EOF) || errors.Is(err, net.ErrClosed):
	case errors.As(err, &refused) && refused.alarm:
		n.alarms.log(n.log, slog.LevelError, "a node of this cluster's name is not the member that we know; read its log",
			"peer", refused.remote.Node, "incarnation", refused.remote.Incarnation, "remote", conn.RemoteAddr(), "err", refused.reason)
	default:
		n.noise.log(n.log, slog.LevelWarn, "peer handshake failed; find out what connects to the port between nodes", "remote", conn.RemoteAddr(), "err", err)
	}
}

// inbound is a connection that another node has opened. Requests come in, answers go out.
type inbound struct {
	net    *Network
	stream *stream
	out    *outbox
	from   From
	ctx    context.Context // ends with the connection
	stop   context.CancelCauseFunc
	wg     sync.WaitGroup // the writer, the calls being handled, heartbeats being answered

	beating chan struct{} // a token per frame of heartbeats that are unanswered
}

func newInbound(n *Network, s *stream, from From) *inbound {
	_, answer := n.cfg.limits(from.Member)
	c := &inbound{
		net: n, stream: s, from: from, out: newOutbox(min(n.cfg.maxPending, answer), answer),
		beating: make(chan struct{}, maxBeatFrames),
	}
	c.ctx, c.stop = context.WithCancelCause(n.ctx)
	return c
}

// run serves requests until the connection ends. It returns the reason once its goroutines have
// ended.
func (c *inbound) run() error {
	c.wg.Go(func() {
		if err := c.out.run(c.stream); err != nil {
			c.end(err)
		}
	})
	ended := c.net.hear(c.from, c.stream.RemoteAddr())
	err := c.read()
	ended()
	c.end(err)
	c.wg.Wait()
	return err
}

// end closes the connection, and cancels the calls that run for it.
func (c *inbound) end(err error) {
	c.stop(err)
	c.out.close(err)
	c.net.drop(c.stream)
}

func (c *inbound) read() error {
	limit, _ := c.net.cfg.limits(c.from.Member)
	frames := frameReader{r: c.stream.reader, limit: limit, room: c.net.room}
	defer frames.close()
	for {
		f, err := frames.next()
		if err != nil {
			return err
		}
		if err := c.take(f); err != nil {
			return err
		}
	}
}

// take passes a frame on, or tells its sender why not. It never waits for Raft or for calls of
// members, because all groups share the connection. An error ends the connection.
func (c *inbound) take(f frame) error {
	var refusal error
	switch {
	case f.refused:
		refusal = errNoRoom
	case f.kind == kindPing:
		c.net.room.free(f.held)
		return c.out.post(kindReply, f.id, c.stream.counters().AppendTo)
	case f.kind == kindBeats:
		return c.beats(f)
	case f.kind == kindCall:
		refusal = c.call(f)
	case f.kind == kindAppend, f.kind == kindVote, f.kind == kindPreVote, f.kind == kindTimeoutNow:
		refusal = c.deliver(f)
	default:
		c.net.room.free(f.held)
		return fmt.Errorf("frame of kind %d is no request", f.kind)
	}
	if refusal != nil {
		c.net.room.free(f.held)
		return c.out.post(kindRefused, f.id, appendText(refusal.Error()))
	}
	return nil
}

// deliver hands a Raft message to its replica. The error says why it did not.
func (c *inbound) deliver(f frame) error {
	r, request, err := c.net.unpack(c.from, f.kind, f.target, f.payload)
	if err != nil {
		return err
	}
	return r.offer(delivery{conn: c, id: f.id, held: f.held}, request)
}

// unpack returns a Raft message and the replica that it is for.
func (n *Network) unpack(from From, k kind, target, payload []byte) (*replica, any, error) {
	if !from.Member {
		return nil, nil, errNotMember
	}
	request, err := decodeRequest(k, payload)
	if err != nil {
		return nil, nil, err
	}
	r := n.replica(target)
	if r == nil {
		return nil, nil, fmt.Errorf("no replica %q here", target)
	}
	err = r.check(from.Node, request)
	if err != nil {
		return nil, nil, err
	}
	r.arrival.Load().noteRequest(from.Node, request)
	return r, request, nil
}

// failed answers a request with an error.
func (c *inbound) failed(id uint64, err error) {
	c.out.post(kindFailed, id, appendText(err.Error()))
}
