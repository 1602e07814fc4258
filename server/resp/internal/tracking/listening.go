package tracking

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/transport/caller"
)

// This file decides which groups have a feed. The feed of a replica on this node costs no messages, so it always runs. Any other feed
// adds messages to each write of its group. It runs only while a client keeps a key of the group, or hears of it by BCAST.

const (
	// reviewPeriod is how often the feeds are compared with the cluster map and the clients.
	reviewPeriod = 100 * time.Millisecond
	// lingerTime is how long a feed outlasts its last key. A client usually reads an invalidated key again.
	lingerTime = time.Second
)

// listening is the feeds of a node, as long as it has clients with CLIENT TRACKING.
type listening struct {
	table  *Table
	ctx    context.Context
	stop   context.CancelFunc
	heeded atomic.Pointer[placement.Map] // the map of the last review

	// Under the table's lock.
	groups   map[uint64]uint16 // those with slots, as of the last review
	feeds    map[uint64]*feed
	reviewed time.Time // when the feeds were last adjusted. It saves each read a look at the clock
}

func (x *Table) listen() *listening {
	l := &listening{table: x, feeds: map[uint64]*feed{}}
	l.heeded.Store(x.cluster.Map())
	l.groups = x.cluster.GroupSlots()
	l.ctx, l.stop = context.WithCancel(x.ctx)
	x.followers.Go(func() {
		for tasks.Pause(l.ctx, reviewPeriod) {
			l.review()
		}
	})
	return l
}

func (l *listening) review() {
	x := l.table
	m := x.cluster.Map() // before the groups, which must be at least as new
	groups := x.cluster.GroupSlots()
	x.mu.Lock()
	if x.listening != l {
		x.mu.Unlock()
		return
	}
	told := invalidations{}
	sameGroups := maps.EqualFunc(groups, l.groups, func(_, _ uint16) bool { return true })
	if !sameGroups { // keys have left a group, which no longer reports their changes
		told = x.dropAllLocked()
	}
	l.groups = groups
	for t := range x.clients {
		changed := l.updateServedLocked(t)
		if changed {
			told[t] = nil
		}
	}
	l.adjustFeedsLocked(m)
	x.tell(told)
	l.heeded.Store(m)
}

// updateServedLocked asks [Options.Serves] about each group.
func (l *listening) updateServedLocked(t *Client) (changed bool) {
	if !t.Broadcast || t.Serves == nil {
		return false
	}
	for group := range l.groups {
		served := t.Serves(group)
		changed = changed || served != t.served[group]
		t.served[group] = served
	}
	return changed
}

// hearsAllOf reports whether the client has BCAST for a group.
func (t *Client) hearsAllOf(group uint64) bool {
	return t.Broadcast && (t.Serves == nil || t.served[group])
}

func (l *listening) adjustFeedsLocked(m *placement.Map) {
	x := l.table
	l.reviewed = time.Now()
	needed := map[uint64]bool{}
	for slot, keys := range &x.keysInSlot {
		if keys > 0 {
			needed[m.GroupOf(uint16(slot))] = true
		}
	}
	for group := range l.groups {
		if needed[group] || x.replicas.Applied(group) > 0 || x.broadcastsLocked(group) {
			l.needLocked(group, 0)
		}
	}
	for group, f := range l.feeds {
		if !needed[group] && time.Since(f.needed) > lingerTime {
			f.stop()
			delete(l.feeds, group)
		}
	}
}

func (x *Table) broadcastsLocked(group uint64) bool {
	for _, clients := range x.prefixes {
		for t := range clients {
			if t.hearsAllOf(group) {
				return true
			}
		}
	}
	return false
}

// needLocked returns the feed of a group. A new one begins at the log index since, or with 0 at the present.
func (l *listening) needLocked(group, since uint64) *feed {
	f := l.feeds[group]
	if f == nil {
		f = l.startFeedLocked(group, since)
		l.feeds[group] = f
	}
	f.needed = l.reviewed
	return f
}

func (l *listening) startFeedLocked(group, since uint64) *feed {
	x := l.table
	f := &feed{table: x, begun: make(chan struct{})}
	f.ctx, f.stop = context.WithCancel(l.ctx)
	placed, _ := x.cluster.Map().Group(group)
	if since > placed.Since {
		f.beginLocked(since)
	} else { // the index may be one of the group's parent
		since = 0
	}
	x.followers.Go(func() {
		x.cluster.ListenTo(f.ctx, caller.Patience{Deaf: maxDeaf, User: access.System}, f, group, since, l.heeded.Load)
	})
	return f
}

// coversLocked reports whether a client will hear of the next change of a key that it has read.
func (l *listening) coversLocked(t *Client, group uint64, read Read) bool {
	if read.Index == 0 || t.Broadcast && !t.hearsAllOf(group) {
		return false
	}
	return l.needLocked(group, read.Index).coversLocked(read)
}

// AwaitFeeds returns when the present feeds have begun, or ctx ends. The table must have a client.
func (x *Table) AwaitFeeds(ctx context.Context) {
	x.mu.Lock()
	feeds := slices.Collect(maps.Values(x.listening.feeds))
	x.mu.Unlock()
	for _, f := range feeds {
		select {
		case <-f.begun:
		case <-f.ctx.Done():
		case <-ctx.Done():
		}
	}
}
