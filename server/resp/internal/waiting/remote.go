package waiting

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/server/resp/internal/peers"
)

// Nodes announce the keys at which their clients sleep: a new key at once, and all keys once in each period. A busy worker blocks again
// and again, so nobody announces that a client has left.

const (
	// Mark is the first byte of this package's messages.
	Mark = 'w'
	// period is the time between two announcements of all keys.
	period = time.Second
	// serveTimeout is how long a node serves its clients before it answers the pusher's node.
	serveTimeout = 200 * time.Millisecond
	// These many calls may be in flight to one node.
	maxAnnouncements = 8
	maxPushes        = 256
)

// message announces keys, or asks a node to serve its clients.
type message struct {
	Awaited []uint64 `codec:"awaited,omitempty"` // hashes of keys
	All     bool     `codec:"all,omitempty"`     // no other key is awaited
	Pushed  [][]byte `codec:"pushed,omitempty"`
}

// announcements are the hashes of the keys that this node has announced in this period. The lock of the queues guards them.
type announcements struct {
	known  map[uint64]bool // nil: no goroutine announces
	unsent []uint64
	wake   tasks.Signal
}

func (a *Queues) announceLocked(key []byte) {
	n, hash := &a.news, xxhash.Sum64(key)
	if n.known == nil {
		n.known = map[uint64]bool{}
		a.work.Go(a.announce)
	}
	if !n.known[hash] {
		n.known[hash], n.unsent = true, append(n.unsent, hash)
		n.wake.Send()
	}
}

// announce runs until no client waits at the end of a period.
func (a *Queues) announce() {
	periods := time.NewTicker(period)
	defer periods.Stop()
	for {
		var m message
		select {
		case <-a.news.wake:
		case <-periods.C:
			m.All = true
		case <-a.ctx.Done():
			return
		}
		m.Awaited = a.takeNews(m.All)
		a.calls.announcements.Broadcast(a.ctx, m.encode())
		ended := a.endAnnouncing()
		if ended {
			return
		}
	}
}

func (a *Queues) takeNews(all bool) (hashes []uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if hashes, a.news.unsent = a.news.unsent, nil; !all {
		return hashes
	}
	clear(a.news.known)
	for key, queues := range a.byKey {
		if slices.ContainsFunc(queues, (*queue).occupied) {
			a.news.known[xxhash.Sum64String(key)] = true
		}
	}
	return slices.Collect(maps.Keys(a.news.known))
}

func (a *Queues) endAnnouncing() (ended bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if ended = len(a.news.known) == 0; ended {
		a.news.known = nil
	}
	return ended
}

func (m message) encode() []byte { return append([]byte{Mark}, op.EncodeDetail(m)...) }

// remoteCalls are the messages in flight to other nodes.
type remoteCalls struct{ announcements, pushes *peers.Calls }

func newRemoteCalls(others *peers.Set) remoteCalls {
	return remoteCalls{announcements: peers.NewCalls(others, maxAnnouncements), pushes: peers.NewCalls(others, maxPushes)}
}

// serveElsewhere asks the other nodes to serve their clients at the keys. wait returns when they have, except for slow nodes.
func (a *Queues) serveElsewhere(keys [][]byte) (wait func(context.Context)) {
	byNode := map[string][][]byte{}
	for _, key := range keys {
		for _, node := range a.others.nodesAt(key) {
			byNode[node] = append(byNode[node], key)
		}
	}
	var calls []*peers.Call
	for node, keys := range byNode {
		calls = append(calls, a.calls.pushes.Start(node, message{Pushed: keys}.encode()))
	}
	return func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, peers.MaxWait)
		defer cancel()
		for _, call := range calls {
			call.Answer(ctx)
		}
	}
}

// Handle serves a message of another node, without its Mark.
func (a *Queues) Handle(from string, encoded []byte) error {
	var m message
	if err := op.DecodeDetail(encoded, &m); err != nil {
		return err
	}
	if len(m.Pushed) == 0 {
		a.others.learn(from, m)
		return nil
	}
	ctx, cancel := context.WithTimeout(a.ctx, serveTimeout)
	defer cancel()
	a.serveHere(ctx, m.Pushed)
	return nil
}

// remoteKeys are the keys that other nodes have announced.
type remoteKeys struct {
	any atomic.Bool // byNode is not empty

	mu     sync.Mutex
	byNode map[string]announced
}

type announced struct {
	hashes map[uint64]bool
	ends   time.Time // unless the node announces again: it may have restarted
}

func (r *remoteKeys) learn(node string, m message) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.byNode == nil {
		r.byNode = map[string]announced{}
	}
	hashes := r.byNode[node].hashes
	if hashes == nil || m.All {
		hashes = map[uint64]bool{}
	}
	for _, hash := range m.Awaited {
		hashes[hash] = true
	}
	r.byNode[node] = announced{hashes, time.Now().Add(3 * period)}
	r.any.Store(true)
}

func (r *remoteKeys) nodesAt(key []byte) (nodes []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for node, at := range r.byNode {
		if time.Until(at.ends) < 0 {
			delete(r.byNode, node)
		} else if at.hashes[xxhash.Sum64(key)] {
			nodes = append(nodes, node)
		}
	}
	r.any.Store(len(r.byNode) > 0)
	return nodes
}
