package peer

import (
	"time"

	"github.com/hashicorp/raft"
)

// Raft's main loop answers nothing while it syncs an append, or waits for its state machine. A leader steps down if a majority is silent
// for half a second. One long write can slow down all disks that much, and an election would only add to their work.
//
// So the transport answers a heartbeat itself while Raft has an unanswered append of the same term. That changes no state, and no read or
// write relies on the answer. Raft notes the leader's contact when it has stored the append. See docs/decisions/0029-peer-port.md.

// appending describes the appends that a replica's Raft has not answered yet. The replica's lock guards it.
type appending struct {
	count int
	term  uint64    // the highest since count was 0
	since time.Time // when Raft could begin with the oldest
}

func (a *appending) begin(term uint64) {
	if a.count == 0 {
		a.term = 0
		a.since = time.Now()
	}
	a.count++
	a.term = max(a.term, term)
}

func (a *appending) end() {
	a.count--
	a.since = time.Now()
}

// excuses reports whether Raft works for the leader of a term. That ends when the leader gives the append up, since the disk may hang.
func (a *appending) excuses(term uint64) bool {
	return a.count > 0 && term == a.term && time.Since(a.since) < appendTimeout
}

// promptBeat is prompt for a heartbeat.
func (r *replica) promptBeat(request *raft.AppendEntriesRequest) (<-chan raft.RPCResponse, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !isHeartbeat(request) || !r.appending.excuses(request.Term) {
		return r.promptLocked(request, nil)
	}
	if len(r.rpcs) == 0 { // Raft needs one if it fails to store the append. More would fill its queue
		if _, err := r.promptLocked(request, nil); err != nil {
			return nil, err
		}
	}
	responses := make(chan raft.RPCResponse, 1)
	responses <- raft.RPCResponse{Response: &raft.AppendEntriesResponse{RPCHeader: r.header(), Term: request.Term, Success: true}}
	return responses, nil
}

func (r *replica) endAppend() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.appending.end()
}
