// Package waiting has the wait queues of a node's blocked clients.
//
// Clients of one kind at one key form a queue. Only its first client tries to take something, after each change of the key. When it
// leaves, the next one tries. So one element wakes one client, in the order of their arrival. Readers of streams take nothing from each
// other, so they all try. A push at this node does not wake the clients, but serves them in its own commit, see handoff.go.
//
// Invariants:
//
//   - A queue with a sleeping client follows the changes of its key, by itself or in the feed of its group. So no change is missed.
//   - Messages between nodes only make pushers wait for blocked clients. If they are lost, the clients are served later.
package waiting

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/server/resp/internal/peers"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/transport/caller"
)

const (
	// maxQueues is how many queues a node has at most.
	maxQueues = 1 << 18
	// maxKeys is at how many keys a command can wait.
	maxKeys = 10_000
	// fewKeys is at how many keys a command may wait while more than half of these are taken. So a few clients that wait at many keys
	// keep nobody out.
	fewKeys = 16
)

// Kind says with whom a client shares a queue.
type Kind string

const (
	Poppers Kind = "poppers" // of lists and sorted sets
	Readers Kind = "readers" // of streams
)

// Consumers returns the kind of a consumer group's members.
func Consumers(group []byte) Kind { return "group " + Kind(group) }

// Node is what the queues need from their node.
type Node interface {
	// Expect calls wake whenever the node has heard of a command that may add something at key, until cancel is called. The command may
	// not be committed yet.
	Expect(key []byte, wake func()) (cancel func())
}

// Queues are the wait queues of a node.
type Queues struct {
	ctx     context.Context // ends the goroutines
	node    Node
	calls   remoteCalls
	cluster *caller.Caller
	work    sync.WaitGroup
	size    atomic.Int64 // queues; changed under mu
	others  remoteKeys

	mu     sync.Mutex
	byKey  map[string][]*queue
	news   announcements
	groups map[uint64]*groupFeed
}

// New returns empty queues.
func New(ctx context.Context, node Node, others *peers.Set, cluster *caller.Caller) *Queues {
	return &Queues{ctx: ctx, node: node, calls: newRemoteCalls(others), cluster: cluster, byKey: map[string][]*queue{}, groups: map[uint64]*groupFeed{}, news: announcements{wake: tasks.NewSignal()}}
}

// Wait returns when all goroutines have ended. The context must have ended, and all clients must have left.
func (a *Queues) Wait() { a.work.Wait() }

type queue struct {
	key     []byte
	kind    Kind
	waiters []*Waiter // in the order of their arrival

	followed bool       // it has its own goroutine
	feed     *groupFeed // that wakes it instead, or nil
	unexpect func()     // ends Node.Expect; may be nil
}

// first returns the clients that may try.
func (q *queue) first() []*Waiter {
	if q.kind == Readers || len(q.waiters) == 0 {
		return q.waiters
	}
	return q.waiters[:1]
}

// Waiter is a client that waits at some keys. Only Wake and Unblock may be called by other goroutines.
type Waiter struct {
	Woken     chan bool // has a token if there may be something: the next value of Arrives
	Unblocked chan bool // by CLIENT UNBLOCK: whether the reply is an error
	Again     bool      // it has found nothing before
	Arrives   bool      // it tries because something arrives, which may not be committed yet

	all    *Queues
	queues []*queue             // one for each of its keys
	seen   map[string]op.Cursor // the first changes of keys that it has not seen, if they are known

	// Under the lock of the queues. Each pusher learns whether the waiter has left. The early ones came before its present try.
	pushers []chan bool
	early   int
	handOff handOff
}

// Enter adds a client to the queues of its keys. It must leave them later.
func (a *Queues) Enter(kind Kind, keys [][]byte) (*Waiter, error) {
	if len(keys) > maxKeys {
		return nil, wire.ErrorOf(op.Invalid("keys", "are %d; a command can wait at %d", len(keys), maxKeys))
	}
	most := maxQueues
	if len(keys) > fewKeys {
		most /= 2
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if int(a.size.Load())+len(keys) > most {
		return nil, wire.Error(fmt.Sprintf("TRYAGAIN the clients of this node wait at too many keys: the limit is %d", most))
	}
	w := &Waiter{all: a, Woken: make(chan bool, 1), Unblocked: make(chan bool, 1)}
	for _, key := range keys {
		q := a.queueLocked(kind, key)
		repeated := len(q.waiters) > 0 && q.waiters[len(q.waiters)-1] == w
		if !repeated {
			q.waiters = append(q.waiters, w)
			w.queues = append(w.queues, q)
		}
	}
	return w, nil
}

func (a *Queues) queueLocked(kind Kind, key []byte) *queue {
	at := a.byKey[string(key)]
	if i := slices.IndexFunc(at, func(q *queue) bool { return q.kind == kind }); i >= 0 {
		return at[i]
	}
	q := &queue{key: slices.Clone(key), kind: kind}
	a.byKey[string(key)] = append(at, q)
	a.size.Add(1)
	return q
}

func (a *Queues) removeLocked(q *queue) {
	rest := slices.DeleteFunc(a.byKey[string(q.key)], func(other *queue) bool { return other == q })
	if a.byKey[string(q.key)] = rest; len(rest) == 0 {
		delete(a.byKey, string(q.key))
	}
	a.size.Add(-1)
	if q.feed != nil {
		delete(q.feed.queues, q)
	}
	if q.unexpect != nil {
		q.unexpect()
	}
}

// Leave removes the client from its queues. Those behind it try next: there may be more.
func (w *Waiter) Leave() {
	w.all.mu.Lock()
	defer w.all.mu.Unlock()
	w.answerPushers(len(w.pushers), true)
	for _, q := range w.queues {
		at := slices.Index(q.waiters, w)
		switch q.waiters = slices.Delete(q.waiters, at, at+1); {
		case len(q.waiters) == 0 && !q.followed:
			w.all.removeLocked(q)
		case len(q.waiters) > 0 && at == 0 && q.kind != Readers:
			q.waiters[0].Wake()
		}
	}
}

// Turns begins a try. It returns the keys at which the client may take something.
func (w *Waiter) Turns() (keys [][]byte) {
	w.all.mu.Lock()
	defer w.all.mu.Unlock()
	w.early = len(w.pushers)
	for _, q := range w.queues {
		if q.waiters[0] == w || q.kind == Readers {
			keys = append(keys, q.key)
		}
	}
	return keys
}

// Saw notes that the client has found nothing at key, at an index of its group's log.
func (w *Waiter) Saw(key []byte, index uint64) {
	if w.seen == nil {
		w.seen = map[string]op.Cursor{}
	}
	w.seen[string(key)] = op.Cursor{Index: index + 1}
}

// Sleeps ends a try that has found nothing. Changes of its keys wake the client.
func (w *Waiter) Sleeps() {
	a := w.all
	a.mu.Lock()
	defer a.mu.Unlock()
	w.answerPushers(w.early, false)
	for _, q := range w.queues {
		a.announceLocked(q.key)
		if !q.followed && q.feed == nil {
			a.followLocked(q, w.seen[string(q.key)])
		}
	}
}

// Wake lets the client try again.
func (w *Waiter) Wake() { offer(w.Woken, false) }

// Unblock ends the wait, and reports whether nobody has done so before. w may be nil.
func (w *Waiter) Unblock(failing bool) bool { return w != nil && offer(w.Unblocked, failing) }

func offer(to chan bool, token bool) (taken bool) {
	select {
	case to <- token:
		return true
	default:
		return false
	}
}
