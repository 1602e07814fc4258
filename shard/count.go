package shard

import (
	"context"
	"time"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/raftfsm"
)

// CountKeys counts the keys in this node's replica of a group, without a call. The counts show the log up to the index bound. If fresh is
// true, they also show all acknowledged writes, which needs a lease. ok is false if that is not possible before ctx ends.
func (r *Replicas) CountKeys(ctx context.Context, group uint64, fresh bool, bound uint64) (counts op.DatabaseCounts, ok bool) {
	return r.reader.countKeys(ctx, group, fresh, bound)
}

// countKeys implements shard.Replicas.CountKeys.
func (rd *reader) countKeys(ctx context.Context, group uint64, fresh bool, bound uint64) (counts op.DatabaseCounts, ok bool) {
	r := rd.replicas.Reads(group)
	if r == nil || !r.group.replica.CaughtUp() {
		return counts, false
	}
	if fresh {
		index, leased := r.freshness.fresh(time.Now(), bound)
		if !leased {
			return counts, false
		}
		bound = index
		if !r.group.replica.Leads() { // a leader applies a write before it acknowledges it
			bound = max(bound, r.freshness.received.Load())
		}
	}
	if err := r.group.fsm.Wait(ctx, bound); err != nil {
		return counts, false
	}
	if err := r.group.awaitFinished(ctx); err != nil {
		return counts, false
	}
	return r.group.stats().Databases, true
}

// stats leaves out the keys that the cluster map has given to a child, also before the group's log says so.
func (g *group) stats() raftfsm.Stats {
	end, known := endOfSplit(g.fsm.Lineage(), g.current(), g.id)
	stats := g.fsm.Stats()
	if known && end.Gone {
		return stats.WithoutLeaving()
	}
	return stats
}
