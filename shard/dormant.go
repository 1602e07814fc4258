package shard

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/compat"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/consensus"
	"github.com/ringraft/ringraft/shard/internal/meta"
)

// This file keeps a node within its memory during a split. The child begins with all of the parent's records:
//
//   - On a node without room for them, the child's replica is dormant, see package consensus. It wakes when both halves have removed the
//     other's records.
//   - A node that had room may fill up meanwhile. Then it gives the split up, and the next plan chooses another node.
//
// Package splitmodel has the rules. See docs/decisions/0048-splits.md.

const (
	// roomMarginShare: records may exceed a node's room by one in so many bytes, since groups may exceed their limits.
	roomMarginShare = 16
	// wakePause is the time between two requests for a snapshot.
	wakePause = 500 * time.Millisecond
	// hostPatience is how long a dormant replica waits for a leader with records. Then it loads its seed, see lend.go.
	hostPatience = 10 * time.Second
	// dormantPatience is the time between two warnings that a dormant replica has no room.
	dormantPatience = time.Minute
)

// wakeCall asks the leader of a group for a snapshot.
type wakeCall struct {
	Group uint64 `codec:"group"`
	Node  string `codec:"node"`
	Free  int64  `codec:"free"` // logical bytes that the node has room for
}

type wakeAnswer struct {
	Leads bool `codec:"leads"` // and has the records
	Fits  bool `codec:"fits"`
}

// dormancy is what a node remembers of a dormant replica.
type dormancy struct {
	running atomic.Bool // a step is running; it owns the fields below
	asked   time.Time   // for a snapshot
	led     time.Time   // when a leader with records last answered
	warned  time.Time
}

// splitReplica is a replica as the parent or the child of a split.
type splitReplica struct {
	group    *group
	handover *handover
	dormancy dormancy
}

// newSplitReplica returns that part of a replica.
func newSplitReplica(g *group, h *handover) *splitReplica {
	return &splitReplica{group: g, handover: h}
}

// roomConfig has the dependencies of [newSplitRoom].
type roomConfig struct {
	self    string
	groups  func() []*splitReplica
	current func() *placement.Map
}

// splitRoom wakes the dormant replicas of a node, and aborts splits for which it has no room.
type splitRoom struct {
	roomConfig
}

// newSplitRoom returns that part of a node.
func newSplitRoom(c roomConfig) *splitRoom {
	return &splitRoom{roomConfig: c}
}

// maintain is called at every beat.
func (sr *splitRoom) maintain(r *splitReplica) {
	if r.group.replica.Cold() {
		return
	}
	if r.group.replica.Dormant() != nil {
		r.group.background.StartUnlessRunning(&r.dormancy.running, func() { sr.wake(r) })
		return
	}
	placed := r.group.placed()
	if placed.Dividing() && sr.outgrows(r, *placed.Change.Child) {
		r.group.background.StartUnlessRunning(&r.dormancy.running, func() { sr.giveUp(r, placed.Change) })
	}
}

// free returns how many more logical bytes the node has room for, if it drops its replica of a group.
func (sr *splitRoom) free(without uint64) int64 {
	room := sr.current().RoomOf(sr.self)
	if room == 0 {
		return placement.MaxCapacity
	}
	free := room + room/roomMarginShare
	for _, r := range sr.groups() {
		if r.group.id != without {
			free -= r.group.fsm.Stats().Bytes
		}
	}
	return free
}

// outgrows reports whether the node holds the child of a group in memory, and has no room for that any more.
func (sr *splitRoom) outgrows(parent *splitReplica, child placement.Child) bool {
	m := sr.current()
	if !compat.At(m.FeatureLevel).Compact || !m.Settings.Automatic || loadsNoSeed(child, sr.self) {
		return false
	}
	holds := slices.ContainsFunc(child.Replicas, func(r placement.Replica) bool { return r.Node == sr.self })
	return holds && sr.free(child.Group) < parent.group.fsm.Stats().Bytes
}

func (sr *splitRoom) giveUp(r *splitReplica, c *placement.Change) {
	ctx, cancel := context.WithTimeout(r.group.ctx, consensus.WriteTimeout)
	defer cancel()
	err := r.group.meta.endChange(ctx, meta.ChangeEnd{Group: r.group.id, ID: c.ID, Why: sr.self + " has no room for the new group any more"})
	if err != nil {
		r.group.log.Debug("the split cannot be aborted now", "err", err)
	}
}

// wake does the next step for a dormant replica.
func (sr *splitRoom) wake(r *splitReplica) {
	ctx, cancel := context.WithTimeout(r.group.ctx, consensus.WriteTimeout)
	defer cancel()
	if r.group.replica.LeadsDormant() {
		r.handOverToAwake(ctx)
	}
	d := &r.dormancy
	placed, published := sr.current().Group(r.group.id)
	if !published || d.led.IsZero() {
		d.led = time.Now()
		d.warned = d.led
	}
	if !published || time.Since(d.asked) < wakePause || !sr.othersHaveShed(r) {
		return
	}
	d.asked = time.Now()
	if hasLent(r.group.replica.Dormant()) {
		sr.reclaim(r)
		return
	}
	free := sr.free(r.group.id)
	answer := sr.askLeader(ctx, r, placed, free)
	if answer.Leads {
		d.led = time.Now()
	}
	seed := r.group.replica.Dormant()
	if seed == nil || answer.Fits {
		return
	}
	switch lender := sr.lenderFor(r, time.Since(d.led), seed.Bytes-free); {
	case time.Since(d.led) > hostPatience && seed.Bytes <= free:
		r.group.log.Info("no replica with the records answers, so this one loads them from its disk")
		logStep(r.group.log, "load", sr.self)
		r.loadSeed()
	case lender != nil:
		lender.lendMemory(ctx)
	case time.Since(d.warned) > dormantPatience:
		d.warned = time.Now()
		r.group.log.Warn("this node cannot load its replica of a new group; keep the other nodes running, and free memory or raise --memory here")
	}
}

// askLeader asks for a snapshot. Until the halves have divided their limit, it only asks whether there is a leader.
func (sr *splitRoom) askLeader(ctx context.Context, r *splitReplica, placed placement.Group, free int64) (answer wakeAnswer) {
	leader := r.group.replica.Leader()
	if leader == "" || leader == sr.self {
		return answer
	}
	call := wakeCall{Group: r.group.id, Node: sr.self}
	if !placed.Undivided {
		call.Free = free
		r.group.replica.AcceptSnapshots()
	}
	if err := r.group.peers.askAny(ctx, leader, callWake, &call, &answer); err != nil {
		return wakeAnswer{}
	}
	answer.Fits = answer.Fits || answer.Leads && placed.Undivided
	return answer
}

// othersHaveShed reports whether the node's other replicas hold only their own records, also in the snapshots that a restart would load.
func (sr *splitRoom) othersHaveShed(dormant *splitReplica) bool {
	return !slices.ContainsFunc(sr.groups(), func(r *splitReplica) bool {
		return r != dormant && r.group.replica.Dormant() == nil && (!r.group.replica.CaughtUp() || r.holdsOthersRecords())
	})
}

// holdsOthersRecords reports whether the replica, or its snapshot, may have records that it does not serve.
func (r *splitReplica) holdsOthersRecords() bool {
	return r.group.fsm.Shedding() || r.group.fsm.SnapshotOutdated()
}

// loadSeed restarts a dormant replica with the state of its snapshot.
func (r *splitReplica) loadSeed() {
	if err := r.group.replica.LoadSeedAtNextStart(); err != nil {
		r.group.log.Warn("a dormant replica cannot be woken; check the disk", "err", err)
		return
	}
	r.group.reopen()
}

// handOverToAwake lets a replica with records lead. The first replica of a child always has them.
func (r *splitReplica) handOverToAwake(ctx context.Context) {
	nodes := meta.NodesOf(r.group.placed())
	_, err := r.group.peers.handOver(ctx, r.group.replica, nodes, r.group.replica.HandOver)
	_, unpublished := r.group.current().Child(r.group.id)
	if unpublished && r.group.peers.Reachable(nodes[0]) { // the status of its node does not list it yet
		err = r.group.replica.HandOver(ctx, nodes[0])
	}
	if err != nil {
		r.group.log.Debug("no replica with records takes the leadership", "err", err)
	}
}

// answerWake sends a snapshot if the replica here leads, and the other node has room. g may be nil.
func answerWake(g *group, c wakeCall) wakeAnswer {
	if g == nil || !g.replica.Leads() {
		return wakeAnswer{}
	}
	if g.fsm.Stats().Bytes > c.Free {
		return wakeAnswer{Leads: true}
	}
	err := spares(g, c.Node)
	if err == nil {
		err = g.replica.Wake(c.Node)
	}
	if err != nil {
		g.log.Debug("a dormant replica has to wait", "peer", c.Node, "err", err)
	} else {
		logStep(g.log, "wake", c.Node)
	}
	return wakeAnswer{Leads: true, Fits: true}
}

// spares returns an error if an outage leaves the group without a majority while a node receives a snapshot.
func spares(g *group, node string) error {
	voters := g.replica.Voters()
	working := 0
	for _, voter := range voters {
		if voter == g.self || voter != node && g.peers.Reachable(voter) {
			working++
		}
	}
	if working < len(voters)-1 && working <= len(voters)/2 {
		return fmt.Errorf("only %d other replicas answer", working)
	}
	return nil
}
