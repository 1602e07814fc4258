package waiting

import (
	"context"
	"slices"
)

// In Redis, a blocked client is served before the next command of whoever has pushed its element. So the pusher waits until the clients at
// its keys have tried.

// Any reports whether clients may be blocked at any key, on any node. It takes no lock.
func (a *Queues) Any() bool { return a.size.Load() > 0 || a.others.any.Load() }

// Blocked reports whether clients may be blocked at key, on any node.
func (a *Queues) Blocked(key []byte) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.ContainsFunc(a.byKey[string(key)], (*queue).occupied) || len(a.others.nodesAt(key)) > 0
}

func (q *queue) occupied() bool { return len(q.waiters) > 0 }

// Serve returns when the clients of all nodes that are blocked at the keys have tried, or when ctx ends.
func (a *Queues) Serve(ctx context.Context, keys [][]byte) {
	wait := a.serveElsewhere(keys)
	a.serveHere(ctx, keys)
	wait(ctx)
}

func (a *Queues) serveHere(ctx context.Context, keys [][]byte) {
	for _, key := range keys {
		a.mu.Lock()
		queues := slices.Clone(a.byKey[string(key)])
		a.mu.Unlock()
		for _, q := range queues {
			// Its present clients try in turn, until one finds nothing.
			for rest := a.tryFirst(ctx, q); rest > 0; {
				rest = min(rest-1, a.tryFirst(ctx, q))
			}
		}
	}
}

// tryFirst waits until the first clients of a queue have tried. If they have found something, it returns how many were behind them.
func (a *Queues) tryFirst(ctx context.Context, q *queue) (rest int) {
	a.mu.Lock()
	left := make(chan bool, len(q.first()))
	rest = len(q.waiters) - cap(left)
	for _, w := range q.first() {
		w.pushers = append(w.pushers, left)
		w.Wake()
	}
	a.mu.Unlock()
	for range cap(left) {
		select {
		case found := <-left:
			if !found {
				rest = 0
			}
		case <-ctx.Done():
			return 0
		}
	}
	return rest
}

// answerPushers tells the first n whether w has left.
func (w *Waiter) answerPushers(n int, left bool) {
	for _, pusher := range w.pushers[:n] {
		pusher <- left
	}
	w.pushers, w.early = w.pushers[n:], 0
}
