package waiting

import (
	"context"
	"time"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/changefeed"
	"github.com/ringraft/ringraft/transport/caller"
)

// A read that follows one key gets no messages about other keys, but it must search all changes of the group. So only the first queues
// of a group have their own read. The others share one that gets all changes.

const (
	// maxKeyFollowers is how many queues of a group have their own read.
	maxKeyFollowers = 32
	// feedWait is how long the shared read waits, in ms. A split is noticed after that.
	feedWait = 250
	// feedPause lets the changes of a busy group gather.
	feedPause = 2 * time.Millisecond
)

// groupFeed is the shared read of one group. The lock of the queues guards it.
type groupFeed struct {
	all          *Queues
	group        uint64
	keyFollowers int

	queues  map[*queue]struct{}
	running bool      // it has its goroutine
	next    op.Cursor // of the first change that has not woken its queues; zero if changes were missed
	epoch   uint64    // of the last map by which all queues belong to the group
}

func (a *Queues) feedLocked(key []byte) *groupFeed {
	m := a.cluster.Map()
	group := m.GroupOf(m.SlotOf(key))
	if a.groups[group] == nil {
		a.groups[group] = &groupFeed{all: a, group: group, queues: map[*queue]struct{}{}}
	}
	return a.groups[group]
}

// addLocked takes a queue whose first client has seen the changes in front of a cursor.
func (f *groupFeed) addLocked(q *queue, from op.Cursor) {
	q.feed = f
	f.queues[q] = struct{}{}
	if from.Compare(f.next) < 0 {
		q.wakeLocked(false)
	}
	if !f.running {
		f.running = true
		f.all.work.Go(f.run)
	}
}

func (f *groupFeed) run() {
	_ = changefeed.Follow(f.all.ctx, changefeed.Config{ // it fails only when the node stops
		Wanted: f.prepare,
		Read:   f.read,
		Handle: f.handle,
		OnGap:  changefeed.RestartAtGap,
		Pause: func(ctx context.Context, failures int) error {
			f.all.cluster.Sleep(ctx, feedPause)
			return f.all.cluster.Pause(ctx, failures)
		},
	})
}

// prepare comes before each read. Without queues, it ends the run.
func (f *groupFeed) prepare() (wanted bool) {
	f.all.mu.Lock()
	defer f.all.mu.Unlock()
	f.releaseMovedLocked()
	f.running = len(f.queues) > 0
	if !f.running {
		f.next = op.Cursor{}
	}
	return f.running
}

// releaseMovedLocked passes on the queues whose keys a split has moved.
func (f *groupFeed) releaseMovedLocked() {
	epoch := f.all.cluster.Map().Epoch
	if epoch == f.epoch {
		return
	}
	f.epoch = epoch
	for q := range f.queues {
		if f.all.feedLocked(q.key) != f {
			delete(f.queues, q)
			q.feed = nil
			f.all.followLocked(q, op.Cursor{})
		}
	}
}

func (f *groupFeed) read(ctx context.Context, at changefeed.Attempt) (changefeed.Page, error) {
	o := op.Follow{Prefix: true, From: at.From, Limit: op.MaxKeys, Wait: feedWait}
	return changefeed.PageOf(f.all.cluster.Follow(ctx, f.group, o, caller.Options{User: access.System}))
}

func (f *groupFeed) handle(ctx context.Context, at changefeed.Attempt, page changefeed.Page) error {
	if page.Gap { // the restart wakes all queues
		_ = f.all.cluster.Pause(ctx, at.Failures) // Follow looks at the context
	}
	f.advance(page)
	if !page.More {
		f.all.cluster.Sleep(ctx, feedPause)
	}
	return nil
}

// advance wakes the queues of the changed keys, or all of them after a gap.
func (f *groupFeed) advance(page changefeed.Page) {
	f.all.mu.Lock()
	defer f.all.mu.Unlock()
	if f.next == (op.Cursor{}) {
		for q := range f.queues {
			q.wakeLocked(false)
		}
	}
	f.next = page.Next
	for i := range page.Events {
		for _, q := range f.all.byKey[string(page.Events[i].Key)] {
			if q.feed == f && q.mayGain(&page.Events[i]) {
				q.wakeLocked(false)
			}
		}
	}
}
