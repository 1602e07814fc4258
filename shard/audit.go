package shard

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"

	"github.com/ringraft/ringraft/internal/tasks"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/raftfsm"
	"github.com/ringraft/ringraft/shard/consensus"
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

// auditor compares the digests of one replica with those of the others.
type auditor struct {
	id         uint64 // of the group
	self       string
	ctx        context.Context // ends with the replica
	log        *slog.Logger
	fsm        *raftfsm.FSM
	replica    *consensus.Replica
	peers      *peerClient
	background *tasks.Group
	placed     func() placement.Group
	quarantine func(reason string)

	running  atomic.Bool  // an audit is running; it owns the fields below
	lastMark raftfsm.Mark // of the last audit
	audited  uint64       // the last index at which all replicas had the same digest
}

// audit compares this replica's digest with those of the others. It asks about the index that it
// had one period ago, which all others have reached unless they are behind. If all replicas agreed
// at that index already, it does not ask again.
func (au *auditor) audit() {
	inBackground(au.background, &au.running, func() {
		mark := au.lastMark
		au.lastMark = au.fsm.Mark()
		if mark.Index != 0 && mark.Index != au.audited {
			au.compare(mark)
		}
	})
}

func (au *auditor) compare(mark raftfsm.Mark) {
	others, all := au.ballots(mark.Index)
	if slices.ContainsFunc(others, func(b ballot) bool { return b.digest != mark.Digest }) {
		au.reportDifference(mark.Index, mark.Digest, others)
	} else if all {
		au.audited = mark.Index
	}
}

// ballots asks the other replicas for their digests, and reports whether all have answered.
func (au *auditor) ballots(index uint64) (others []ballot, all bool) {
	placed := au.placed()
	leader := au.replica.Leader()
	all = true
	for _, r := range placed.Replicas {
		if r.Node == au.self {
			continue
		}
		var a digestAnswer
		err := au.peers.ask(au.ctx, r.Node, callDigest, digestQuestion{au.id, index}, &a)
		if err != nil || !a.Known {
			all = false
			continue
		}
		others = append(others, ballot{a.Digest, r.Node == leader})
	}
	return others, all
}

func (au *auditor) reportDifference(index, mine uint64, others []ballot) {
	au.log.Error("replicas differ; keep all nodes running, so that the wrong one can be found", "index", index, "digest", fmt.Sprintf("%016x", mine), "others", fmt.Sprintf("%+v", others))
	if outvoted(mine, au.replica.Leads(), others) {
		reason := fmt.Sprintf("its state differs from the other replicas' at index %d", index)
		au.quarantine(reason)
	}
}

// digestAt answers the question of another replica.
func (rs *replicaSet) digestAt(q digestQuestion) digestAnswer {
	g := rs.group(q.Group)
	if g == nil {
		return digestAnswer{}
	}
	digest, known := g.fsm.DigestAt(q.Index)
	return digestAnswer{known, digest}
}
