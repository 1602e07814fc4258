package audit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/raftfsm"
	"github.com/ringraft/ringraft/shard/internal/consensus"
	"github.com/ringraft/ringraft/shard/internal/group"
	"github.com/ringraft/ringraft/shard/internal/peercall"
	"github.com/ringraft/ringraft/shard/internal/timing"
)

// Question asks a replica for its digest at an index.
type Question struct {
	Group uint64 `codec:"group"`
	Index uint64 `codec:"index"`
}

// Answer has that digest.
type Answer struct {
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

// approveTimeout is how long a snapshot waits for the digests of the other replicas.
const approveTimeout = time.Second

var errStatesDiffer = errors.New("the replicas' states differ, so the last snapshot is kept for a replay")

// Auditor compares the digests of one replica with those of the others. It implements consensus.Audit.
type Auditor struct {
	group   *group.Group
	pending *Replays // of the node

	replica  atomic.Pointer[consensus.Replica] // set once it is open
	agreed   atomic.Uint64                     // the last index at which all warm replicas had the same digest
	unagreed atomic.Uint64                     // the index of the last snapshot that was written without that
	replayed atomic.Bool                       // see party

	running  atomic.Bool  // an audit is running; it owns the field below
	lastMark raftfsm.Mark // of the last audit
}

// New returns the auditor of a replica that has not started yet. All auditors of a node share pending.
func New(g *group.Group, pending *Replays) *Auditor {
	au := &Auditor{group: g, pending: pending}
	au.replayed.Store(pending.end(g.ID))
	return au
}

// Start lets the auditor compare digests, once Raft runs.
func (au *Auditor) Start(r *consensus.Replica) { au.replica.Store(r) }

// Agreed returns the last index at which all warm replicas had the same digest.
func (au *Auditor) Agreed() uint64 { return au.agreed.Load() }

// Approve compares digests at once if the group has cold replicas. See tiebreak.go.
func (au *Auditor) Approve(ctx context.Context, index uint64) error {
	digest, known := au.group.FSM.DigestAt(index)
	placed := au.group.Placement()
	if len(placed.Cold) == 0 || au.replica.Load() == nil {
		return nil
	}
	isAway := func(node string) bool { return !au.group.Peers.Reaches(node) }
	asking, cancel := context.WithTimeout(ctx, approveTimeout)
	defer cancel()
	for try := 0; known; try++ {
		others, all := au.ask(asking, index)
		if differ(digest, others) {
			return errStatesDiffer
		}
		if all {
			au.noteAgreement(index)
			return nil
		}
		if slices.ContainsFunc(placed.Warm(), isAway) || timing.Retries.Pause(asking, try) != nil {
			break
		}
	}
	if err := cmp.Or(ctx.Err(), au.group.Context.Err()); err != nil { // the replica may be closing for a replay, which must not load this state
		return err
	}
	au.unagreed.Store(index)
	return nil
}

func (au *Auditor) noteAgreement(index uint64) {
	au.replayed.Store(false)
	for old := au.agreed.Load(); old < index; old = au.agreed.Load() {
		au.agreed.CompareAndSwap(old, index)
	}
}

func (au *Auditor) isDoubtful() bool { return au.unagreed.Load() > au.agreed.Load() }

// Check compares this replica's digest with those of the others. It asks about the index that it
// had one period ago, which all others have reached unless they are behind. If all replicas agreed
// at that index already, it does not ask again.
func (au *Auditor) Check() {
	if au.replica.Load().Cold() {
		return
	}
	au.group.Background.StartUnlessRunning(&au.running, func() {
		mark := au.lastMark
		au.lastMark = au.group.FSM.Mark()
		if mark.Index != 0 && mark.Index > au.agreed.Load() {
			au.compare(mark)
		}
	})
}

func (au *Auditor) compare(mark raftfsm.Mark) {
	others, all := au.ask(au.group.Context, mark.Index)
	if differ(mark.Digest, others) {
		au.reportDifference(mark.Index, mark.Digest, others)
	} else if all {
		au.noteAgreement(mark.Index)
	}
}

// peerDigest is the answer of another replica.
type peerDigest struct {
	Answer
	leads bool
}

func differ(mine uint64, others []peerDigest) bool {
	return slices.ContainsFunc(others, func(o peerDigest) bool { return o.Digest != mine })
}

// ask asks the other warm replicas for their digests, and reports whether all have answered.
func (au *Auditor) ask(ctx context.Context, index uint64) (others []peerDigest, all bool) {
	leader := au.replica.Load().Leader()
	all = true
	for _, node := range au.group.Placement().Warm() {
		if node == au.group.Self {
			continue
		}
		var a Answer
		err := au.group.Peers.Ask(ctx, node, peercall.Digest, Question{au.group.ID, index}, &a)
		if err != nil || !a.Known {
			all = false
			continue
		}
		others = append(others, peerDigest{a, node == leader})
	}
	return others, all
}

func (au *Auditor) reportDifference(index, mine uint64, opinions []peerDigest) {
	var others []ballot
	for _, o := range opinions {
		others = append(others, ballot{o.Digest, o.leads})
	}
	au.group.Log.Error("replicas differ; keep all nodes running, so that the wrong one can be found", "index", index, "digest", fmt.Sprintf("%016x", mine), "others", fmt.Sprintf("%+v", others))
	reason := fmt.Sprintf("its state differs from the other replicas' at index %d", index)
	leads := au.replica.Load().Leads()
	placed := au.group.Placement()
	if len(placed.Cold) > 0 && len(others) == 1 && slices.Contains(placed.Warm(), au.group.Self) {
		au.breakTie(leads, opinions[0], reason)
	} else if outvoted(mine, leads, others) {
		au.group.Quarantine(reason)
	}
}

func (au *Auditor) breakTie(leads bool, other peerDigest, reason string) {
	mine := party{leads: leads, replayed: au.replayed.Load(), doubtful: au.isDoubtful()}
	switch nextTieStep(mine, party{leads: other.leads, replayed: other.Replayed, doubtful: other.Doubtful}) {
	case tieReplay:
		au.group.Log.Warn("two states differ, so this replica builds its state again from the disk")
		au.pending.begin(au.group.ID)
		au.group.Reopen()
	case tieQuarantine:
		au.group.Quarantine(reason)
	}
}

// DigestAt answers the question of another replica.
func (au *Auditor) DigestAt(index uint64) Answer {
	digest, known := au.group.FSM.DigestAt(index)
	return Answer{Known: known, Digest: digest, Replayed: au.replayed.Load(), Doubtful: au.isDoubtful()}
}
