package consensus

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// announceWait is how long a leader waits for more entries. Their messages would also tell
// followers what is committed. If no entry comes, it sends an announcement.
const announceWait = 5 * time.Millisecond

// announceTries is how often to repeat an announcement that a follower refuses because it does not
// have the entry yet. This happens if both wait for a new connection. Each pause is twice as long
// as the one before. Together they take more than a second.
const announceTries = 9

// announcer tells followers that the last entry of a burst is committed. Raft itself would tell
// them after its CommitTimeout. A short CommitTimeout would cost idle groups too much.
//
// An announcement is an AppendEntries message without entries. It names one committed entry twice:
// as the entry that must come before, and as the end of what is committed. It is sent only after
// this replica has committed an entry of its own term. So a follower that accepts the message has
// the entry, and the message stays true however late it arrives, and whoever leads by then.
type announcer struct {
	transport raft.Transport
	self      raft.ServerID
	others    func() []raft.Server // followers, voting or not
	lastIndex func() uint64        // returns the last index of the log

	mu      sync.Mutex
	last    entryID
	at      time.Time // when last was committed
	armed   *time.Timer
	sending map[raft.ServerID]bool

	work tasks.Group
	ctx  context.Context
	stop context.CancelFunc
}

// entryID is the index and term of a committed entry.
type entryID struct{ index, term uint64 }

func newAnnouncer(t raft.Transport, self raft.ServerID, others func() []raft.Server, lastIndex func() uint64) *announcer {
	n := &announcer{transport: t, self: self, others: others, lastIndex: lastIndex, sending: map[raft.ServerID]bool{}}
	n.ctx, n.stop = context.WithCancel(context.Background())
	return n
}

// committed notes that this leader has committed an entry of its own term.
func (n *announcer) committed(e entryID) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.last, n.at = e, time.Now()
	n.armLocked(announceWait)
}

func (n *announcer) armLocked(wait time.Duration) {
	if n.armed == nil && n.ctx.Err() == nil {
		n.armed = time.AfterFunc(wait, n.fire)
	}
}

// fire sends an announcement if the burst is over.
func (n *announcer) fire() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.armed = nil
	switch left := announceWait - time.Since(n.at); {
	case left > 0:
		n.armLocked(left)
	case n.lastIndex() == n.last.index: // otherwise there are newer entries, which tell followers too
		n.sendLocked()
	}
}

// sendLocked sends the announcement to all followers that do not have one in progress.
func (n *announcer) sendLocked() {
	for _, s := range n.others() {
		if n.sending[s.ID] {
			continue
		}
		last := n.last
		n.sending[s.ID] = n.work.Start(func() { n.send(s, last) })
	}
}

// Announce tells the replica on a node now what is committed, because somebody waits for that there.
func (r *Replica) Announce(node string) {
	n := r.announcer
	n.mu.Lock()
	last := n.last
	n.mu.Unlock()
	for _, s := range n.others() {
		if nodeOf(s.ID) == node && last.index != 0 {
			n.work.Start(func() { n.refused(s, last) })
		}
	}
}

// send sends an announcement, within the transport's time limits. If it is lost, Raft tells the
// follower later.
func (n *announcer) send(to raft.Server, e entryID) {
	for try := 0; try < announceTries && n.refused(to, e) && n.stands(e, announceWait<<try); try++ {
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.sending, to.ID)
	if n.last != e {
		n.armLocked(announceWait) // perhaps a newer entry was committed meanwhile, of which this follower was not told
	}
}

// refused sends an announcement, and reports whether the follower does not have the entry.
func (n *announcer) refused(to raft.Server, e entryID) bool {
	var answer raft.AppendEntriesResponse
	addr := []byte(n.transport.LocalAddr())
	err := n.transport.AppendEntries(to.ID, to.Address, &raft.AppendEntriesRequest{
		RPCHeader:    raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(n.self), Addr: addr},
		Term:         e.term,
		PrevLogEntry: e.index, PrevLogTerm: e.term, LeaderCommitIndex: e.index,
	}, &answer)
	return err == nil && !answer.Success && answer.Term <= e.term
}

// stands waits for a while, and reports whether e is still the last committed entry.
func (n *announcer) stands(e entryID, while time.Duration) bool {
	if !tasks.Pause(n.ctx, while) {
		return false
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.last == e
}

// close waits for announcements in progress. They end with the transport.
func (n *announcer) close() {
	n.stop()
	_ = n.work.Close(context.Background())
}
