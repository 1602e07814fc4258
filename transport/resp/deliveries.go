package resp

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/internal/stream"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/caller"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// Elements that are popped for a client are lost if this node dies before the client has them. So the cluster keeps them in a delivery,
// see [op.Pop]. If the node does not remove it, the elements come back to their collection. It removes a delivery once the client's system has
// confirmed the answer, and
//
//   - the client pops again. Before that, a library registers the job that it has got. If it cannot, since its node has died, it forgets the
//     job. Or
//   - two seconds have passed. But if the client has closed the connection, and another node has died or returned since its previous pop, the
//     elements come back: Celery registers jobs at any node, and closes all connections if that fails.
//
// See docs/decisions/0072-deliveries.md.

const (
	// registerTime is how long a client can take before it has registered a job.
	registerTime = 2 * time.Second
	// soonestConfirmation is how long after an answer the node first looks for deliveries to remove. If there are none, it waits longer and
	// longer, up to latestConfirmation.
	soonestConfirmation, latestConfirmation = 10 * time.Millisecond, 80 * time.Millisecond
)

// deliveries are those of a node. The zero value has none.
type deliveries struct {
	source op.DeliverySource // of this process
	last   atomic.Uint64     // number

	mu         sync.Mutex
	open       map[*conn]bool // connections that may have some; nil: nobody looks after them
	confirming sync.WaitGroup
}

// undelivered is a delivery whose answer ends after so many bytes of the connection.
type undelivered struct {
	key      []byte
	end      int
	sent     time.Time
	followed bool // the client has popped again
	closed   bool // the answer has arrived, and then the connection was closed
}

// absentNodes is which other nodes were away when a connection was opened, or last had a delivery.
type absentNodes struct {
	away    []string
	changed time.Time
}

// lastChange returns when a node was last found to have died or returned. One that returns answers LOADING at first.
func (n *absentNodes) lastChange(away []string) time.Time {
	if !slices.Equal(away, n.away) {
		n.away, n.changed = away, time.Now()
	}
	return n.changed
}

// delivers reports whether all nodes of the cluster know deliveries.
func (s *Server) delivers() bool { return s.cfg.Cluster.Map().FeatureLevel >= op.Deliveries }

// pop takes elements out of a collection. If the answer does not reach the client, they come back.
func (c *conn) pop(ctx context.Context, o op.Element) op.Result {
	if !c.server.delivers() {
		return c.change(ctx, o, o)
	}
	pop := op.Pop{Element: o, Delivery: c.server.deliveries.source.Name(c.server.deliveries.last.Add(1))}
	res := c.change(ctx, o, pop)
	if a, err := res.ElementsHere(); err == nil && (a.Found || len(a.List) > 0) {
		c.popped = append(c.popped, op.DeliveryKey(o.Key, pop.Delivery))
	}
	return res
}

// popsAlone reports whether a command such as LPOP has come without others. Then the connection has nothing to do but to wait for the answer.
// Pops in a pipeline leave no deliveries: their answers wait for others.
func (c *conn) popsAlone(q command.Request) bool {
	return op.Delivers(q.Name) && len(c.in.Unread()) == 0 && len(c.underWay.open)+len(c.batch.items) == 0 && c.server.delivers()
}

func servePop(c *conn, q command.Request, r *wire.Reply) error {
	o, render, err := q.Op(q)
	if err != nil {
		return err
	}
	c.out.follow()
	ctx, cancel := c.limitedFor(q.Elements(o) > longElements)
	defer cancel()
	render(r, c.pop(ctx, o.(op.Element)))
	return nil
}

// deliver notes that the answer with the elements that were popped is on its way. If the answer is an error, they come back.
func (c *conn) deliver(failed bool) {
	if len(c.popped) > 0 && !failed {
		c.out.deliver(c.popped)
		c.server.deliveries.add(c)
	}
	c.popped = nil
}

func (a *answers) deliver(keys [][]byte) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.sealed { // the reply may have been dropped, so the elements come back
		return
	}
	for _, key := range keys {
		a.undelivered = append(a.undelivered, undelivered{key: key, end: a.box.Written() + a.box.Size(), sent: time.Now()})
	}
}

// follow notes that the client pops again.
func (a *answers) follow() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for i := range a.undelivered {
		a.undelivered[i].followed = true
	}
}

// close notes which answers have arrived. It must be called before the connection is closed, since nothing is known after that. The others come
// back.
func (a *answers) close(socket *stream.Socket) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.undelivered) == 0 {
		return
	}
	arrived := a.arrived(socket)
	a.undelivered = slices.DeleteFunc(a.undelivered, func(u undelivered) bool { return !u.closed && u.end > arrived })
	for i := range a.undelivered {
		a.undelivered[i].closed = true
	}
}

// arrived returns how many bytes the client's system has confirmed, at least.
func (a *answers) arrived(socket *stream.Socket) int {
	written := a.box.Written()
	inTransit, open := stream.InTransit(socket.Conn)
	if !open {
		return -1
	}
	return written - inTransit
}

// delivered returns the keys of the deliveries that are to be removed, and whether there are others. changed is from lastChange.
func (a *answers) delivered(socket *stream.Socket, changed time.Time) (keys [][]byte, more bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	arrived := a.arrived(socket)
	a.undelivered = slices.DeleteFunc(a.undelivered, func(u undelivered) bool {
		switch {
		case !u.closed && u.end > arrived:
			return arrived < 0
		case !u.followed && time.Since(u.sent) < registerTime:
			return false
		case u.followed || !u.closed || changed.Add(registerTime).Before(u.sent):
			keys = append(keys, u.key)
		}
		return true
	})
	return keys, len(a.undelivered) > 0
}

func (d *deliveries) add(c *conn) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.open == nil {
		d.open = map[*conn]bool{}
		d.confirming.Go(c.server.confirmDeliveries)
	}
	d.open[c] = true
}

// pending reports whether a client has got an element lately.
func (d *deliveries) pending() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.open != nil
}

// confirmDeliveries removes deliveries until there are none.
func (s *Server) confirmDeliveries() {
	for pause := soonestConfirmation; ; {
		select {
		case <-time.After(pause):
		case <-s.ctx.Done(): // a process that is killed could not do more, either
			return
		}
		delivered, more := s.deliveries.delivered(s.away())
		if pause = min(2*pause, latestConfirmation); len(delivered) > 0 {
			pause = soonestConfirmation
			s.removeDeliveries(delivered)
		}
		if !more && s.deliveries.end() {
			return
		}
	}
}

// delivered returns the keys of the deliveries that are to be removed, and whether there are others.
func (d *deliveries) delivered(away []string) (keys [][]byte, more bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for c := range d.open {
		of, others := c.out.delivered(c.conn, c.absentNodes.lastChange(away))
		if keys = append(keys, of...); !others {
			delete(d.open, c)
		}
	}
	return keys, len(d.open) > 0
}

// end reports whether there are no more deliveries. Then the next one starts another goroutine.
func (d *deliveries) end() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.open) > 0 {
		return false
	}
	d.open = nil
	return true
}

// away returns the nodes that this one does not reach.
func (s *Server) away() []string {
	return slices.DeleteFunc(slices.Clone(s.cfg.Node.Others()), s.cfg.Node.Reachable)
}

// removeDeliveries does not try again if a group cannot be reached in time. Then the elements come back, and are done twice.
func (s *Server) removeDeliveries(keys [][]byte) {
	ctx, cancel := context.WithTimeout(s.ctx, s.cfg.CommandTimeout)
	defer cancel()
	pairs := make([]op.Pair, len(keys))
	for i, key := range keys {
		pairs[i].Key = key
	}
	s.cfg.Cluster.DoMany(ctx, caller.Many{
		Pairs: pairs, Options: caller.Options{User: access.System},
		Op:   func(batch []op.Pair) op.Op { return op.MDelete{Keys: caller.Keys(batch)} },
		Done: func([]int, *op.Result) bool { return true },
	})
}
