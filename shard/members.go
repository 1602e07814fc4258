package shard

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/compat"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/consensus"
	"github.com/ringraft/ringraft/shard/internal/health"
	"github.com/ringraft/ringraft/shard/internal/meta"
	"github.com/ringraft/ringraft/shard/internal/timing"
)

// The leader of a group carries out the change that the cluster map has for it. It compares the change with Raft's
// configuration, and does the one thing that comes next. No list of steps is stored, so the next leader can go on.

// step is what comes next.
type step struct {
	do      stepKind
	replica placement.Replica
}

type stepKind int

const (
	stepNone  stepKind = iota
	stepAdmit          // make the replica a member without a vote
	stepAwait          // wait until it has caught up
	stepVote           // give it a vote
	stepLeave          // hand over the leadership: the leader itself is to go
	stepExpel          // remove the replica
	stepEnd            // tell the meta group that the change is done
)

var stepNames = [...]string{
	stepNone: "none", stepAdmit: "admit", stepAwait: "await", stepVote: "vote", stepLeave: "hand over", stepExpel: "expel", stepEnd: "end",
}

// logStep logs a step of the group's change. Simulations let nodes die at these points.
func logStep(log *slog.Logger, step, peer string) {
	log.Debug("the group's change has taken a step", "step", step, "peer", peer)
}

// missing returns a replica that a group should get, and one that it should lose. Both can be nil. Beside the group's change,
// these are what a change has left that was given up halfway. A reader with a vote is one that the group should lose: it comes
// back without.
//
// A node never has two replicas of a group. So one that is left on the node of add goes first. As this must wait while the
// group needs it, replicas on other nodes are added before.
func missing(g placement.Group, members []consensus.Member) (add, drop *placement.Replica) {
	member := func(r placement.Replica, votes bool) bool {
		return slices.ContainsFunc(members, func(m consensus.Member) bool { return m.Replica == r && (m.Votes || !votes) })
	}
	var leaves placement.Replica
	if c := g.Change; c != nil {
		if c.Add.Node != "" {
			add = &c.Add
		}
		if c.Drop != nil {
			leaves = *c.Drop
		}
	}
	free := func(r placement.Replica) bool {
		return !slices.ContainsFunc(members, func(m consensus.Member) bool {
			return m.Votes && m.Node == r.Node && m.Replica != r && m.Replica != leaves
		})
	}
	all := g.Members()
	for i, r := range all {
		if !member(r, !reads(g, r)) && r != leaves && (add == nil || !free(*add) && free(r)) {
			add = &all[i]
		}
	}
	if member(leaves, false) {
		drop = &leaves
	}
	for i := range members {
		m := &members[i]
		stays := slices.Contains(g.Replicas, m.Replica) || reads(g, m.Replica) && !m.Votes
		left := !stays && (add == nil || *add != m.Replica)
		if left && (drop == nil || add != nil && add.Node == m.Node) {
			drop = &m.Replica
		}
	}
	return add, drop
}

// reads reports whether a replica is a reader of a group, or is to become one.
func reads(g placement.Group, r placement.Replica) bool {
	if c := g.Change; c != nil && c.Add == r {
		return c.Reader
	}
	return slices.Contains(g.Readers, r)
}

// nextStep returns what to do next so that a group gets the replica add and loses drop. caughtUp tells whether add has caught up,
// and alive whether drop can still vote.
//
// A living replica goes after its successor has a vote, a dead one before: otherwise the group could lose its majority.
func nextStep(g placement.Group, members []consensus.Member, self string, caughtUp, alive bool) step {
	add, drop := missing(g, members)
	isMember, votes := false, false
	for _, m := range members {
		if add != nil && m.Replica == *add {
			isMember, votes = true, m.Votes
		}
	}
	switch {
	case add != nil && drop != nil && drop.Node == add.Node: // a node never has two replicas of a group
	case add == nil || votes:
	case !isMember:
		return step{stepAdmit, *add}
	case !caughtUp:
		return step{stepAwait, *add}
	case reads(g, *add): // its vote never comes
	case drop == nil || alive:
		return step{stepVote, *add}
	}
	switch {
	case drop != nil && drop.Node == self:
		return step{stepLeave, *drop}
	case drop != nil:
		return step{stepExpel, *drop}
	case g.Change != nil:
		return step{stepEnd, g.Change.Add}
	}
	return step{}
}

// progress is what a leader remembers of a change.
type progress struct {
	change uint64
	last   step
	sent   int64     // bytes of the snapshot for the new replica
	since  time.Time // when the step or sent last changed
}

const (
	// stepPause is the time between two steps, at least.
	stepPause = 110 * time.Millisecond
	// settlePause is the time between two questions whether a replica that has its snapshot has caught up.
	settlePause = 300 * time.Millisecond
)

// memberChanges carries out the changes of a group's members at its leader.
type memberChanges struct {
	id             uint64 // of the group
	self           string
	ctx            context.Context // ends with the replica
	log            *slog.Logger
	replica        *consensus.Replica
	peers          *peerClient
	background     *tasks.Group
	current        func() *placement.Map
	placed         func() placement.Group
	end            func(context.Context, meta.ChangeEnd) error
	confirms       func(context.Context, placement.Group) bool
	handOverTo     func(ctx context.Context, node string) error
	handOverToBest func(ctx context.Context, preferred bool) (string, error)
	advanceSplit   func(context.Context, placement.Group)

	running  atomic.Bool // a change is being carried out; it owns progress
	progress progress
}

// newMemberChanges returns the changes of a replica that has started. If the group's change is a split, advanceSplit takes its steps.
func newMemberChanges(g *group, h *handover, advanceSplit func(context.Context, placement.Group)) *memberChanges {
	return &memberChanges{
		id: g.id, self: g.self, ctx: g.ctx, log: g.log, replica: g.replica, peers: g.peers, background: &g.background, current: g.current,
		placed: g.placed, end: g.meta.endChange, confirms: g.meta.confirmsGroup, handOverTo: h.handOverTo, handOverToBest: h.handOverToBest,
		advanceSplit: advanceSplit,
	}
}

// check goes on with the change of the group, if there is one.
func (mc *memberChanges) check() {
	if !mc.replica.Leads() || !compat.At(mc.current().FeatureLevel).Elastic {
		return
	}
	placed := mc.placed()
	if add, drop := missing(placed, mc.replica.Members()); add != nil || drop != nil || placed.Change != nil {
		mc.background.StartUnlessRunning(&mc.running, mc.change)
	}
}

// change does steps until it has to wait.
func (mc *memberChanges) change() {
	ctx, cancel := context.WithTimeout(mc.ctx, 2*consensus.WriteTimeout)
	defer cancel()
	for ctx.Err() == nil && mc.replica.Leads() {
		placed := mc.placed()
		if placed.Dividing() {
			mc.advanceSplit(ctx, placed)
			return
		}
		next := mc.lookAhead(ctx, placed)
		if next.do == stepNone {
			return
		}
		err := mc.take(ctx, placed, next)
		if err != nil && !errors.Is(err, consensus.ErrTooSoon) {
			mc.log.Debug("membership change is waiting", "err", err)
			return
		}
		if err == nil && next.do != stepAwait {
			logStep(mc.log, stepNames[next.do], next.replica.Node)
		}
		pause := stepPause
		switch {
		case next.do == stepEnd || next.do == stepLeave || next.do == stepAwait && mc.replica.Sending(next.replica).Size > 0:
			return
		case next.do == stepAwait:
			pause = settlePause
		}
		tasks.Pause(ctx, pause)
	}
}

// lookAhead returns the next step, and notes the progress.
func (mc *memberChanges) lookAhead(ctx context.Context, placed placement.Group) step {
	members, caughtUp, alive := mc.replica.Members(), false, false
	var id uint64
	if placed.Change != nil {
		id = placed.Change.ID
	}
	add, drop := missing(placed, members)
	settled := func(r placement.Replica) bool {
		return mc.peers.settled(ctx, r, settling{Group: mc.id, Generation: r.Generation, End: mc.replica.Applied()})
	}
	if drop != nil {
		alive = drop.Node == mc.self || mc.peers.Reachable(drop.Node) && settled(*drop) // it may be in quarantine
	}
	if add != nil && slices.ContainsFunc(members, func(m consensus.Member) bool { return m.Replica == *add && !m.Votes }) {
		caughtUp = settled(*add)
	}
	next := nextStep(placed, members, mc.self, caughtUp, alive)
	now := progress{id, next, 0, mc.progress.since}
	if add != nil {
		now.sent = mc.replica.Sending(*add).Sent
	}
	if now != mc.progress {
		now.since = time.Now()
		mc.progress = now
	}
	return next
}

var errUnwanted = errors.New("the meta group does not confirm that the change is still wanted")

// take does a step.
func (mc *memberChanges) take(ctx context.Context, placed placement.Group, s step) error {
	if c := placed.Change; c != nil && time.Since(mc.progress.since) > timing.ChangeTimeout && s.do != stepEnd {
		mc.log.Info("membership change aborted: it makes no progress", "peer", c.Add.Node, "reason", c.Why)
		return mc.end(ctx, meta.ChangeEnd{Group: mc.id, ID: c.ID, Why: "it made no progress for " + health.Roughly(timing.ChangeTimeout.Milliseconds())})
	}
	if (s.do == stepVote || s.do == stepExpel) && !mc.confirms(ctx, placed) {
		return errUnwanted
	}
	switch s.do {
	case stepAdmit:
		return mc.replica.Admit(ctx, consensus.Member{Replica: s.replica})
	case stepVote:
		return mc.replica.Admit(ctx, consensus.Member{Replica: s.replica, Votes: true})
	case stepExpel:
		return mc.replica.Expel(ctx, s.replica)
	case stepLeave:
		_, err := mc.handOverToBest(ctx, false)
		if err != nil && placed.Change != nil && placed.Change.Add.Node != "" { // there may be no other one
			err = mc.handOverTo(ctx, placed.Change.Add.Node)
		}
		return err
	case stepEnd:
		mc.log.Info("membership change finished", "peer", s.replica.Node, "reason", placed.Change.Why)
		return mc.end(ctx, meta.ChangeEnd{Group: mc.id, ID: placed.Change.ID, Done: true})
	}
	return nil
}

// settling asks whether a replica that joins has caught up with its leader's index.
type settling struct {
	Group      uint64 `codec:"group"`
	Generation uint64 `codec:"generation"`
	End        uint64 `codec:"end"`
}

// settled asks the node of a replica.
func (c *peerClient) settled(ctx context.Context, r placement.Replica, s settling) (yes bool) {
	return c.ask(ctx, r.Node, callSettle, s, &yes) == nil && yes
}

// settle answers.
func (n *Node) settle(s settling) bool {
	var r *consensus.Replica
	if m := n.meta.Load(); s.Group == meta.Group && m != nil {
		r = m.replica
	} else if hosted := n.replicas.replicaOf(s.Group, s.Generation); hosted != nil {
		r = hosted.group.replica
	}
	if r == nil {
		return false
	}
	yes, err := r.Settle(s.End)
	if err != nil {
		n.log.Warn("a new replica cannot be recorded; check the disk", "group", s.Group, "err", err)
	}
	return yes
}
