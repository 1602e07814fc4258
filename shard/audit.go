package shard

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/raftfsm"
	"github.com/ringraft/ringraft/shard/consensus"
	"github.com/ringraft/ringraft/shard/internal/timing"
)

// Replicas of a group compare the digests of their states. If one differs, it goes into quarantine. Readers compare theirs with
// those of the voters. Nobody asks readers, so they cannot outvote a voter.
// See docs/decisions/0005-snapshots-and-digests.md.

type digestQuestion struct {
	Group uint64 `codec:"group"`
	Index uint64 `codec:"index"`
}

type digestAnswer struct {
	Known  bool   `codec:"known"` // whether the index is applied and still remembered
	Digest uint64 `codec:"digest"`
	// See party.
	Replayed bool `codec:"replayed,omitempty"`
	Doubtful bool `codec:"doubtful,omitempty"`
}

// ballot is the digest of another replica at an index, and whether that replica leads.
type ballot struct {
	digest uint64
	leader bool
}

// outvoted reports whether this replica, with digest mine, must go into quarantine. It must if more
// replicas agree on another digest than on its own. If as many do, the leader decides, since
// clients were told the leader's results.
func outvoted(mine uint64, leader bool, others []ballot) bool {
	votes := map[uint64]int{mine: 1}
	leaders := map[uint64]bool{mine: leader}
	for _, b := range others {
		votes[b.digest]++
		if b.leader {
			leaders[b.digest] = true
		}
	}
	for digest, n := range votes {
		if digest != mine && (n > votes[mine] || n == votes[mine] && leaders[digest]) {
			return true
		}
	}
	return false
}

// approvePatience is how long a snapshot waits for the digests of the other replicas.
const approvePatience = time.Second

var errStatesDiffer = errors.New("the replicas' states differ, so the last snapshot is kept for a replay")

// auditor compares the digests of one replica with those of the others. It implements consensus.Audit.
type auditor struct {
	id         uint64 // of the group
	self       string
	ctx        context.Context // ends with the replica
	log        *slog.Logger
	fsm        *raftfsm.FSM
	peers      *peerClient
	background *tasks.Group
	placed     func() placement.Group
	quarantine func(reason string)
	replay     func() // opens the replica again

	replica  atomic.Pointer[consensus.Replica] // set once it is open
	agreed   atomic.Uint64                     // the last index at which all warm replicas had the same digest
	unagreed atomic.Uint64                     // the index of the last snapshot that was written without that
	replayed atomic.Bool                       // see party

	running  atomic.Bool  // an audit is running; it owns the field below
	lastMark raftfsm.Mark // of the last audit
}

// newAuditor returns the auditor of a replica that has not started yet. All auditors of a node share pending.
func newAuditor(g *group, pending *replays) *auditor {
	au := &auditor{
		id: g.id, self: g.self, ctx: g.ctx, log: g.log, fsm: g.fsm, peers: g.peers, background: &g.background,
		placed: g.placed, quarantine: g.quarantine,
		replay: func() {
			pending.begin(g.id)
			g.reopen()
		},
	}
	au.replayed.Store(pending.end(g.id))
	return au
}

// start lets the auditor compare digests, once Raft runs.
func (au *auditor) start(r *consensus.Replica) { au.replica.Store(r) }

func (au *auditor) Agreed() uint64 { return au.agreed.Load() }

// Approve compares digests at once if the group has cold replicas. See tiebreak.go.
func (au *auditor) Approve(ctx context.Context, index uint64) error {
	digest, known := au.fsm.DigestAt(index)
	placed := au.placed()
	if len(placed.Cold) == 0 || au.replica.Load() == nil {
		return nil
	}
	isAway := func(node string) bool { return node != au.self && !au.peers.Reachable(node) }
	ctx, cancel := context.WithTimeout(ctx, approvePatience)
	defer cancel()
	for try := 0; known; try++ {
		others, all := au.ask(ctx, index)
		if differ(digest, others) {
			return errStatesDiffer
		}
		if all {
			au.noteAgreement(index)
			return nil
		}
		if slices.ContainsFunc(placed.Warm(), isAway) || timing.Retries.Pause(ctx, try) != nil {
			break
		}
	}
	au.unagreed.Store(index)
	return nil
}

func (au *auditor) noteAgreement(index uint64) {
	au.replayed.Store(false)
	for old := au.agreed.Load(); old < index; old = au.agreed.Load() {
		au.agreed.CompareAndSwap(old, index)
	}
}

func (au *auditor) isDoubtful() bool { return au.unagreed.Load() > au.agreed.Load() }

// audit compares this replica's digest with those of the others. It asks about the index that it
// had one period ago, which all others have reached unless they are behind. If all replicas agreed
// at that index already, it does not ask again.
func (au *auditor) audit() {
	if au.replica.Load().Cold() {
		return
	}
	au.background.StartUnlessRunning(&au.running, func() {
		mark := au.lastMark
		au.lastMark = au.fsm.Mark()
		if mark.Index != 0 && mark.Index > au.agreed.Load() {
			au.compare(mark)
		}
	})
}

func (au *auditor) compare(mark raftfsm.Mark) {
	others, all := au.ask(au.ctx, mark.Index)
	if differ(mark.Digest, others) {
		au.reportDifference(mark.Index, mark.Digest, others)
	} else if all {
		au.noteAgreement(mark.Index)
	}
}

// opinion is the answer of another replica.
type opinion struct {
	digestAnswer
	leads bool
}

func differ(mine uint64, others []opinion) bool {
	return slices.ContainsFunc(others, func(o opinion) bool { return o.Digest != mine })
}

// ask asks the other warm replicas for their digests, and reports whether all have answered.
func (au *auditor) ask(ctx context.Context, index uint64) (others []opinion, all bool) {
	leader := au.replica.Load().Leader()
	all = true
	for _, node := range au.placed().Warm() {
		if node == au.self {
			continue
		}
		var a digestAnswer
		err := au.peers.ask(ctx, node, callDigest, digestQuestion{au.id, index}, &a)
		if err != nil || !a.Known {
			all = false
			continue
		}
		others = append(others, opinion{a, node == leader})
	}
	return others, all
}

func (au *auditor) reportDifference(index, mine uint64, opinions []opinion) {
	var others []ballot
	for _, o := range opinions {
		others = append(others, ballot{o.Digest, o.leads})
	}
	au.log.Error("replicas differ; keep all nodes running, so that the wrong one can be found", "index", index, "digest", fmt.Sprintf("%016x", mine), "others", fmt.Sprintf("%+v", others))
	reason := fmt.Sprintf("its state differs from the other replicas' at index %d", index)
	leads := au.replica.Load().Leads()
	placed := au.placed()
	if len(placed.Cold) > 0 && len(others) == 1 && slices.Contains(placed.Warm(), au.self) {
		au.breakTie(leads, opinions[0], reason)
	} else if outvoted(mine, leads, others) {
		au.quarantine(reason)
	}
}

func (au *auditor) breakTie(leads bool, other opinion, reason string) {
	mine := party{leads: leads, replayed: au.replayed.Load(), doubtful: au.isDoubtful()}
	switch nextTieStep(mine, party{leads: other.leads, replayed: other.Replayed, doubtful: other.Doubtful}) {
	case tieReplay:
		au.log.Warn("two states differ, so this replica builds its state again from the disk")
		au.replay()
	case tieQuarantine:
		au.quarantine(reason)
	}
}

// digestAt answers the question of another replica.
func (au *auditor) digestAt(index uint64) digestAnswer {
	digest, known := au.fsm.DigestAt(index)
	return digestAnswer{Known: known, Digest: digest, Replayed: au.replayed.Load(), Doubtful: au.isDoubtful()}
}
