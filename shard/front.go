package shard

import (
	"cmp"
	"context"
	"time"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/placement/roster"
	"github.com/ringraft/ringraft/shard/health"
	"github.com/ringraft/ringraft/shard/internal/batch"
	"github.com/ringraft/ringraft/shard/internal/fitness"
	"github.com/ringraft/ringraft/shard/internal/forward"
	"github.com/ringraft/ringraft/shard/internal/hosting"
	"github.com/ringraft/ringraft/shard/internal/meta"
	"github.com/ringraft/ringraft/shard/internal/metagroup"
	"github.com/ringraft/ringraft/shard/internal/reads"
	"github.com/ringraft/ringraft/shard/internal/router"
	"github.com/ringraft/ringraft/shard/internal/routing"
	"github.com/ringraft/ringraft/transport/readbatch"
)

// Front is a node as its fronts see it: the native, Redis and HTTP servers, and the caller that they share. Serve and Answer take any
// request. Most other methods save round trips, see docs/decisions/0090-order-of-pipelines.md. Any goroutine may use it.
type Front struct {
	*router.Router
	*messenger
	*hosting.Records

	self      string
	store     Store
	cluster   *metagroup.View
	meta      func() *metagroup.Replica
	start     *readiness
	clock     *nodeClock
	health    *health.Monitor
	roster    *roster.Roster
	leaders   *routing.Leaders
	replicas  *hosting.Table
	reader    *reads.Reader
	forwarder *forward.Forwarder
	flusher   *batch.Flusher
	fitness   *fitness.Watch
}

// ID returns the node's id.
func (f *Front) ID() string { return f.self }

// Map returns the newest cluster map that this node knows. Its epoch is 0 if there is none yet.
func (f *Front) Map() placement.Map { return *f.cluster.Map() }

// Users returns the directory of the cluster's users. It follows the cluster map.
func (f *Front) Users() *access.Directory { return f.cluster.Users }

// AwaitsRestore reports whether the cluster refuses clients until it is restored.
func (f *Front) AwaitsRestore() bool { return f.cluster.Map().Archive.AwaitsRestore }

// Starting is [Node.Starting].
func (f *Front) Starting() error { return f.start.Starting() }

// Synced reports whether the node has all its replicas, and whether each has caught up since its start.
func (f *Front) Synced() bool { return f.start.Starting() == nil && f.start.checkSynced() == nil }

// DiskError returns why the node's disk takes no writes: it is full, or the last write has failed.
func (f *Front) DiskError() error {
	err := f.store.Full()
	for _, r := range f.replicas.All() {
		err = cmp.Or(err, r.Group.Raft.WriteError())
	}
	return err
}

// Now returns the cluster time, in ms since the Unix epoch. With the WallOffset of the map, that is the time of day.
func (f *Front) Now() int64 { return f.clock.source.Now() }

// WallTime returns the time of day as clients see it. This node's system clock does not decide it.
func (f *Front) WallTime() time.Time { return f.clock.wallTime() }

// LookUp answers the reads in asked, in order. It stops at the first that cannot be answered at
// once, or when answer returns false because there is no more room. It returns how many it has
// answered. Pass the others to Serve. answer must not block, and must not keep memory of res. The answers at level Fresh show one instant.
func (f *Front) LookUp(asked []op.Lookup, answer func(i int, res *op.Result) (more bool)) int {
	return f.reader.LookUp(asked, answer)
}

// ReadBatches returns the client for reads of many keys, of which some have no replica here.
func (f *Front) ReadBatches() *readbatch.Client { return f.reader.Batches }

// Refresh makes sure that the next LookUp can answer asked at level Linearizable. It returns false
// if that is not possible, because a replica on this node is behind its leader.
func (f *Front) Refresh(ctx context.Context, asked []op.Lookup) bool {
	return f.reader.Refresh(ctx, asked)
}

// Expect calls wake, on a goroutine of its own, whenever a command has arrived that may add something at key, until cancel is called.
// Some are missed: those in large entries, and all if this node has no replica of the key's group.
func (f *Front) Expect(key []byte, wake func()) (cancel func()) {
	return f.reader.Expect(key, wake)
}

// Forward sends req to another node and returns the answer. If the request was not delivered, the
// error is "unavailable". If there is no answer, the outcome of a write is unknown, and a read is
// unavailable. Both errors name the node.
func (f *Front) Forward(ctx context.Context, node string, req op.Request) op.Result {
	return f.forwarder.Forward(ctx, node, req)
}

// CountForwarded counts requests that a front has sent to another node by Tell.
func (f *Front) CountForwarded(requests int) { f.forwarder.Sent.Add(int64(requests)) }

// WhileLeading returns the context for a write that is forwarded to a node. It ends at until, with the cause context.DeadlineExceeded. But
// it lasts up to two seconds longer while that node is known to lead the group. A second attempt could only go to the same
// leader, where it would queue behind the first.
func (f *Front) WhileLeading(ctx context.Context, node string, group uint64, until time.Time) (context.Context, context.CancelFunc) {
	return f.forwarder.WhileLeading(ctx, node, group, until)
}

// Bundle is Forward for a write that may be repeated. It does not block, and it waits for the answer for timing.SilentNode, or while the
// node leads, see [Front.WhileLeading]. If it returns false, nothing was sent, and reply is not called.
func (f *Front) Bundle(node string, group uint64, req op.Request, reply op.Replier) bool {
	return f.forwarder.AddToBatch(node, group, req, reply)
}

// Leads reports whether this node leads a group.
func (f *Front) Leads(group uint64) bool {
	g := f.replicas.Group(group)
	return g != nil && g.Raft.Leads()
}

// Deposed returns when this node learned that another one had taken its leadership of a group without a handover, or the zero time. pending
// says that it has lost the leadership in that way, and knows no successor yet. Group 0 is the meta group.
func (f *Front) Deposed(group uint64) (replaced time.Time, pending bool) {
	if m := f.meta(); group == meta.Group && m != nil {
		return m.Raft.Deposed()
	}
	if g := f.replicas.Group(group); g != nil {
		return g.Raft.Deposed()
	}
	return time.Time{}, false
}

// BeforeCommit asks for a group commit, and calls write right before it. The writes that it starts are part of that commit. write must not
// block.
func (f *Front) BeforeCommit(write func()) { f.flusher.Defer(write) }

// HasSpareProcessors reports whether less than half of the node's processors are known to be taken.
func (f *Front) HasSpareProcessors() bool { return f.fitness.HasSpareProcessors() }

// WatchKey notices the writes of a key at this node's replica. It returns nil if there is none.
func (f *Front) WatchKey(key []byte) op.KeyWatch {
	m := f.cluster.Map()
	g := f.replicas.Group(m.GroupOf(m.SlotOf(key)))
	if g == nil || !g.Raft.CaughtUp() {
		return nil
	}
	return g.FSM.Reads().WatchKey(key)
}

// Problem returns why a group takes no writes, as far as this node knows, or "".
func (f *Front) Problem(group uint64) string { return f.health.ProblemOf(group) }

// MapEpoch returns the epoch of the newest cluster map that this node knows.
func (f *Front) MapEpoch() uint64 { return f.cluster.Map().Epoch }

// SlotHash returns the hash of the cluster. It is not known before the first cluster map.
func (f *Front) SlotHash() (hash op.Hash, known bool) {
	m := f.cluster.Map()
	return m.Hash, m.Epoch != 0
}

// Shown returns the last log index of a group that reads on this node can see, or 0. See
// raftfsm.FSM.Shown.
func (f *Front) Shown(group uint64) uint64 {
	if g := f.replicas.Group(group); g != nil {
		return g.FSM.Shown()
	}
	return 0
}

// Leader returns the node that leads the group of a slot, as far as this node knows, or "". The context ends when the group gets another
// leader.
func (f *Front) Leader(slot uint16) (node string, reign context.Context) {
	return f.leaders.Of(f.cluster.Map().GroupOf(slot))
}

// Roster returns what the node knows about the leaders of all groups. It is for the node's fronts.
func (f *Front) Roster() *roster.Roster { return f.roster }

// Proposed reports whether this node has proposed a recent log entry of a group, as its leader.
func (f *Front) Proposed(group, index uint64) bool {
	g := f.replicas.Group(group)
	return g != nil && g.Raft.Proposed(index)
}
