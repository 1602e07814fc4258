package consensus

import (
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/storage"
)

// largeGroup has three replicas that claim a large state. Each snapshot takes writeTime.
type largeGroup struct {
	*ensemble
	writeTime time.Duration
	sendTime  time.Duration

	writing, overlaps, written, sent atomic.Int64
}

const (
	largeState = 4 << 20
	largeEntry = 16 << 10
)

// slowMachine writes its snapshots in the writeTime of a group.
type slowMachine struct {
	Machine
	group *largeGroup
}

func (m slowMachine) Snapshot() (raft.FSMSnapshot, error) {
	s, err := m.Machine.Snapshot()
	return slowSnapshot{s, m.group}, err
}

type slowSnapshot struct {
	raft.FSMSnapshot
	group *largeGroup
}

func (s slowSnapshot) Persist(sink raft.SnapshotSink) error {
	g := s.group
	if g.writing.Add(1) > 1 {
		g.overlaps.Add(1)
	}
	time.Sleep(g.writeTime)
	g.writing.Add(-1)
	g.written.Add(1)
	return s.FSMSnapshot.Persist(sink)
}

// slowSender sends snapshots in the sendTime of a group.
type slowSender struct {
	raft.Transport
	group *largeGroup
}

func (t slowSender) InstallSnapshot(id raft.ServerID, addr raft.ServerAddress, request *raft.InstallSnapshotRequest, answer *raft.InstallSnapshotResponse, state io.Reader) error {
	time.Sleep(t.group.sendTime)
	err := t.Transport.InstallSnapshot(id, addr, request, answer, state)
	if err == nil && answer.Success {
		t.group.sent.Add(1)
	}
	return err
}

func (g *largeGroup) begin(t *testing.T, log storage.LogKind) (leader *Replica, followers []*Replica) {
	g.ensemble = newEnsemble(t, 3, staging{
		stateBytes: largeState, log: log,
		machine: func(string) Machine { return slowMachine{SmallMachine(new(tally)), g} },
		wrap:    func(inner raft.Transport) raft.Transport { return slowSender{inner, g} },
	})
	return g.leader()
}

// write appends entries of so many bytes in total.
func (g *largeGroup) write(leader *Replica, bytes int) {
	g.t.Helper()
	for range bytes / largeEntry {
		if err := leader.Do(g.t.Context(), make([]byte, largeEntry)).Err; err != nil {
			g.t.Fatal(err)
		}
	}
	time.Sleep(100 * time.Millisecond) // until followers have applied them
}

// snapshotAll makes a snapshot due at all replicas at the same instant.
func (g *largeGroup) snapshotAll() {
	for _, r := range g.replicas {
		r.compactor.snapshot(inTurn)
	}
}

func (g *largeGroup) wantCaughtUp(node string, leader *Replica, snapshots int64) {
	g.t.Helper()
	if got := g.replicas[node].Applied(); got != leader.Applied() || g.sent.Load() != snapshots {
		g.t.Errorf("%s is at entry %d after %d snapshots, want %d after %d", node, got, g.sent.Load(), leader.Applied(), snapshots)
	}
}

func TestReplicasTakeTheirSnapshotsInTurn(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		g := &largeGroup{writeTime: 10 * time.Second}
		leader, _ := g.begin(t, "")
		defer g.close()
		for range 5 {
			g.write(leader, largeEntry)
			g.snapshotAll()
			time.Sleep(35 * time.Second)
		}
		if g.written.Load() != 15 || g.overlaps.Load() != 0 {
			t.Errorf("%d snapshots, of which %d began beside another; want 15 and 0", g.written.Load(), g.overlaps.Load())
		}
	})
}

func TestTheWaitForATurnIsBounded(t *testing.T) {
	for name, end := range map[string]func(*largeGroup, *Replica){
		"the log has doubled": func(g *largeGroup, leader *Replica) { g.write(leader, overdue*largeState) },
		"somebody asks":       func(_ *largeGroup, leader *Replica) { leader.Snapshot() },
		"the disk is short":   func(_ *largeGroup, leader *Replica) { leader.host.disk.short.Store(true) },
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				g := new(largeGroup)
				leader, followers := g.begin(t, "")
				defer g.close()
				followers[0].host.turn.claims.Add(1) // its snapshot hangs
				leader.compactor.snapshot(inTurn)
				time.Sleep(10 * time.Second)
				before := g.written.Load()
				end(g, leader)
				time.Sleep(time.Second)
				if before != 0 || g.written.Load() != 1 {
					t.Errorf("%d snapshots before and %d after, want 0 and 1", before, g.written.Load())
				}
			})
		})
	}
}

func TestDamageHurriesASnapshotThatWaitsForItsTurn(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		g := new(largeGroup)
		leader, followers := g.begin(t, storage.LogShared)
		defer g.close()
		leader.Snapshot()
		g.write(leader, largeEntry)
		followers[0].host.turn.claims.Add(1)
		leader.compactor.snapshot(inTurn)
		leader.store.Snapshots.Discard()
		leader.scrubber.scrub(time.Hour)
		found := leader.Status().SnapshotDamaged
		time.Sleep(time.Second)
		leader.scrubber.scrub(time.Hour)
		if !found || leader.Status().SnapshotDamaged || g.written.Load() != 2 {
			t.Errorf("found: %t, still damaged: %t, after %d snapshots; want it repaired by the second", found, leader.Status().SnapshotDamaged, g.written.Load())
		}
	})
}

// The leader changes meanwhile, so a former follower must have kept the entries. The log is shortened once they are not needed any more.
func TestAFollowerThatWasAwayCatchesUpFromTheLog(t *testing.T) {
	for name, tc := range map[string]struct {
		log       storage.LogKind
		missed    int
		shortDisk bool
		snapshots int64
	}{
		"less than the state":            {log: storage.LogShared, missed: largeState * 9 / 10},
		"in a log that must be measured": {missed: largeState * 9 / 10},
		"more than the state":            {missed: largeState * 11 / 10, snapshots: 1},
		"without room on the disk":       {missed: largeState / 2, shortDisk: true, snapshots: 1},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				g := new(largeGroup)
				leader, followers := g.begin(t, tc.log)
				defer g.close()
				away, heir := followers[0].node, followers[1]
				g.write(leader, largeState)
				g.stop(away)
				g.write(leader, tc.missed)
				heir.host.disk.short.Store(tc.shortDisk)
				heir.compactor.applied.bytes.Store(1 << 40) // as with entries so large that a snapshot keeps only leastTrailing
				heir.Snapshot()
				time.Sleep(time.Second)
				if kept := logBytes(t, heir.store.Logs); kept > largeState {
					t.Errorf("the log keeps %d bytes, want at most %d", kept, largeState)
				}
				g.stop(leader.node)
				g.start(away)
				time.Sleep(20 * time.Second)
				g.wantCaughtUp(away, heir, tc.snapshots)
				g.start(leader.node)
				time.Sleep(5 * time.Second)
				heir.compactor.trimLog()
				time.Sleep(time.Second)
				if kept := heir.logs.length(); kept > leastTrailing+1 {
					t.Errorf("the log keeps %d entries that nobody needs", kept)
				}
			})
		})
	}
}

func TestANewReplicaNeedsOneSnapshotUnderConstantWrites(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		g := &largeGroup{sendTime: 20 * time.Second}
		leader, _ := g.begin(t, "")
		defer g.close()
		compact := func() {
			g.write(leader, largeState/2)
			leader.compactor.applied.bytes.Store(1 << 40) // see above
			g.snapshotAll()
			time.Sleep(5 * time.Second)
		}
		compact()
		g.join("n4")
		if err := leader.Admit(t.Context(), Member{Replica: placement.Replica{Node: "n4", Generation: 1}}); err != nil {
			t.Fatal(err)
		}
		for range 10 {
			compact()
		}
		g.wantCaughtUp("n4", leader, 1)
	})
}

// smallDisk holds the log of one replica, and a snapshot of the state's size.
type smallDisk struct {
	Store
	free func() int64
}

func (d smallDisk) Room() storage.Room {
	const reserve = 16 << 20
	free := d.free()
	return storage.Room{Writes: free - reserve, Snapshots: free - reserve/8}
}

// paddedTally is a state of a fixed size.
type paddedTally struct {
	tally
	size int
}

func (p *paddedTally) Encode() []byte { return make([]byte, p.size) }

func (p *paddedTally) Decode([]byte) (func(), error) { return nil, errors.ErrUnsupported }

func TestTheLogIsCompactedWhileASnapshotFits(t *testing.T) {
	const state, written = 40 << 20, 400 << 20
	for name, tc := range map[string]struct {
		size        int64
		least, most int // snapshots
	}{
		"a large disk":        {1 << 30, 1, 1},
		"a small disk":        {240 << 20, 4, 10},
		"a disk that is full": {110 << 20, 40, written / (state / worthShare)},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				var r *Replica
				disk := smallDisk{newMemory(t), func() int64 { return tc.size - state - int64(logBytes(t, r.store.Logs)) }}
				r = openLeader(t, newLoneHost(t, disk, 0), 1, &paddedTally{size: state}, Config{StateBytes: func() int64 { return state }})
				defer r.Close()
				r.Snapshot()
				time.Sleep(time.Minute)
				indexes := map[uint64]bool{snapshotIndex(t, r): true}
				entry := make([]byte, 1<<20)
				for range written / len(entry) {
					if err := r.raft.Apply(entry, 0).Error(); err != nil {
						t.Fatal(err)
					}
					if room := disk.Room(); room.Snapshots < state {
						t.Fatalf("a snapshot no longer fits: %+v", room)
					}
					r.host.checkDisk([]*Replica{r})
					r.maintain()
					time.Sleep(time.Second)
					indexes[snapshotIndex(t, r)] = true
				}
				if n := len(indexes) - 1; n < tc.least || n > tc.most {
					t.Errorf("%d snapshots, want %d to %d", n, tc.least, tc.most)
				}
			})
		})
	}
}

func TestASnapshotWaitsUntilItFits(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var state atomic.Int64
		state.Store(64 << 20)
		disk := smallDisk{newMemory(t), func() int64 { return 10 << 20 }}
		r := openLeader(t, newLoneHost(t, disk, 0), 1, new(tally), Config{StateBytes: state.Load})
		defer r.Close()
		appendSmall(t, r, 2*leastEntries)
		r.host.checkDisk([]*Replica{r})
		maintainLater(r)
		maintainLater(r)
		before := snapshotIndex(t, r)
		state.Store(4 << 20) // keys are deleted
		maintainLater(r)
		if before != 0 || snapshotIndex(t, r) == 0 {
			t.Errorf("snapshots at %d and then %d, want none and then one", before, snapshotIndex(t, r))
		}
	})
}

func TestASmallNodeWritesOneSnapshotAtATime(t *testing.T) {
	for memory, overlaps := range map[int64]int64{soleSnapshotMemory: 0, 2 * soleSnapshotMemory: 1} {
		bubble.Test(t, func(t *testing.T) {
			host := newLoneHost(t, newMemory(t), 0)
			host.snapshots.preserved.limit = memory
			g := &largeGroup{writeTime: 10 * time.Second}
			for group := range uint64(2) {
				r, err := host.Open(Config{
					Group: group + 1, Generation: 1, Members: membersOn("n1"), Blank: blank,
					Machine: slowMachine{SmallMachine(new(tally)), g}, StateBytes: func() int64 { return largeState },
				})
				if err != nil {
					t.Fatal(err)
				}
				defer r.Close()
				time.Sleep(3 * time.Second)
				appendSmall(t, r, 1)
				r.Snapshot()
			}
			time.Sleep(time.Minute)
			if g.written.Load() != 2 || g.overlaps.Load() != overlaps {
				t.Errorf("%d bytes: %d snapshots, of which %d began beside another; want 2 and %d", memory, g.written.Load(), g.overlaps.Load(), overlaps)
			}
		})
	}
}
