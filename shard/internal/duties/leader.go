package duties

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/group"
	"github.com/ringraft/ringraft/shard/internal/txn"
)

// Leader is the periodic work of one replica. Each kind of proposal is in flight at most once.
type Leader struct {
	group      *group.Group
	do         txn.Do
	clockWatch clockWatch
	warned     evictionWarning // only the node's maintenance uses it

	sweeping    atomic.Bool // a groupop.Sweep has no outcome yet
	requeuing   atomic.Bool // an op.Requeue has no outcome yet
	configuring atomic.Bool // a groupop.Configure has no outcome yet
	resolving   atomic.Bool // abandoned transactions are being finished
}

// NewLeader returns the duties of a replica.
func NewLeader(g *group.Group, do txn.Do) *Leader {
	return &Leader{group: g, do: do, clockWatch: clockWatch{group: g}}
}

// Maintain runs at every tick. It does nothing at a follower.
func (d *Leader) Maintain() {
	if !d.group.LeadsWithTime() {
		d.clockWatch.aheadSince = time.Time{}
		return
	}
	d.endSplit()
	d.sweep()
	d.Configure()
	d.Resolve()
	d.requeue()
	d.clockWatch.adjustClock()
}

// sweepLimit is how many expired records one operation removes. With more, Apply would block when a
// million keys expire together.
const sweepLimit = 512

// sweep proposes to remove expired records. Only the leader does this, so all replicas remove the
// same ones. If more have expired, it continues by itself.
func (d *Leader) sweep() {
	if !d.group.Raft.Leads() || !d.group.FSM.Usage().SweepDue(d.group.Now()) {
		return
	}
	wasIdle := d.sweeping.CompareAndSwap(false, true)
	if !wasIdle {
		return
	}
	sweep := groupop.Sweep{Limit: sweepLimit}
	d.group.Propose(sweep, group.Encode(sweep), group.ReplyFunc(func(res op.Result) {
		d.sweeping.Store(false)
		if res.Err == nil && res.Number == sweepLimit {
			d.sweep()
		}
	}))
}

// maxRequeued is how many deliveries a group's leader puts back at a time.
const maxRequeued = 512

// requeue puts back the elements that nodes have popped for clients, and did not deliver in time. Most often such a node has died. Only
// the leader does this.
func (d *Leader) requeue() {
	back := d.group.FSM.Txns().Undelivered(d.group.Now(), maxRequeued, d.isUnreachable)
	if len(back) == 0 {
		return
	}
	wasIdle := d.requeuing.CompareAndSwap(false, true)
	if !wasIdle {
		return
	}
	for i, o := range back {
		last := i == len(back)-1
		d.group.Propose(o, group.Encode(o), group.ReplyFunc(func(res op.Result) {
			if res.Unmet {
				d.group.Log.Warn("an element is lost that was on its way to a client: its key has another type now", "slot", d.group.Hash.SlotAt(o, 0))
			}
			if last {
				d.requeuing.Store(false)
			}
		}))
	}
}

// isUnreachable reports whether this node does not reach the one that has popped elements.
func (d *Leader) isUnreachable(source op.DeliverySource) bool {
	return !slices.ContainsFunc(d.group.Map().Nodes, func(n placement.Node) bool {
		return source.Of(n.ID) && d.group.Peers.Reaches(n.ID)
	})
}

// endSplit tells this group whether the child of its last split has got the slots.
func (d *Leader) endSplit() {
	if end, known := group.EndOfSplit(d.group.FSM.Lineage(), d.group.Map(), d.group.ID); known {
		d.group.ProposeStep(end)
	}
}

// Redis's default policy evicts nothing, so a program may keep data in keys that the default of release 1.5 evicts. Until somebody chooses
// a policy, each replica logs such evictions. See docs/decisions/0095-eviction-rules.md.

// evictionWarningPause is the least time between two warnings of a replica, in ms.
const evictionWarningPause = 10 * 60_000

// evictionWarning is the last such warning of a replica.
type evictionWarning struct {
	evicted    uint64 // keys without a TTL until then
	quietUntil int64  // by the clock of the node
}

// WarnOfEvictions logs that keys without a TTL were evicted since the last warning.
func (d *Leader) WarnOfEvictions() {
	settings := d.group.Map().Settings
	now := d.group.Clock()
	if !settings.EvictsUnasked() || now < d.warned.quietUntil {
		return
	}
	evicted := d.group.FSM.Stats().EvictedPersistent
	if evicted <= d.warned.evicted {
		return
	}
	d.group.Log.Warn("keys without a TTL were evicted, and nobody has chosen a maxmemory-policy: "+
		"set it to noeviction or volatile-lru to keep such keys, or to the current policy to accept this",
		"keys", evicted-d.warned.evicted, "policy", settings.Policy().String())
	d.warned = evictionWarning{evicted: evicted, quietUntil: now + evictionWarningPause}
}
