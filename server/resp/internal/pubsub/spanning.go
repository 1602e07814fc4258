package pubsub

import (
	"context"
	"errors"
	"sync"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/messagelog"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/transport/caller"
)

// This file orders the feeds of several groups around a commit that spans them. Package messagelog has the rules.

// passPrepares delivers the messages that the participants of a commit have logged before it.
func (f *follower) passPrepares(ctx context.Context, prepared []op.GroupIndex) error {
	if len(prepared) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, catchUpTime)
	defer cancel()
	errs := make([]error, len(prepared))
	tasks.InParallel(prepared, func(i int, at op.GroupIndex) { errs[i] = f.catchUp(ctx, at.Group, at.Index) })
	return errors.Join(errs...)
}

// passDecision delivers the messages of a marker's commit. The home group has logged them before the marker. So if they are not between
// its cursor and its present, they have been delivered, or are older than the subscriptions.
func (f *follower) passDecision(ctx context.Context, home uint16, id uint64) error {
	if f.delivered.has(id) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, catchUpTime)
	defer cancel()
	cluster := f.broker.log.Cluster
	ask := op.Follow{OnSlot: home, Key: []byte(op.LoggedMessages), Prefix: true, Limit: 1}
	present := cluster.Do(ctx, ask, caller.Options{User: access.System, Level: op.Linearizable})
	if present.Err != nil {
		return present.Err
	}
	g := f.feeds()[cluster.Map().GroupAt(home, present.Index)]
	if g == nil {
		return errUnknownGroup
	}
	for last := present.Index; g != nil; g = g.parent {
		index, err := g.findCommit(ctx, id, last)
		if err != nil {
			return err
		}
		if index != 0 {
			return g.catchUp(ctx, index)
		}
		last = g.since
	}
	return nil
}

// findCommit returns the log index of a commit between the cursor and last, or 0. It delivers nothing.
func (g *groupFeed) findCommit(ctx context.Context, id, last uint64) (uint64, error) {
	for from := g.position(); from != (op.Cursor{}) && from.Index <= last; {
		page, err := g.read(ctx, op.Follow{From: from}, g.optionsAt(last))
		if err != nil {
			return 0, err
		}
		if page.Gap {
			g.skip(from, page.Next, "a group no longer has their messages")
			from = g.position()
			continue
		}
		for _, e := range page.Events {
			if messagelog.IDOf(e.Key) == id {
				return e.At.Index, nil
			}
		}
		from = page.Next
	}
	return 0, nil
}

// recentCommits is how many ids a commitSet keeps at least. A marker of an older commit costs a search.
const recentCommits = 4096

// commitSet has the ids of the last commits.
type commitSet struct {
	mu           sync.Mutex
	newer, older map[uint64]bool
}

func (s *commitSet) add(id uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.newer == nil || len(s.newer) >= recentCommits {
		s.older = s.newer
		s.newer = map[uint64]bool{}
	}
	s.newer[id] = true
}

func (s *commitSet) has(id uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.newer[id] || s.older[id]
}
