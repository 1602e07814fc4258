package consensus

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// announceWait is how long a leader waits for more entries. Their messages would also tell
// followers what is committed. If no entry comes, it sends an announcement.
const announceWait = 5 * time.Millisecond

// lateAnnounceWait takes its place for a follower that nobody reads.
const lateAnnounceWait = 100 * time.Millisecond

// urgentFor is how long a follower counts as read after it has asked for an announcement. Its request can overtake an older answer.
const urgentFor = time.Second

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

	mu        sync.Mutex
	last      entryID
	at        time.Time // when last was committed
	timer     *time.Timer
	due       time.Time     // of the timer; zero unless it runs
	wait      time.Duration // the shortest of all followers, or less
	followers map[raft.ServerID]*listener

	work tasks.Group
	ctx  context.Context
	stop context.CancelFunc
}

// listener is a follower as its announcer sees it.
type listener struct {
	unread  bool // as of its last answer to an append
	askedAt time.Time
	told    entryID
	sending bool
}

func (l *listener) wait() time.Duration {
	if l.unread && time.Since(l.askedAt) > urgentFor {
		return lateAnnounceWait
	}
	return announceWait
}

// entryID is the index and term of a committed entry.
type entryID struct{ index, term uint64 }

func newAnnouncer(t raft.Transport, self raft.ServerID, others func() []raft.Server, lastIndex func() uint64) *announcer {
	n := &announcer{transport: t, self: self, others: others, lastIndex: lastIndex, wait: announceWait, followers: map[raft.ServerID]*listener{}}
	n.ctx, n.stop = context.WithCancel(context.Background())
	return n
}

// committed notes that this leader has committed an entry of its own term.
func (n *announcer) committed(e entryID) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.last, n.at = e, time.Now()
	n.armLocked(n.wait)
}

// armLocked lets fire run after a wait, or earlier.
func (n *announcer) armLocked(wait time.Duration) {
	due := time.Now().Add(wait)
	if n.ctx.Err() != nil || !n.due.IsZero() && !due.Before(n.due) {
		return
	}
	n.due = due
	if n.timer == nil {
		n.timer = time.AfterFunc(wait, n.fire)
	} else {
		n.timer.Reset(wait)
	}
}

// fire sends the announcement to the followers whose wait is over.
func (n *announcer) fire() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.due = time.Time{}
	others := n.others()
	maps.DeleteFunc(n.followers, func(id raft.ServerID, _ *listener) bool { return !hasID(others, id) })
	n.wait = lateAnnounceWait
	last := n.last
	for _, s := range others {
		l := n.listenerLocked(s.ID)
		n.wait = min(n.wait, l.wait())
		left := l.wait() - time.Since(n.at)
		switch {
		case l.sending, l.told == last:
		case left > 0:
			n.armLocked(left)
		case n.lastIndex() == last.index: // otherwise there are newer entries, which tell followers too
			l.told = last
			l.sending = n.work.Start(func() { n.send(s, l, last) })
		}
	}
}

func (n *announcer) listenerLocked(id raft.ServerID) *listener {
	if n.followers[id] == nil {
		n.followers[id] = new(listener)
	}
	return n.followers[id]
}

// noteStored takes a follower's answer to an append that it has stored.
func (n *announcer) noteStored(id raft.ServerID, answer *raft.AppendEntriesResponse) {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.listenerLocked(id)
	waitedLong := l.unread || n.wait > announceWait
	l.unread = answer.NoRetryBackoff
	if waitedLong && !l.unread {
		n.wait = announceWait
		n.armLocked(announceWait - time.Since(n.at))
	}
}

// Announce tells the replica on a node now what is committed, because somebody waits for that there.
func (r *Replica) Announce(node string) { r.announcer.announceTo(node) }

func (n *announcer) announceTo(node string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	last := n.last
	for _, s := range n.others() {
		if nodeOf(s.ID) == node && last.index != 0 {
			n.listenerLocked(s.ID).askedAt = time.Now()
			n.wait = announceWait
			n.work.Start(func() { n.refused(s, last) })
		}
	}
}

// send sends an announcement, within the transport's time limits. If it is lost, Raft tells the
// follower later.
func (n *announcer) send(to raft.Server, l *listener, e entryID) {
	for try := 0; try < announceTries && n.refused(to, e) && n.stands(e, announceWait<<try); try++ {
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	l.sending = false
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
