// Package eventlease lets a node run commands without their keyspace events while nobody in the cluster subscribes to those.
//
//  1. A node with such commands asks all others whether they have a subscriber. If none has, it holds the lease for a second.
//  2. The first subscriber of a node revokes the leases that this node has granted, or waits until they have expired.
//  3. It then waits for the writes that have begun under them. Its events start behind these.
//
// Without an answer there is no lease. So a fault costs speed, and no events. See docs/decisions/0045-feed.md.
package eventlease

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/server/resp/internal/peers"
)

const (
	term = time.Second
	// grantedTerm is the term as the granting node counts it. Clocks differ in speed.
	grantedTerm = term + term/10
	// refusalPause is how long a node asks for no lease after a refusal or a revocation.
	refusalPause = 5 * time.Second
	// minDemand is how many uses make a request worth its calls.
	minDemand = 16
)

// Lease is a node's permission to leave out keyspace events. Any goroutine may use it. A nil Lease is never held.
type Lease struct {
	peers *peers.Set
	start time.Time // the times below count from here

	expires     atomic.Int64
	nextRequest atomic.Int64
	demand      atomic.Int64 // the uses since a request is due
	writes      atomic.Int64 // in flight without events

	mu          sync.Mutex
	listeners   int
	revocations int
	granted     grant
}

// New returns a lease that is not held yet.
func New(others *peers.Set) *Lease {
	return &Lease{peers: others, start: time.Now(), granted: grant{until: grantedTerm, inherited: true}}
}

func (l *Lease) now() time.Duration { return time.Since(l.start) }

// Use reports whether the lease is held. Frequent calls acquire and renew it in the background.
func (l *Lease) Use() (held bool) {
	if l == nil {
		return false
	}
	now := int64(l.now())
	if now >= l.nextRequest.Load() {
		demand := l.demand.Add(1)
		if demand == minDemand {
			l.peers.Go(l.request)
		}
	}
	return now < l.expires.Load()
}

// BeginWrite reports whether a write may leave out its events. If so, call EndWrite when it has its result.
func (l *Lease) BeginWrite() (held bool) {
	held = l.Use()
	if !held {
		return false
	}
	l.writes.Add(1)
	revoked := l.expires.Load() == 0 // perhaps before the write was counted
	if revoked {
		l.EndWrite()
	}
	return !revoked
}

// SplitWrite makes several writes of one that has begun. Each needs its EndWrite.
func (l *Lease) SplitWrite(parts int) { l.writes.Add(int64(parts - 1)) }

// EndWrite undoes a successful BeginWrite.
func (l *Lease) EndWrite() { l.writes.Add(-1) }

// request asks all nodes. One runs at a time.
func (l *Lease) request(ctx context.Context) {
	defer l.demand.Store(0)
	asked := l.now()
	l.mu.Lock()
	revocations := l.revocations
	granted := l.grantLocked()
	l.mu.Unlock()
	if granted {
		granted = l.askOthers(ctx)
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	if !granted || revocations != l.revocations {
		l.nextRequest.Store(int64(l.now() + refusalPause))
		return
	}
	l.expires.Store(int64(asked + term))
	l.nextRequest.Store(int64(asked + term/2))
}

func (l *Lease) askOthers(ctx context.Context) (granted bool) {
	others := l.peers.Others()
	if slices.ContainsFunc(others, l.peers.Slow) {
		return false
	}
	agreed := make([]bool, len(others))
	tasks.InParallel(others, func(i int, node string) {
		agreed[i], _ = l.ask(ctx, node, requestMessage) // no answer is a refusal
	})
	return !slices.Contains(agreed, false)
}

// surrender ends the lease, and any request for it. It reports whether all writes under it have ended.
func (l *Lease) surrender() (drained bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.revocations++
	l.expires.Store(0)
	l.nextRequest.Store(int64(l.now() + refusalPause))
	return l.writes.Load() == 0
}
