package cacheaside

import (
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/transport/caller"
)

// This file follows the change feed for a near cache. See docs/decisions/0045-feed.md.

// heardGroup is a group of whose changes this process hears.
type heardGroup struct {
	heard  *caller.Heard
	values *nearGroup
}

// nearGroup is what the values of a group share. When the process may have missed changes, another one takes its place. Then nobody uses the
// values any more that belong to it. They keep it alive, so it is small.
type nearGroup struct {
	feed  uint64   // a random number for each time that the group is heard
	until nearTime // until then, its values may be used
}

// nearTime is a time by two clocks, since the monotonic one stops while a machine sleeps, and the wall clock can be set back. Values are used as long as both
// are before it.
type nearTime struct{ monotonic, wall atomic.Int64 }

func (t *nearTime) set(monotonic, wall int64) {
	t.monotonic.Store(monotonic)
	t.wall.Store(wall)
}

func (t *nearTime) isAfter(monotonic, wall int64) bool {
	return monotonic < t.monotonic.Load() && wall < t.wall.Load()
}

// nearListener is how a Near hears of changes.
type nearListener struct{ *Near }

func (n nearListener) Hear(group, since uint64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.feeds[group] = rand.Uint64()
	n.groups[group] = &heardGroup{heard: caller.NewHeard(since), values: &nearGroup{feed: n.feeds[group]}}
}

func (n nearListener) Changed(group uint64, events []op.Event) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for i := range events {
		n.groups[group].heard.Note(&events[i])
		n.shardOf(string(events[i].Key)).change(string(events[i].Key), events[i].Version)
	}
}

func (n nearListener) Complete(group uint64, until time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	until = until.Add(n.MaxAge)
	n.groups[group].values.until.set(int64(until.Sub(n.begun)), until.UnixNano())
}

// Miss also concerns the groups to which keys of this one may have belonged.
func (n nearListener) Miss(group uint64) {
	n.missAll()
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.groups, group)
}

// missAll makes sure that no value is used that is there now.
func (n *Near) missAll() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, g := range n.groups {
		old := g.values
		g.values = &nearGroup{feed: old.feed}
		g.values.until.set(old.until.monotonic.Load(), old.until.wall.Load())
		old.until.set(0, 0)
	}
}

// Flushed leaves a flush to Miss.
func (nearListener) Flushed(uint64, []int) bool { return false }
