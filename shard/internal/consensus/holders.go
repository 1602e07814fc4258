package consensus

import (
	"context"
	"maps"
	"math"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// A replica with a lease answers reads from its own state, see lease.go. The leader calls it a
// holder, and shows a write to nobody before all holders have its entry in their logs. So a holder
// knows of every write that somebody may have seen.
//
// An entry that is committed, and that all holders have, is released. Until then
//
//   - the leader does not apply it, and so answers nobody, see replicaFSM, and
//   - followers are not told that it is committed, see releasedTransport.
//
// Package freshmodel has a model of this. Decision 0041 explains it.

const (
	// recallAfter is how long a leader waits for a holder before it asks for the lease back.
	recallAfter = 10 * time.Millisecond
	// slowTime is how long a replica gets no lease after a leader had to wait for it.
	slowTime = time.Second
)

// holders are what a leader knows of the leases of the other replicas. After its leadership it still
// waits for them with entries that it has committed.
type holders struct {
	others func() []raft.Server                            // all other replicas
	recall func(id raft.ServerID, term uint64, grants int) // asks for a lease back, in the background, see returned

	laggards laggards

	mu      sync.Mutex
	changed *sync.Cond
	term    uint64 // the last one that this replica has led
	byID    map[raft.ServerID]*holder
	older   time.Time // when the last lease of older terms ends, which any replica may have
	free    string    // but for the one on this node
	last    time.Time // no lease ends after this time
	passed  [2]passage
	told    uint64 // a leader has told this replica that this entry is committed, so it was released
	closed  bool
}

// holder is a replica that may have a lease.
type holder struct {
	has    uint64    // the last entry that it has acknowledged in this term
	until  time.Time // when its lease ends
	grants int       // leases that it got in this term
	line   lifeline  // on which it asked for them
	slow   time.Time // when the leader last had to wait for it
	barred bool      // it gets no lease, since it is leaving the group or has left it

	awaitedSince time.Time // when the first append after its last acknowledgement was sent, or zero
}

// passage is an entry that was released, and when.
type passage struct {
	index uint64
	at    time.Time
}

func newHolders(others func() []raft.Server, recall func(raft.ServerID, uint64, int)) *holders {
	h := &holders{others: others, recall: recall, byID: map[raft.ServerID]*holder{}}
	h.changed = sync.NewCond(&h.mu)
	return h
}

// lead notes that this replica leads in a term. Until inherit knows better, all others may have
// leases of older leaders.
func (h *holders) lead(term uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if term > h.term {
		h.term, h.older, h.free = term, time.Now().Add(leaseWait), ""
		h.last = h.older
		clear(h.byID)
	}
}

// inherit notes that no leader of an older term was confirmed after a time.
//
// free is a node that has no lease, or "". inherit returns true if it is no use to ask again.
func (h *holders) inherit(term uint64, confirmed time.Time, free string) (final bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if term != h.term {
		return true
	}
	if end := confirmed.Add(leaseWait); end.Before(h.older) {
		h.older = end
	}
	h.free = free
	for id, x := range h.byID {
		if x.grants == 0 {
			x.until = h.inheritedLocked(id)
		}
	}
	h.changed.Broadcast()
	return free != "" || !time.Now().Before(h.older)
}

// inheritedLocked returns when leases end that a replica may have from older leaders.
func (h *holders) inheritedLocked(id raft.ServerID) time.Time {
	if nodeOf(id) == h.free {
		return time.Time{}
	}
	return h.older
}

func (h *holders) ofLocked(id raft.ServerID) *holder {
	x := h.byID[id]
	if x == nil {
		x = &holder{until: h.inheritedLocked(id)}
		h.byID[id] = x
	}
	return x
}

// grant makes the replica on a node a holder. quiet is the number of the connection whose end ends the
// lease. It returns false if this replica does not lead in that term any more, or if the other one is
// too slow.
func (h *holders) grant(term uint64, node string, quiet uint64) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, s := range h.others() {
		if nodeOf(s.ID) != node {
			continue
		}
		x := h.ofLocked(s.ID)
		if term != h.term || x.barred || time.Since(x.slow) < slowTime || x.has < h.passed[0].index {
			return false
		}
		h.last = time.Now().Add(leaseWait)
		x.until = h.last
		x.grants++
		x.line.use(quiet)
		return true
	}
	return false
}

// bar gives a replica no lease in this term until admit, and returns when its last one has ended.
func (h *holders) bar(id raft.ServerID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for !h.closed {
		x := h.ofLocked(id)
		x.barred = true
		left := time.Until(x.until)
		if left <= 0 {
			return
		}
		h.waitLocked(left)
	}
}

// forget removes replicas that are no members any more.
func (h *holders) forget() {
	h.mu.Lock()
	defer h.mu.Unlock()
	members := h.others()
	maps.DeleteFunc(h.byID, func(id raft.ServerID, _ *holder) bool { return !hasID(members, id) })
}

// admit allows leases to a replica that joins, even if it was barred before.
func (h *holders) admit(id raft.ServerID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ofLocked(id).barred = false
}

// farewell notes that a node has ended a quiet connection. What older leaders gave to its replica can
// still last.
func (h *holders) farewell(node string, quiet uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for id, x := range h.byID {
		if nodeOf(id) == node && x.line.ends(quiet) {
			x.until = h.inheritedLocked(id)
			h.changed.Broadcast()
		}
	}
}

// returned notes that a replica has no lease any more, unless it got one since it was asked for it.
func (h *holders) returned(id raft.ServerID, term uint64, grants int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if x := h.ofLocked(id); term == h.term && x.grants == grants {
		x.until = time.Time{}
		h.changed.Broadcast()
	}
}

// acknowledged notes that a replica has all entries of a term's leader up to an index.
func (h *holders) acknowledged(id raft.ServerID, term, index uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	x := h.ofLocked(id)
	x.awaitedSince = time.Time{}
	if term == h.term && index > x.has {
		x.has = index
		h.changed.Broadcast()
	}
}

// tell notes that a leader has told this replica that an entry is committed.
func (h *holders) tell(index uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if index > h.told {
		h.told = index
		h.changed.Broadcast()
	}
}

// await waits until a committed entry is released. It returns false if the replica is closed before.
func (h *holders) await(index uint64) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	began, recalled := time.Now(), false
	for now := began; !h.closed && index > h.told; now = time.Now() {
		id, x := h.slowestLocked(now)
		if x == nil || x.has >= index {
			h.passLocked(index, now)
			return true
		}
		if now.Sub(began) >= recallAfter {
			if x.slow = now; !recalled {
				recalled = true
				h.recall(id, h.term, x.grants)
			}
		}
		h.waitLocked(min(x.until.Sub(now), recallAfter))
	}
	return !h.closed
}

// passLocked notes that an entry is released. grant needs one that was released a while ago.
func (h *holders) passLocked(index uint64, now time.Time) {
	if now.Sub(h.passed[1].at) > recallAfter {
		h.passed = [2]passage{h.passed[1], {index, now}}
	}
}

// waitLocked waits for a change, at most for d. It releases the lock meanwhile.
func (h *holders) waitLocked(d time.Duration) {
	timer := time.AfterFunc(d, h.wake)
	h.changed.Wait()
	timer.Stop()
}

func (h *holders) wake() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.changed.Broadcast()
}

// released returns the last index up to which all holders have the entries.
func (h *holders) released() uint64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	if _, x := h.slowestLocked(time.Now()); x != nil {
		return x.has
	}
	return math.MaxUint64
}

// slowestLocked returns the holder that has the fewest entries, or nil if there are no holders.
func (h *holders) slowestLocked(now time.Time) (id raft.ServerID, slowest *holder) {
	if !now.Before(h.last) {
		return "", nil
	}
	for _, s := range h.others() {
		if x := h.ofLocked(s.ID); now.Before(x.until) && (slowest == nil || x.has < slowest.has) {
			id, slowest = s.ID, x
		}
	}
	return id, slowest
}

func (h *holders) close() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.closed = true
	h.changed.Broadcast()
}

// releasedTransport tells followers only of commits that are on this disk and released. Otherwise
// followers could apply an entry that this replica loses in a crash, or show it before a holder has
// it.
type releasedTransport struct {
	Transport
	logs    *aheadLogs
	holders *holders
	moves   *moves // nil if the state is small
	ctx     context.Context
	// commitLimit returns up to which index followers may apply, see [Replica.commitLimit].
	commitLimit func() uint64
}

func newReleasedTransport(ctx context.Context, t Transport, logs *aheadLogs, h *holders, m *moves, commitLimit func() uint64) releasedTransport {
	return releasedTransport{t, logs, h, m, ctx, commitLimit}
}

// AppendEntries sends a request of Raft.
func (t releasedTransport) AppendEntries(id raft.ServerID, addr raft.ServerAddress, request *raft.AppendEntriesRequest, answer *raft.AppendEntriesResponse) error {
	if isHeartbeat(request) {
		return t.Transport.AppendEntries(id, addr, request, answer)
	}
	request.LeaderCommitIndex = min(request.LeaderCommitIndex, t.logs.durable())
	if removesEarly(request, id) {
		return errRemovalUncommitted
	}
	t.holders.lead(request.Term)
	request.LeaderCommitIndex = min(request.LeaderCommitIndex, t.holders.released())
	request.LeaderCommitIndex = min(request.LeaderCommitIndex, t.commitLimit())
	sent := time.Now()
	t.holders.expect(id, sent)
	err := t.Transport.AppendEntries(id, addr, request, answer)
	if err == nil && answer.Success {
		if len(request.Entries) > 0 {
			t.holders.laggards.noteAppend(nodeOf(id), sent)
		}
		end := request.PrevLogEntry + uint64(len(request.Entries)) // the transport cuts a long request to what it has sent
		t.holders.acknowledged(id, request.Term, end)
		t.logs.transfers.reached(id, end)
	}
	return err
}

// AppendEntriesPipeline returns an error, because a pipeline would bypass AppendEntries.
func (t releasedTransport) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}
