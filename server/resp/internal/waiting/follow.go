package waiting

import (
	"context"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/changefeed"
	"github.com/ringraft/ringraft/transport/caller"
)

// eventsAtOnce is how many changes an answer has at most. With many, it would take much memory. With one, the follower of a busy key would
// fall behind.
const eventsAtOnce = 16

// followLocked lets changes wake a queue. from is zero if nobody knows what its first client has seen.
func (a *Queues) followLocked(q *queue, from op.Cursor) {
	if q.kind == Poppers && q.unexpect == nil {
		q.unexpect = a.node.Expect(q.key, func() { a.wake(q, true) })
	}
	f := a.feedLocked(q.key)
	if f.keyFollowers == maxKeyFollowers {
		f.addLocked(q, from)
		return
	}
	f.keyFollowers++
	q.followed = true
	a.work.Go(func() {
		a.follow(q, from)
		a.mu.Lock()
		defer a.mu.Unlock()
		f.keyFollowers--
	})
}

// follow wakes a queue after changes of its key, until it is empty.
func (a *Queues) follow(q *queue, from op.Cursor) {
	_ = changefeed.Follow(a.ctx, changefeed.Config{ // it fails only when the node stops
		From:   from,
		Wanted: func() bool { return a.wanted(q) },
		Read: func(ctx context.Context, at changefeed.Attempt) (changefeed.Page, error) {
			return a.readChanges(ctx, q.key, at)
		},
		Handle: func(_ context.Context, at changefeed.Attempt, page changefeed.Page) error {
			gained := len(page.Events) > 0 && q.mayGain(&page.Events[len(page.Events)-1])
			if gained || at.Starts() {
				a.wake(q, false)
			}
			return nil
		},
		OnGap: changefeed.RestartAtGap,
		Pause: a.cluster.Pause,
	})
}

// readChanges waits for changes of a key. Without a cursor, it returns the one behind a fresh read.
func (a *Queues) readChanges(ctx context.Context, key []byte, at changefeed.Attempt) (changefeed.Page, error) {
	if at.Starts() {
		res := a.cluster.Do(ctx, op.Stat{Key: key}, caller.Options{User: access.System, Level: op.Fresh})
		if res.Err != nil {
			return changefeed.Page{}, res.Err
		}
		return changefeed.Page{Next: op.Cursor{Index: res.Index + 1}}, nil
	}
	o := op.Follow{OnSlot: a.cluster.Map().SlotOf(key), Key: key, From: at.From, Limit: eventsAtOnce, Wait: op.MaxWait}
	return changefeed.PageOf(a.cluster.Do(ctx, o, caller.Options{User: access.System}))
}

// mayGain reports whether a change of its key can end a wait in the queue.
func (q *queue) mayGain(e *op.Event) bool { return q.kind != Poppers || !e.Why.Removes() }

func (a *Queues) wake(q *queue, arrives bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	q.wakeLocked(arrives)
}

func (q *queue) wakeLocked(arrives bool) {
	for _, w := range q.first() {
		offer(w.Woken, arrives)
	}
}

// wanted reports whether anybody waits in q. If not, it removes the queue.
func (a *Queues) wanted(q *queue) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(q.waiters) == 0 {
		a.removeLocked(q)
	}
	return len(q.waiters) > 0
}
