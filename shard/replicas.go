package shard

import (
	"context"
	"slices"
	"time"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/acks"
	"github.com/ringraft/ringraft/shard/internal/health"
	"github.com/ringraft/ringraft/shard/internal/txn"
)

// Replicas is what an executor needs from its node: the memory of the replicas here, and reservations at their leaders.
// See docs/decisions/0089-executor.md.
type Replicas struct {
	self       string
	current    func() *placement.Map
	table      *replicaTable
	reader     *reader
	reserver   *reserver
	txns       *txn.Coordinator
	acks       *acks.Tracker
	majorities *health.MajorityWatch
}

// Replicas returns the access for an executor.
func (n *Node) Replicas() *Replicas {
	return &Replicas{
		self: n.cfg.ID, current: n.cluster.current, table: n.replicas, reader: n.reader, reserver: n.reserver,
		txns: n.coordinator, acks: n.acks, majorities: n.majorities,
	}
}

// viewPatience is how long View waits for entries. After that, it is faster to ask the leader.
const viewPatience = 30 * time.Millisecond

// Applied returns the last index that this node's replica of a group shows, or 0 if there is no replica.
func (r *Replicas) Applied(group uint64) uint64 {
	if g := r.table.group(group); g != nil {
		return g.fsm.Applied()
	}
	return 0
}

// View calls read with the state of this node's replica of a group. That shows the changes of key up to the index bound, unless the
// replica has just started. clock is this node's time. read must not block, and must not keep values. View returns false if there is no
// replica, if it is behind, or if a transaction keeps the key locked.
func (r *Replicas) View(ctx context.Context, group uint64, key []byte, bound uint64, clock int64, read func(op.View)) bool {
	return r.reader.view(ctx, group, key, bound, clock, read)
}

// view implements shard.Replicas.View.
func (rd *reader) view(ctx context.Context, group uint64, key []byte, bound uint64, clock int64, read func(op.View)) bool {
	r := rd.replicas.Reads(group)
	if r == nil || !r.group.replica.CaughtUp() {
		return false
	}
	if r.group.fsm.Applied() < bound && r.freshness.received.Load() >= bound {
		bound = min(bound, r.freshness.mustShow(r.group.hash.SlotOf(key), key))
	}
	clock = r.freshness.leaderClock(clock)
	if r.group.fsm.Applied() >= bound {
		if ok, _ := r.group.fsm.View(key, clock, r.hint, read); ok {
			return true
		}
	}
	ctx, cancel := context.WithTimeout(ctx, viewPatience)
	defer cancel()
	defer r.group.batcher.Urge()()
	if leader := r.group.replica.Leader(); leader != "" && leader != r.group.self {
		rd.askToAnnounce(ctx, leader, group) // without it, the announcement comes some ms later
	}
	for r.group.fsm.Wait(ctx, bound) == nil {
		ok, released := r.group.fsm.View(key, clock, r.hint, read)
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

// askToAnnounce does not wait for the answer, because an announcement may be on its way already.
func (rd *reader) askToAnnounce(ctx context.Context, leader string, group uint64) {
	rd.background.Start(func() { _ = rd.peers.ask(ctx, leader, callAnnounce, group, new(bool)) })
}

// AwaitFinished waits until all groups have applied the transactions that this node has acknowledged, or ctx ends. It returns the indexes
// that show them, by group.
func (r *Replicas) AwaitFinished(ctx context.Context) map[uint64]uint64 {
	return r.txns.AwaitFinished(ctx)
}

// Received counts the entries that this node has received. While it stays the same, fresh reads from memory show one instant.
func (r *Replicas) Received() uint64 { return r.reader.receivedEntries() }

// Stamp returns a number that grows with each write of the keys. It is 0 unless the replicas here are known to show all earlier writes.
func (r *Replicas) Stamp(keys [][]byte) uint64 {
	return r.reader.stamp(keys)
}

// stamp implements shard.Replicas.Stamp.
func (rd *reader) stamp(keys [][]byte) uint64 {
	m, stamp := rd.current(), uint64(1)
	groups := make([]*replicaReader, 0, 8)
	for _, key := range keys {
		slot := m.SlotOf(key)
		r := rd.replicas.Reads(m.GroupOf(slot))
		if r == nil {
			return 0
		}
		if !slices.Contains(groups, r) {
			if index, leased := r.freshness.fresh(time.Now(), 0); !leased || r.group.fsm.Applied() < index {
				return 0
			}
			groups = append(groups, r)
		}
		written := max(r.freshness.mustShow(slot, key), r.group.fsm.Restored()) // the writes in a snapshot leave no marks
		if r.group.fsm.Applied() < written {
			return 0
		}
		stamp += written
	}
	return stamp
}

// Lost reports whether a group refuses requests because it has no majority.
func (r *Replicas) Lost(group uint64) bool { return r.majorities.Refusal(group) != nil }

// NewReservation returns the id for a reservation.
func (r *Replicas) NewReservation() uint64 { return txn.NumberOf(r.self) }

// Reserve asks the leader of a group to let others wait at keys, for lease at most. It returns the index that shows all earlier writes of
// them, or 0 if they were not granted before the deadline of ctx. waited reports whether others wanted them, too.
func (r *Replicas) Reserve(ctx context.Context, group, id uint64, keys [][]byte, lease time.Duration) (index uint64, waited bool) {
	return r.reserver.reserve(ctx, group, id, keys, lease)
}

// Release ends a reservation in the background. A transaction that reaches the log ends its reservation by itself.
func (r *Replicas) Release(group, id uint64) {
	r.reserver.release(group, id)
}
