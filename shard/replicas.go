package shard

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/acks"
	"github.com/ringraft/ringraft/shard/internal/txn"
)

// Replicas is what an executor needs from its node: the memory of the replicas here, and reservations at their leaders.
// See docs/decisions/0089-executor.md.
type Replicas struct {
	self      string
	ctx       context.Context        // ends with the node
	group     func(id uint64) *group // nil if there is no replica here
	current   func() *placement.Map
	reachable func(node string) bool
	peers     *peerClient
	work      *tasks.Group
	received  *atomic.Uint64
	txns      *txn.Coordinator
	acks      *acks.Tracker
	leaders   *leaders
}

// Replicas returns the access for an executor.
func (n *Node) Replicas() *Replicas {
	return &Replicas{
		self: n.cfg.ID, ctx: n.ctx, group: n.replicas.group, current: n.cluster.current.Load, reachable: n.Reachable, peers: n.peers, work: &n.background,
		received: &n.arrivals.entries, txns: n.coordinator, acks: n.acks, leaders: &n.leaders,
	}
}

// viewPatience is how long View waits for entries. After that, it is faster to ask the leader.
const viewPatience = 30 * time.Millisecond

// Applied returns the last index that this node's replica of a group shows, or 0 if there is no replica.
func (r *Replicas) Applied(group uint64) uint64 {
	if g := r.group(group); g != nil {
		return g.fsm.Applied()
	}
	return 0
}

// View calls read with the state of this node's replica of a group. That shows the changes of key up to the index bound, unless the
// replica has just started. clock is this node's time. read must not block, and must not keep values. View returns false if there is no
// replica, if it is behind, or if a transaction keeps the key locked.
func (r *Replicas) View(ctx context.Context, group uint64, key []byte, bound uint64, clock int64, read func(op.View)) bool {
	g := r.group(group)
	if g == nil || !g.replica.CaughtUp() {
		return false
	}
	if g.fsm.Applied() < bound && g.received.Load() >= bound {
		bound = min(bound, g.mustShow(g.hash.SlotOf(key), key))
	}
	clock = g.leaderClock(clock)
	if g.fsm.Applied() >= bound {
		if ok, _ := g.fsm.View(key, clock, g.hint, read); ok {
			return true
		}
	}
	ctx, cancel := context.WithTimeout(ctx, viewPatience)
	defer cancel()
	defer g.batcher.Urge()()
	if leader := g.replica.Leader(); leader != "" && leader != g.self {
		r.askToAnnounce(ctx, leader, group) // without it, the announcement comes some ms later
	}
	for g.fsm.Wait(ctx, bound) == nil {
		ok, released := g.fsm.View(key, clock, g.hint, read)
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
func (r *Replicas) askToAnnounce(ctx context.Context, leader string, group uint64) {
	r.work.Start(func() { _ = r.peers.ask(ctx, leader, callAnnounce, group, new(bool)) })
}

// AwaitFinished waits until all groups have applied the transactions that this node has acknowledged, or ctx ends. It returns the indexes
// that show them, by group.
func (r *Replicas) AwaitFinished(ctx context.Context) map[uint64]uint64 {
	return r.txns.AwaitFinished(ctx)
}

// Received counts the entries that this node has received. While it stays the same, fresh reads from memory show one instant.
func (r *Replicas) Received() uint64 { return r.received.Load() }

// Stamp returns a number that grows with each write of the keys. It is 0 unless the replicas here are known to show all earlier writes.
func (r *Replicas) Stamp(keys [][]byte) uint64 {
	m, stamp := r.current(), uint64(1)
	groups := make([]*group, 0, 8)
	for _, key := range keys {
		slot := m.SlotOf(key)
		g := r.group(m.GroupOf(slot))
		if g == nil {
			return 0
		}
		if !slices.Contains(groups, g) {
			if index, leased := g.fresh(time.Now(), 0); !leased || g.fsm.Applied() < index {
				return 0
			}
			groups = append(groups, g)
		}
		written := max(g.mustShow(slot, key), g.fsm.Restored()) // the writes in a snapshot leave no marks
		if g.fsm.Applied() < written {
			return 0
		}
		stamp += written
	}
	return stamp
}

// Lost reports whether a group refuses requests because it has no majority.
func (r *Replicas) Lost(group uint64) bool { return r.leaders.majorities.Refusal(group) != nil }

// NewReservation returns the id for a reservation.
func (r *Replicas) NewReservation() uint64 { return txn.NumberOf(r.self) }

// Reserve asks the leader of a group to let others wait at keys, for lease at most. It returns the index that shows all earlier writes of
// them, or 0 if they were not granted before the deadline of ctx. waited reports whether others wanted them, too.
func (r *Replicas) Reserve(ctx context.Context, group, id uint64, keys [][]byte, lease time.Duration) (index uint64, waited bool) {
	deadline, _ := ctx.Deadline()
	c := reservationCall{Group: group, ID: id, Keys: hashKeys(keys), Wait: time.Until(deadline), Lease: lease}
	a := r.ask(ctx, "", c)
	if a.Leader != "" {
		a = r.ask(ctx, a.Leader, c)
	}
	if g := r.group(group); g != nil && a.Index != 0 {
		g.noteLeaderClock(a.Now)
	}
	return a.Index, a.Waited
}

// Release ends a reservation in the background. A transaction that reaches the log ends its reservation by itself.
func (r *Replicas) Release(group, id uint64) {
	r.work.Start(func() { r.ask(r.ctx, "", reservationCall{Group: group, ID: id}) }) // else its lease ends it
}

// ask sends a call to the named node, or else to the leader. The answer is empty if there is none.
func (r *Replicas) ask(ctx context.Context, named string, c reservationCall) (a reservationAnswer) {
	known, reign := r.leaders.of(c.Group)
	ctx, cancel := during(ctx, reign)
	defer cancel()
	leader := cmp.Or(named, known)
	if leader == r.self {
		a = r.group(c.Group).reserve(ctx, leader, c)
	} else if r.reachable(leader) {
		_ = r.peers.ask(ctx, leader, callReserve, c, &a) // release 1.0.0 does not know the call
	}
	return a
}
