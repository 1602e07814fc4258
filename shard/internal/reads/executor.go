package reads

import (
	"context"
	"slices"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
)

// viewTimeout is how long View waits for entries. After that, it is faster to ask the leader.
const viewTimeout = 30 * time.Millisecond

// View implements shard.Replicas.View.
func (rd *Reader) View(ctx context.Context, group uint64, key []byte, bound uint64, clock int64, read func(op.GroupView)) bool {
	r := rd.Replicas.Reads(group)
	if r == nil || !r.group.Raft.CaughtUp() {
		return false
	}
	r.awaitLateCommit()
	if r.group.FSM.Applied() < bound && r.freshness.received.Load() >= bound {
		bound = min(bound, r.freshness.requiredIndex(r.group.Hash.SlotOf(key), key))
	}
	clock = r.freshness.leaderClock(clock)
	if r.group.FSM.Applied() >= bound {
		if ok, _ := r.group.FSM.Reads().View(key, clock, nil, read); ok {
			return true
		}
	}
	ctx, cancel := context.WithTimeout(ctx, viewTimeout)
	defer cancel()
	defer r.group.Batcher.Urge()()
	r.askToAnnounce(ctx) // without it, the announcement comes some ms later
	for r.group.FSM.Wait(ctx, bound) == nil {
		ok, released := r.group.FSM.Reads().View(key, clock, nil, read)
		if released == nil {
			return ok
		}
		select {
		case <-released:
		case <-ctx.Done():
			return false
		}
	}
	return false
}

// Stamp implements shard.Replicas.Stamp.
func (rd *Reader) Stamp(keys [][]byte) uint64 {
	m := rd.Map()
	stamp := uint64(1)
	groups := make([]*Replica, 0, 8)
	for _, key := range keys {
		slot := m.SlotOf(key)
		r := rd.Replicas.Reads(m.GroupOf(slot))
		if r == nil {
			return 0
		}
		if !slices.Contains(groups, r) {
			if index, leased := r.freshness.leasedIndex(time.Now(), 0); !leased || r.group.FSM.Applied() < index {
				return 0
			}
			groups = append(groups, r)
		}
		written := max(r.freshness.requiredIndex(slot, key), r.group.FSM.Restored()) // the writes in a snapshot leave no marks
		if r.group.FSM.Applied() < written {
			return 0
		}
		stamp += written
	}
	return stamp
}

// CountKeys implements shard.Replicas.CountDatabases.
func (rd *Reader) CountKeys(ctx context.Context, group uint64, fresh bool, bound uint64, first, last int) (counts []clusterop.DatabaseCount, ok bool) {
	r := rd.Replicas.Reads(group)
	if r == nil || !r.group.Raft.CaughtUp() {
		return counts, false
	}
	r.awaitLateCommit()
	if fresh {
		index, leased := r.freshness.leasedIndex(time.Now(), bound)
		if !leased {
			return counts, false
		}
		bound = index
		if !r.group.Raft.Leads() { // a leader applies a write before it acknowledges it
			bound = max(bound, r.freshness.received.Load())
		}
	}
	if err := r.group.FSM.Wait(ctx, bound); err != nil {
		return counts, false
	}
	if err := r.group.AwaitFinished(ctx); err != nil {
		return counts, false
	}
	return r.group.CountKeys(first, last), true
}
