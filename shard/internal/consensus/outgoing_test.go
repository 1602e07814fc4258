package consensus

import (
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/shard/storage"
)

// bulkyState is the size of a bulkyTally. The link of a lateFollower carries it in about two seconds.
const bulkyState = 4 << 20

// bulkyTally is a tally whose snapshot has many chunks.
type bulkyTally struct{ tally }

func (b *bulkyTally) Encode() []byte { return append(b.tally.Encode(), make([]byte, bulkyState)...) }

func (b *bulkyTally) Decode(encoded []byte) (func(), error) { return b.tally.Decode(encoded[:8]) }

// loadWatcher counts the snapshots that a machine has begun to load, and those that it is loading.
type loadWatcher struct {
	Machine
	begun, running atomic.Int32
}

func (w *loadWatcher) Load(snapshot io.Reader) (uint64, func() error, error) {
	w.begun.Add(1)
	w.running.Add(1)
	defer w.running.Add(-1)
	return w.Machine.Load(snapshot)
}

// lateFollower is a group in which the node late is getting a snapshot over a slow link.
type lateFollower struct {
	*ensemble
	sender, third *Replica
	late          string
	loads         *loadWatcher // of late
}

func newLateFollower(t *testing.T, log storage.LogKind) *lateFollower {
	t.Helper()
	machines := map[string]*loadWatcher{}
	g := &lateFollower{ensemble: newEnsemble(t, 3, staging{log: log, machine: func(node string) Machine {
		machines[node] = &loadWatcher{Machine: SmallMachine(new(bulkyTally))}
		return machines[node]
	}})}
	leader, followers := g.leader()
	g.sender = leader
	g.third = followers[0]
	g.late = followers[1].node
	g.stop(g.late)
	g.writeAndCompact()
	g.fabric.SetNodeDelay(g.late, 100*time.Millisecond)
	g.start(g.late)
	g.loads = machines[g.late]
	g.await("a part of the snapshot is sent", func() bool { return g.transfer().Sent > bulkyState/4 })
	return g
}

// writeAndCompact lets the other replicas take a snapshot, and keep only the entries that a transfer needs.
func (g *lateFollower) writeAndCompact() {
	g.t.Helper()
	for range 4 * leastTrailing {
		if err := g.sender.Do(g.t.Context(), nil).Err; err != nil {
			g.t.Fatal(err)
		}
	}
	time.Sleep(200 * time.Millisecond) // until the third has applied them
	for _, r := range []*Replica{g.sender, g.third} {
		r.host.disk.short.Store(true)
		r.Snapshot()
		g.await("a snapshot is taken", func() bool { return !r.compactor.running.Load() && snapshotIndex(g.t, r) == r.Applied() })
	}
}

func (g *lateFollower) transfer() Transfer {
	for _, x := range g.sender.host.Transfers() {
		return x
	}
	return Transfer{}
}

func (g *lateFollower) await(what string, holds func() bool) {
	g.t.Helper()
	for begun := time.Now(); !holds(); time.Sleep(10 * time.Millisecond) {
		if time.Since(begun) > 30*time.Second {
			g.close()
			g.t.Fatalf("it does not happen that %s", what)
		}
	}
}

func (g *lateFollower) breakLink() {
	g.fabric.Cut(g.sender.node, g.late)
	g.fabric.Reset(g.sender.node, g.late)
	time.Sleep(time.Second)
}

func (g *lateFollower) wantCaughtUp(with *Replica, loads int32) {
	g.t.Helper()
	g.await("the follower catches up", func() bool { return g.replicas[g.late].Applied() == with.Applied() })
	time.Sleep(time.Second)
	if got := g.loads.begun.Load(); got != loads || len(with.host.Transfers()) > 0 {
		g.t.Errorf("it began to load %d snapshots, want %d; still on their way: %v", got, loads, with.host.Transfers())
	}
}

func TestASnapshotArrivesOverALinkThatKeepsBreaking(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		g := newLateFollower(t, storage.LogShared)
		defer g.close()
		for range 3 {
			g.breakLink()
			before := g.transfer()
			if !before.Interrupted || before.To != g.late || before.From != g.sender.node || before.Size < bulkyState {
				t.Fatalf("the leader reports %+v", before)
			}
			g.writeAndCompact() // the file that is being sent is replaced
			time.Sleep(resumePatience / 2)
			g.fabric.HealAll()
			g.await("the transfer continues", func() bool { return g.transfer().Sent > before.Sent })
		}
		g.wantCaughtUp(g.sender, 1)
	})
}

func TestASnapshotContinuesWhileItsGroupHasNoMajority(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		g := newLateFollower(t, "")
		defer g.close()
		g.stop(g.third.node)
		g.breakLink()
		g.await("the leader steps down", func() bool { return !g.sender.Leads() })
		time.Sleep(20 * time.Second)
		g.fabric.HealAll()
		g.await("it leads again", g.sender.Leads)
		g.wantCaughtUp(g.sender, 1)
	})
}

func TestAFollowerWithABrokenSnapshotVotesForTheNextLeader(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		g := newLateFollower(t, "")
		defer g.close()
		g.stop(g.sender.node)
		g.await("the third replica leads", g.third.Leads)
		g.wantCaughtUp(g.third, 2)
	})
}

func TestBothEndsDropASnapshotWhoseLinkStaysBroken(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		g := newLateFollower(t, "")
		defer g.close()
		g.breakLink()
		time.Sleep(resumePatience + 5*time.Second)
		if x := g.transfer(); x.Size > 0 || g.loads.running.Load() > 0 {
			t.Errorf("the leader still has %+v, and the follower loads %d snapshots", x, g.loads.running.Load())
		}
		g.fabric.HealAll()
		g.wantCaughtUp(g.sender, 2)
	})
}

func TestALeaderWithAFullDiskDropsABrokenSnapshot(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		g := newLateFollower(t, "")
		defer g.close()
		g.breakLink()
		g.sender.host.disk.full.Store(true)
		g.writeAndCompact()
		g.await("the leader closes the replaced snapshot", func() bool { return g.transfer().Size == 0 })
		g.fabric.HealAll()
		g.wantCaughtUp(g.sender, 2)
	})
}

func TestAFollowerWithABrokenSnapshotStopsAtOnce(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		g := newLateFollower(t, "")
		defer g.close()
		g.breakLink()
		begun := time.Now()
		g.stop(g.late)
		if took := time.Since(begun); took > time.Second {
			t.Errorf("it took %v", took)
		}
		g.fabric.HealAll()
		g.start(g.late)
		g.wantCaughtUp(g.sender, 1) // by the machine before the restart
	})
}
