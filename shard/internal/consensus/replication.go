package consensus

import (
	"errors"
	"io"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/sys/backoff"
)

// replicationTransport corrects three faults of the goroutines with which Raft replicates to each follower. See
// docs/decisions/0009-raft-facts.md.
//
//   - They outlive their term, and read the log without a lock. So a deposed leader can build a request from entries that its
//     successor has written, or from a mix of old and new ones. A follower that is still in the old term would store it.
//   - They back off for up to ten seconds after repeated errors, and nothing wakes them. So an outage must count as one error.
//   - They step back in the log after any refusal. So a follower whose disk fails would get one snapshot after another.
type replicationTransport struct {
	releasedTransport
	term    func() uint64 // the replica's current term
	replica *Replica
}

var errDeposed = errors.New("the term of the request is over")

// probePauses are the pauses between two probes of a follower that does not answer.
var probePauses = backoff.Backoff{Min: 5 * time.Millisecond, Max: 100 * time.Millisecond}

// storePauses are the pauses between two appends to a follower that cannot store them.
var storePauses = backoff.Backoff{Min: 10 * time.Millisecond, Max: 500 * time.Millisecond}

// AppendEntries sends a request of Raft. If that fails, it waits for the follower and sends it once more.
func (t replicationTransport) AppendEntries(id raft.ServerID, addr raft.ServerAddress, request *raft.AppendEntriesRequest, answer *raft.AppendEntriesResponse) error {
	if isHeartbeat(request) { // it has nothing of the log, and its backoff is short
		return t.exchange(id, addr, request, answer)
	}
	if t.replica.wakeups.answerForDormant(id, request, answer) {
		return nil
	}
	entries, err := loadEntries(t.logs, request.Entries)
	if err != nil {
		return err
	}
	request.Entries = entries // Raft goes by the request for what was sent
	// Raft takes a new term before it changes the log. So if the term still holds, the request is of this leader's log.
	if t.term() != request.Term {
		return errDeposed
	}
	err = t.exchange(id, addr, request, answer)
	if err != nil && t.awaitFollower(id, addr, request.RPCHeader, request.Term) {
		err = t.exchange(id, addr, request, answer)
	}
	for try := 0; err == nil && notStored(request, answer); try++ {
		if storePauses.Pause(t.ctx, try) != nil || !t.replicatesTo(id, request.Term) {
			return errDeposed
		}
		err = t.exchange(id, addr, request, answer)
	}
	if err == nil && answer.Success {
		t.replica.witnessFollower(id, request)
		t.replica.announcer.noteStored(id, answer)
	}
	return err
}

// exchange sends a request once, and notes that the follower has answered.
func (t replicationTransport) exchange(id raft.ServerID, addr raft.ServerAddress, request *raft.AppendEntriesRequest, answer *raft.AppendEntriesResponse) error {
	err := t.releasedTransport.AppendEntries(id, addr, request, answer)
	if err == nil && request.Term == t.term() {
		t.replica.timeouts.answered(id)
	}
	return err
}

// RequestPreVote sends nothing after a pause of this process. Followers that have paused together would replace a sound leader.
func (t replicationTransport) RequestPreVote(id raft.ServerID, addr raft.ServerAddress, request *raft.RequestPreVoteRequest, answer *raft.RequestPreVoteResponse) error {
	if t.replica.timeouts.expiredInPause() {
		return errPaused
	}
	return t.releasedTransport.RequestPreVote(id, addr, request, answer)
}

// notStored reports whether a follower has refused entries that continue its log. Raft sets NoRetryBackoff if the logs do not match.
func notStored(request *raft.AppendEntriesRequest, answer *raft.AppendEntriesResponse) bool {
	return !answer.Success && !answer.NoRetryBackoff && answer.Term == request.Term && answer.LastLog == request.PrevLogEntry
}

// replicatesTo reports whether this replica still leads in a term, and the follower is still a member.
func (t replicationTransport) replicatesTo(id raft.ServerID, term uint64) bool {
	return t.ctx.Err() == nil && t.term() == term && t.logs.leads() && hasID(t.holders.others(), id)
}

// InstallSnapshot sends a snapshot. If that fails, it returns the error only when the follower answers again.
func (t replicationTransport) InstallSnapshot(id raft.ServerID, addr raft.ServerAddress, request *raft.InstallSnapshotRequest, answer *raft.InstallSnapshotResponse, state io.Reader) error {
	if t.term() != request.Term {
		return errDeposed
	}
	t.replica.wakeups.note(id, true)
	// A leader that has only stepped down goes on, because its group may have no majority without this follower.
	wanted := func() bool { return t.term() == request.Term && hasID(t.holders.others(), id) }
	err := t.sendSnapshot(id, request, answer, state, wanted)
	if t.replica.wakeups.note(id, false) && err == nil {
		t.replica.nudge() // Raft applies the entries behind a snapshot only when the commit index rises
	}
	if err != nil {
		t.awaitFollower(id, addr, request.RPCHeader, request.Term)
		t.replica.scrubber.suspected.Store(true)
	}
	return err
}

// awaitFollower reports true as soon as a follower answers. It gives up when the term ends, the follower leaves the group, or this
// replica is closed.
func (t replicationTransport) awaitFollower(id raft.ServerID, addr raft.ServerAddress, from raft.RPCHeader, term uint64) bool {
	for try := 0; t.replicatesTo(id, term); try++ {
		if _, err := probe(t.Transport, from, id, addr); err == nil {
			return true
		}
		_ = probePauses.Pause(t.ctx, try) // the loop looks at the context
	}
	return false
}

// probe returns the term of another replica, once it has handled all earlier messages. Raft answers an append of term 0, and ignores it
// otherwise. With an index, it does not wait for the next heartbeats.
func probe(t raft.Transport, from raft.RPCHeader, id raft.ServerID, addr raft.ServerAddress) (term uint64, err error) {
	var answer raft.AppendEntriesResponse
	err = t.AppendEntries(id, addr, &raft.AppendEntriesRequest{RPCHeader: from, PrevLogEntry: 1}, &answer)
	return answer.Term, err
}

func isHeartbeat(request *raft.AppendEntriesRequest) bool {
	return request.PrevLogEntry == 0 && len(request.Entries) == 0
}
