package resp

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/caller"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// Clients that wait for elements. Those that wait at the same key of the same node form a queue. Only its first one tries to take
// something, after each change of the key. When it leaves, the next one tries. So one element wakes one client, and whoever came first
// is served first. One goroutine per key follows the changes, for all clients in the queue.
//
// Readers of streams take nothing away from each other, so they all try, see line.

const (
	// maxAwaitedKeys is at how many keys the clients of a node may wait together.
	maxAwaitedKeys = 8192
	// fewAwaitedKeys is at how many keys a command may wait while more than half of these are taken. So a few clients that wait at
	// many keys keep nobody out.
	fewAwaitedKeys = 16
	// awaitedCost is the memory of a key at which a client waits, in bytes.
	awaitedCost = 8 << 10
	// awaitedEvents is how many changes an answer has at most. With many, it would take much memory; with one, a busy key would
	// keep its follower behind.
	awaitedEvents = 16
)

func popCommands() []row {
	return []row{
		serving("lpop", servePop), serving("rpop", servePop), serving("zpopmin", servePop), serving("zpopmax", servePop),
		serving("blpop", awaitPop), serving("brpop", awaitPop), serving("blmpop", awaitPop),
		serving("bzpopmin", awaitPop), serving("bzpopmax", awaitPop), serving("bzmpop", awaitPop),
		serving("blmove", awaitMove), serving("brpoplpush", awaitMove),
	}
}

// line says with whom a client stands in a queue. Those with the same name do. The zero value is of those who take elements.
type line struct {
	name     string
	together bool // all try after each change, not only the first one
}

// queues are those of a node, by key and line. The zero value has none.
type queues struct {
	mu        sync.Mutex
	byKey     map[queueName]*queue
	followers sync.WaitGroup
	waiters   atomic.Int64
}

type queue struct {
	waiters  []*waiter // in the order in which they came
	followed bool      // a goroutine wakes the first one after changes
}

// waiter is a client that waits at some keys.
type waiter struct {
	line
	keys    [][]byte
	wake    chan bool            // has a token if there may be something: whether that is because something arrives
	told    chan bool            // of CLIENT UNBLOCK: whether the answer is an error
	again   bool                 // it has found nothing before
	arrives bool                 // it looks again because something arrives, which may not be committed yet
	seen    map[string]op.Cursor // the first changes of keys that it has not seen, if they are known

	// Under the lock of the queues. Each pusher learns whether the waiter has left. The first ones came before its present try.
	pushers []chan bool
	early   int
}

// saw notes that the client has found nothing at key, in the state that an answer shows.
func (w *waiter) saw(key []byte, res *op.Result) {
	if w.seen == nil {
		w.seen = map[string]op.Cursor{}
	}
	w.seen[string(key)] = op.Cursor{Index: res.Index + 1}
}

type queueName struct{ line, key string }

func (l line) at(key []byte) queueName { return queueName{l.name, string(key)} }

// enter adds w to the queues of its keys.
func (a *queues) enter(w *waiter) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(w.keys) > op.MaxTxnOps {
		return wire.ErrorOf(op.Invalid("keys", "are %d; a command can wait at %d", len(w.keys), op.MaxTxnOps))
	}
	most := maxAwaitedKeys
	if len(w.keys) > fewAwaitedKeys {
		most /= 2
	}
	if len(a.byKey)+len(w.keys) > most {
		return wire.Error("TRYAGAIN the clients of this node wait at too many keys")
	}
	a.waiters.Add(1)
	if a.byKey == nil {
		a.byKey = map[queueName]*queue{}
	}
	for _, key := range w.keys {
		q := a.byKey[w.at(key)]
		if q == nil {
			q = new(queue)
			a.byKey[w.at(key)] = q
		}
		if !slices.Contains(q.waiters[max(0, len(q.waiters)-1):], w) { // the same key may be there twice
			q.waiters = append(q.waiters, w)
		}
	}
	return nil
}

// leave removes w from its queues. Those behind it try next: there may be more.
func (a *queues) leave(w *waiter) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.waiters.Add(-1)
	w.answerPushers(len(w.pushers), true)
	for _, key := range w.keys {
		q := a.byKey[w.at(key)]
		if q == nil {
			continue
		}
		at := slices.Index(q.waiters, w)
		if at >= 0 {
			q.waiters = slices.Delete(q.waiters, at, at+1)
		}
		if at == 0 && !w.together {
			q.wakeFirst(false)
		}
		if len(q.waiters) == 0 && !q.followed {
			delete(a.byKey, w.at(key))
		}
	}
}

// look lets w try again. arrives reports whether an element is on its way.
func (w *waiter) look(arrives bool) {
	select {
	case w.wake <- arrives:
	default: // it has not looked yet since the last change
	}
}

func (q *queue) wakeFirst(arrives bool) {
	for _, w := range q.waiters {
		w.look(arrives)
		if !w.together {
			return
		}
	}
}

// turns returns the keys at which w is the first.
func (a *queues) turns(w *waiter) (keys [][]byte) {
	a.mu.Lock()
	defer a.mu.Unlock()
	w.early = len(w.pushers)
	for _, key := range w.keys {
		if a.byKey[w.at(key)].waiters[0] == w || w.together {
			keys = append(keys, key)
		}
	}
	return keys
}

// follow lets changes of the keys of w wake those who wait there.
func (s *Server) follow(w *waiter) {
	a := &s.queues
	a.mu.Lock()
	defer a.mu.Unlock()
	w.answerPushers(w.early, false)
	for _, key := range w.keys {
		if q := a.byKey[w.at(key)]; !q.followed {
			q.followed = true
			from := w.seen[string(key)]
			a.followers.Go(func() { s.followKey(slices.Clone(key), w.line, q, from) })
		}
	}
}

// followKey wakes the first of a queue after changes, until nobody is left. from is zero if nobody knows what the first one has seen.
func (s *Server) followKey(key []byte, l line, q *queue, from op.Cursor) {
	if l == (line{}) {
		defer s.cfg.Node.Expect(key, func() { s.queues.wakeIn(q, true) })()
	}
	for failed := 0; s.queues.wanted(l.at(key), q); {
		var next op.Cursor
		var changed bool
		var err *op.Error
		if from == next { // begin behind what a read shows now
			res := s.cfg.Cluster.Do(s.ctx, op.Stat{Key: key}, caller.Options{User: access.System, Level: op.Fresh})
			next, changed, err = op.Cursor{Index: res.Index + 1}, true, res.Err
		} else {
			res := s.cfg.Cluster.Do(s.ctx, op.Follow{OnSlot: op.SlotOf(key), Key: key, From: from, Limit: awaitedEvents, Wait: op.MaxWait}, caller.Options{User: access.System})
			if err = res.Err; err == nil && !res.Unmet { // else the changes since then are no longer known
				next, _ = op.DecodeCursor(res.Next) // the node has written it
				changed = l.mayGain(res.Detail)
			}
		}
		if err != nil {
			_ = s.cfg.Cluster.Pause(s.ctx, failed) // wanted looks at the context
			failed++
			continue
		}
		if from, failed = next, 0; changed {
			s.queues.wakeIn(q, false)
		}
	}
}

// mayGain reports whether there may be something for the clients of a line after some events. Those who take elements do not mind
// that the last one was taken.
func (l line) mayGain(detail []byte) bool {
	events, _ := op.DecodeEvents(detail) // the node has written them
	return len(events) > 0 && (l != line{} || !events[len(events)-1].Why.Removes())
}

func (a *queues) wakeIn(q *queue, arrives bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	q.wakeFirst(arrives)
}

// wanted reports whether anybody waits in q. If not, the queue ends, and its follower must.
func (a *queues) wanted(name queueName, q *queue) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(q.waiters) == 0 {
		delete(a.byKey, name)
	}
	return len(q.waiters) > 0
}

// waitIn calls try until it has found something at some of the keys, and answered. After the timeout, the answer is null.
func (c *conn) waitIn(l line, keys [][]byte, timeout time.Duration, r *wire.Reply, try func(w *waiter, keys [][]byte) (found bool, err error)) error {
	w := &waiter{line: l, keys: keys, wake: make(chan bool, 1), told: make(chan bool, 1)}
	if err := c.server.queues.enter(w); err != nil {
		return err
	}
	defer c.server.queues.leave(w)
	memory := c.newPart()
	defer memory.Set(0)
	memory.Set(len(keys) * awaitedCost)
	if timeout == 0 {
		timeout = command.ForEver
	}
	ends := time.Now().Add(timeout)
	for ; ; w.again = true {
		if w.again && c.conn.Ending() {
			c.Close()
			return errGone
		}
		if mine := c.server.queues.turns(w); len(mine) > 0 {
			switch found, err := try(w, mine); {
			case err != nil && wire.IsTemporary(err):
				r.B = r.B[:0] // the answer of an attempt that did not succeed
				time.AfterFunc(awayPause, func() { w.look(false) })
			case found || err != nil:
				return err
			}
		}
		c.server.follow(w)
		if over, err := c.sleep(w, ends); over || err != nil {
			if err == nil {
				r.NullArray()
			}
			return err
		}
	}
}

const (
	errGone = wire.Error("ERR the client has left")
	// errAway is for a try that no node could serve in time. The client does not learn of it: the worker of a job library would end.
	errAway = wire.Error("TRYAGAIN no node could serve this")
	// awayPause is how long after that the next try begins.
	awayPause = 100 * time.Millisecond
)

// sleep waits until w should look again. It returns true if the client waits no longer.
func (c *conn) sleep(w *waiter, ends time.Time) (over bool, err error) {
	began := time.Now()
	c.out.rest() // answers to earlier commands must not wait as well
	c.blocked.Store(w)
	ctx, cancel := c.within(ends.Sub(began))
	defer func() {
		cancel()
		c.blocked.Store(nil)
		c.out.work()
		c.waited += time.Since(began)
	}()
	select {
	case w.arrives = <-w.wake:
		return false, nil
	case failing := <-w.told:
		if failing {
			return true, wire.Error("UNBLOCKED client unblocked via CLIENT UNBLOCK")
		}
		return true, nil
	case <-c.server.patience.Done():
		return true, wire.ErrorOf(op.Unavailable("this node is stopping; ask another one"))
	case <-ctx.Done():
		return true, nil
	}
}

// unblock ends the wait of a client, and reports whether it has waited.
func (c *conn) unblock(failing bool) bool {
	w := c.blocked.Load()
	if w == nil {
		return false
	}
	select {
	case w.told <- failing:
		return true
	default: // somebody else has told it
		return false
	}
}

// awaitPop pops by an operation on one key, so that many clients do not get in each other's way. A client asks for the length first, since
// this node can often tell it. But if an element arrives, it pops at once: the pop comes behind the element in the log, so it need not wait
// until the element is committed.
func awaitPop(c *conn, q command.Request, r *wire.Reply) error {
	x, err := command.ParsePop(q)
	if err != nil {
		return err
	}
	c.out.follow()
	size := []byte("llen")
	if x.Verb[0] == 'z' {
		size = []byte("zcard")
	}
	return c.waitIn(line{}, x.Keys, x.Timeout, r, func(w *waiter, keys [][]byte) (bool, error) {
		ctx, cancel := c.limited()
		defer cancel()
		away := false
		found, err := x.From(keys, func(o op.Element) (res op.Result) {
			defer func() {
				away = res.Err.Is(op.ErrUnavailable) || res.Err.Is(op.ErrUnknownOutcome) && c.server.delivers() // else an element may be lost
			}()
			if !w.arrives {
				res = c.ask(ctx, op.Elements{Key: o.Key, Name: size}, c.session.At(op.Fresh))
				if res.Err != nil || res.Number == 0 {
					w.saw(o.Key, &res)
					return res
				}
			}
			return c.pop(ctx, o)
		}, w.again, r)
		if away {
			return false, errAway
		}
		return found, err
	})
}

func awaitMove(c *conn, q command.Request, r *wire.Reply) error {
	x, err := command.ParseMove(q)
	if err != nil {
		return err
	}
	return c.waitIn(line{}, q.Args[:1], x.Timeout, r, func(w *waiter, _ [][]byte) (found bool, err error) {
		err = c.transact([]command.Request{q}, r, func(t *command.Tx) (err error) {
			if w.again { // it does not mind if there is something else now
				if _, wrong := t.Typed(x.From, "list"); wrong != nil {
					found = false
					return nil
				}
			}
			found, err = x.In(t, r)
			return err
		})
		return found, err
	})
}
