package peer

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/sys/gather"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// RemoteError is the error that another node answered with.
type RemoteError struct {
	Node string
	Text string
}

func (e *RemoteError) Error() string { return fmt.Sprintf("node %q: %s", e.Node, e.Text) }

// outbound is a connection that this node has opened, after the handshake. Requests go out on it.
// Their answers come back in any order.
type outbound struct {
	link   *link
	stream *stream
	out    *outbox
	beats  heartbeats

	measuring chan struct{} // a token while a ping for the gauge is under way

	mu      sync.Mutex
	lastID  uint64 // of requests; 0 stays free for pings that nobody waits for
	waiting map[uint64]chan<- answer
	err     error // why it ended
}

// answer is the outcome of a request. The receiver owns the payload.
type answer struct {
	payload []byte
	err     error
}

func newOutbound(l *link, s *stream) *outbound {
	request, _ := l.net.cfg.limits(s.member)
	return &outbound{
		link: l, stream: s,
		out:     newOutbox(l.net.cfg.maxPending, request),
		beats:   heartbeats{kick: tasks.NewSignal()},
		waiting: make(map[uint64]chan<- answer),

		measuring: make(chan struct{}, 1),
	}
}

// run serves the connection until it ends, and returns the reason. By then all requests in flight
// have failed, and the goroutines have ended.
func (c *outbound) run() error {
	ctx, stop := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() {
		if err := c.out.run(c.stream); err != nil {
			c.end(fmt.Errorf("writing to node %q: %w", c.link.node, err))
		}
	})
	wg.Go(func() { c.ping(ctx) })
	wg.Go(func() { c.sendBeats(ctx) })
	c.end(c.read())
	stop()
	wg.Wait()
	return c.err
}

// end fails all requests in flight. The first reason counts.
func (c *outbound) end(err error) {
	c.mu.Lock()
	if c.err == nil {
		c.err = err
	}
	err = c.err
	waiting := c.waiting
	c.waiting = nil
	c.mu.Unlock()
	for _, ch := range waiting {
		ch <- answer{err: err}
	}
	c.out.close(err)
	c.link.net.drop(c.stream)
}

// ping measures the link, and keeps the connection alive: each end closes a connection on which nothing arrives.
func (c *outbound) ping(ctx context.Context) {
	c.link.gauge.Reconnect()
	for tasks.Pause(ctx, min(c.link.net.cfg.untilRound(pingInterval), pingInterval*3/2)) {
		if c.stream.member {
			c.measure(ctx)
			continue
		}
		c.out.post(kindPing, 0, nil)
		c.leaveStranger()
	}
}

// leaveStranger ends a connection to a stranger with the member's name, once the member is known to be elsewhere.
func (c *outbound) leaveStranger() {
	address, known := c.link.net.addressOf(c.link.node)
	switch {
	case known && address != c.stream.dialled:
		c.end(errMoved)
	case c.link.presence.isHeard():
		c.link.origin.alternate(true)
		c.end(errMoved)
	}
}

// read hands answers to their callers, until the connection ends.
func (c *outbound) read() error {
	_, limit := c.link.net.cfg.limits(c.stream.member)
	frames := frameReader{r: c.stream.reader, limit: limit}
	for {
		f, err := frames.next()
		if err != nil {
			return fmt.Errorf("connection to node %q lost: %w", c.link.node, err)
		}
		if f.kind == kindBeatReplies {
			err = c.takeBeats(f)
		} else {
			err = c.deliver(f)
		}
		if err != nil {
			return err
		}
	}
}

// deliver hands an answer to its caller, if the caller still waits.
func (c *outbound) deliver(f frame) error {
	var a answer
	switch f.kind {
	case kindReply:
		a.payload = f.payload
	case kindRefused:
		a.err = fmt.Errorf("%w: %w", errUnreachable, &RemoteError{Node: c.link.node, Text: string(f.payload)})
	case kindFailed:
		a.err = &RemoteError{Node: c.link.node, Text: string(f.payload)}
	default:
		return fmt.Errorf("connection to node %q: frame of kind %d is no answer", c.link.node, f.kind)
	}
	if ch := c.take(f.id); ch != nil {
		ch <- a
	}
	return nil
}

// exchange queues a request with put, and waits for its answer until ctx ends. The error is errUnreachable if the request was certainly
// not handled.
func (c *outbound) exchange(ctx context.Context, put func(id uint64) error) ([]byte, error) {
	id, answers, err := c.register()
	if err == nil {
		err = put(id)
	}
	if err != nil {
		c.take(id)
		return nil, c.link.unreachable(err)
	}
	select {
	case a := <-answers:
		return a.payload, a.err
	case <-ctx.Done():
		c.take(id)
		return nil, fmt.Errorf("no answer from node %q: %w", c.link.node, context.Cause(ctx))
	}
}

func (c *outbound) register() (uint64, <-chan answer, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err != nil {
		return 0, nil, c.err
	}
	answers := make(chan answer, 1) // the reader never waits for us
	c.lastID++
	c.waiting[c.lastID] = answers
	return c.lastID, answers, nil
}

// take removes a request, and returns the channel for its answer, or nil if it was already removed.
func (c *outbound) take(id uint64) chan<- answer {
	c.mu.Lock()
	defer c.mu.Unlock()
	ch := c.waiting[id]
	delete(c.waiting, id)
	return ch
}

// raftExchange is exchange for a Raft message. Only members may send one.
func (c *outbound) raftExchange(ctx context.Context, k kind, target string, request, response any) error {
	if !c.stream.member {
		return c.link.unreachable(errNotMember)
	}
	b, err := c.exchange(ctx, func(id uint64) error { return c.putRaft(ctx, k, id, target, request) })
	if err != nil {
		return err
	}
	return decodeResponse(b, response)
}

// putRaft does not copy the data of long entries. A heartbeat leaves with the next frame of heartbeats, or alone if that is full.
func (c *outbound) putRaft(ctx context.Context, k kind, id uint64, target string, request any) error {
	m, appends := request.(*raft.AppendEntriesRequest)
	if appends && isHeartbeat(m) {
		queued := c.beats.add(id, target, m, c.link.net.cfg.maxFrame/answerGrowth)
		if queued {
			return nil
		}
	}
	if appends && slices.ContainsFunc(m.Entries, hasLongData) {
		return c.out.putLong(ctx, gatherFrame(k, id, target, func(b *gather.Buffer) { gatherEntries(b, m) }))
	}
	return c.out.put(ctx, k, id, target, func(b []byte) []byte { return appendRequest(b, request) })
}
