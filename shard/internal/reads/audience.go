package reads

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/shard/internal/peercall"
)

// A follower that nobody reads lets its leader announce commits late, which saves a round of messages. Its first reader then asks for the
// announcement. See docs/decisions/0013-fast-elections.md.

// audienceLinger is how long a replica counts as read. A watcher reads again within op.MaxWait.
const audienceLinger = 2 * op.MaxWait * time.Millisecond

// audience knows whether anybody reads a replica. Steady readers only load its fields.
type audience struct {
	read   atomic.Bool // since the last append
	waived atomic.Bool // the leader may hold back an announcement

	mu       sync.Mutex
	lastRead time.Time     // rounded up to the next append
	catchUp  chan struct{} // closed when the follower has what was held back; nil unless it waits for that
}

// waive reports whether the commit of the entries that were just stored may be announced late.
func (a *audience) waive() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.read.Load() {
		a.read.Store(false)
		a.lastRead = time.Now()
	}
	if time.Since(a.lastRead) < audienceLinger {
		return false
	}
	a.waived.Store(true)
	return !a.read.Load() // a reader may have missed waived
}

// NoteReader must come before each look at the state, and each wait for it. It returns nil if no commit was held back. Otherwise the
// channel is closed when the state has caught up, or after viewTimeout.
func (r *Replica) NoteReader() (caughtUp <-chan struct{}) {
	a := &r.audience
	if !a.read.Load() {
		a.read.Store(true)
	}
	if !a.waived.Load() {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.catchUp != nil {
		return a.catchUp
	}
	received := r.freshness.received.Load()
	started := r.group.FSM.Applied() < received && r.hasRemoteLeader() && r.group.Background.Start(func() { r.fetchCommit(received) })
	if !started {
		a.waived.Store(false)
		return nil
	}
	a.catchUp = make(chan struct{})
	return a.catchUp
}

// awaitLateCommit is NoteReader for a caller that may block.
func (r *Replica) awaitLateCommit() {
	caughtUp := r.NoteReader()
	if caughtUp != nil {
		<-caughtUp
	}
}

func (r *Replica) fetchCommit(index uint64) {
	ctx, cancel := context.WithTimeout(r.group.Context, viewTimeout)
	defer cancel()
	r.askToAnnounce(ctx)
	_ = r.group.FSM.Wait(ctx, index) // a weak read needs no leader
	a := &r.audience
	a.mu.Lock()
	defer a.mu.Unlock()
	a.waived.Store(false)
	close(a.catchUp)
	a.catchUp = nil
}

func (r *Replica) hasRemoteLeader() bool {
	leader := r.group.Raft.Leader()
	return leader != "" && leader != r.group.Self
}

// askToAnnounce does not wait for the answer, because an announcement may be on its way already.
func (r *Replica) askToAnnounce(ctx context.Context) {
	g := r.group
	if r.hasRemoteLeader() {
		g.Background.Start(func() { _ = g.Peers.Ask(ctx, g.Raft.Leader(), peercall.Announce, g.ID, new(bool)) })
	}
}

// mayAnnounceLate is consensus.Config.Unread. An entry without marks, such as a split, concerns the node itself.
func (r *Replica) mayAnnounceLate() bool {
	return r.freshness.unmarked.Load() <= r.group.FSM.Applied() && r.audience.waive()
}
