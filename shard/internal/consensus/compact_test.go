package consensus

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/shard/storage"
	"github.com/ringraft/ringraft/transport/peer"
)

func TestTrailingEntriesFitTheirBytes(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		entries, bytes int64
		want           uint64
	}{
		"nothing applied": {0, 0, leastTrailing},
		"small entries":   {1 << 20, 64 << 20, mostTrailing},
		"of 64 KiB":       {1 << 10, 64 << 20, keepBytes / (64 << 10)},
		"of 16 MiB":       {4, 64 << 20, leastTrailing},
	} {
		var a appliedLog
		a.entries.Store(tc.entries)
		a.bytes.Store(tc.bytes)
		if got := a.trailing(); got != tc.want {
			t.Errorf("%s: %d, want %d", name, got, tc.want)
		}
	}
}

func TestLargeEntriesAreCompactedAtHalfTheAllowedReplay(t *testing.T) {
	t.Parallel()
	const logged = 64 << 20
	for name, tc := range map[string]struct {
		share, replay int64
		want          bool
	}{
		"small state":         {share: logged, want: true},
		"twice the log":       {share: logged, replay: 2 * logged, want: true},
		"over twice the log":  {share: logged, replay: 2*logged + 2},
		"the share is larger": {share: logged + 1},
	} {
		var a appliedLog
		a.bytes.Store(logged)
		if got := a.large(tc.share, tc.replay); got != tc.want {
			t.Errorf("%s: too large is %v, want %v", name, got, tc.want)
		}
	}
}

func TestReplicasShareTheLog(t *testing.T) {
	t.Parallel()
	for replicas, want := range map[int]int64{0: mostShare, 1: mostShare, 4: nodeLogBytes / 4, 8: nodeLogBytes / 8, 16: nodeLogBytes / 16, 64: leastShare} {
		if got := logShare(replicas); got != want {
			t.Errorf("%d replicas: %d bytes each, want %d", replicas, got, want)
		}
	}
}

// TestLargeEntriesDoNotFillTheLog writes far more than a log may keep, in far fewer
// entries than a log may have.
func TestLargeEntriesDoNotFillTheLog(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		r := openAlone(t, newMemory(t), new(tally), 1<<20)
		defer r.Close()
		entry := make([]byte, 1<<20)
		var most int
		for i := range 300 {
			if i%10 == 0 {
				r.maintain() // as a host does
			}
			if err := r.raft.Apply(entry, time.Second).Error(); err != nil {
				t.Fatal(err)
			}
			time.Sleep(50 * time.Millisecond)
			most = max(most, logBytes(t, r.store.Logs))
		}
		if bound := leastShare + keepBytes + 16<<20; most > bound {
			t.Errorf("the log grew to %d bytes, want at most %d", most, bound)
		}
	})
}

// TestRestartsDoNotAddUp: a process that never lives for SnapshotInterval has no more to apply again
// than one that lives for long, and no longer log.
func TestRestartsDoNotAddUp(t *testing.T) {
	const lives, perLife = 40, 30
	for name, tc := range map[string]struct {
		size  int // of an entry
		after uint64
		most  int // entries
	}{
		"small entries are counted": {1000, 200, 200 + 2*perLife},
		"large ones by their bytes": {leastReplay / perLife, 1 << 20, 3 * perLife},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				store, again := newMemory(t), 0
				for range lives {
					machine := new(replayed)
					r := openAlone(t, store, machine, tc.after)
					again = max(again, machine.entries)
					r.maintain() // as a host does
					for range perLife {
						if err := r.raft.Apply(make([]byte, tc.size), time.Second).Error(); err != nil {
							t.Fatal(err)
						}
					}
					if err := r.Close(); err != nil {
						t.Fatal(err)
					}
				}
				r := openAlone(t, store, new(tally), tc.after)
				defer r.Close()
				if again < perLife || again > tc.most {
					t.Errorf("%d entries were applied again, want %d to %d", again, perLife, tc.most)
				}
				kept, most := logBytes(t, r.store.Logs), tc.most*tc.size+min(keepBytes, tc.size*int(tc.after)/4)
				if kept > most {
					t.Errorf("the log has %d bytes, want at most %d", kept, most)
				}
			})
		})
	}
}

func TestSnapshotWaitsUntilTheReplayCostsTwiceAsMuchAsTheState(t *testing.T) {
	const step = 1000
	for name, tc := range map[string]struct {
		state       int64
		after, want uint64
	}{
		"small state":          {state: 1 << 20, want: 17_000},
		"large state":          {state: 60 << 20, want: 39_000},
		"SnapshotAfter is set": {state: 120 << 20, after: 2000, want: 2000},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				r := openLeader(t, newLoneHost(t, newMemory(t), tc.after), 1, new(tally), Config{StateBytes: func() int64 { return tc.state }})
				defer r.Close()
				var entries uint64
				for snapshotIndex(t, r) == 0 && entries <= tc.want {
					appendSmall(t, r, step)
					entries += step
					maintainLater(r)
				}
				if entries != tc.want {
					t.Errorf("a snapshot after %d entries, want %d", entries, tc.want)
				}
				if kept := r.logs.length(); kept > mostTrailing+1 {
					t.Errorf("the log keeps %d entries, want at most %d", kept, mostTrailing+1)
				}
			})
		})
	}
}

func TestAPostponedSnapshotIsTakenAfterwards(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		host := newLoneHost(t, newMemory(t), 100)
		r := openLeader(t, host, 1, new(tally), Config{})
		defer r.Close()
		appendSmall(t, r, 1000)
		for _, postponed := range []bool{true, false} {
			host.PostponeSnapshots(postponed)
			maintainLater(r)
			maintainLater(r)
			if index := snapshotIndex(t, r); (index == 0) != postponed {
				t.Errorf("postponed: %v; a snapshot at %d", postponed, index)
			}
		}
	})
}

func TestFailedSnapshotOfALargeStateIsRepeated(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		var attempts atomic.Int64
		store := &hookedSnapshots{Store: newMemory(t), beforeCreate: func() error {
			attempt := attempts.Add(1)
			if attempt == 1 {
				return errors.New("disk full")
			}
			return nil
		}}
		r := openLeader(t, newLoneHost(t, store, 0), 1, new(tally), Config{StateBytes: func() int64 { return 1 << 30 }})
		defer r.Close()
		r.Snapshot()
		for range 3 {
			maintainLater(r)
		}
		if index := snapshotIndex(t, r); index == 0 || attempts.Load() != 2 {
			t.Errorf("a snapshot at %d after %d attempts, want one after 2", index, attempts.Load())
		}
	})
}

// hookedSnapshots is a store for one replica. It calls beforeCreate when a snapshot has its state, and is about to be written.
type hookedSnapshots struct {
	Store
	storage.SnapshotStore
	beforeCreate func() error
}

func (s *hookedSnapshots) OpenReplica(group, generation uint64) (*storage.Replica, error) {
	replica, err := s.Store.OpenReplica(group, generation)
	if err != nil {
		return nil, err
	}
	s.SnapshotStore = replica.Snapshots
	replica.Snapshots = s
	return replica, nil
}

func (s *hookedSnapshots) Create(version raft.SnapshotVersion, index, term uint64, members raft.Configuration, membersIndex uint64, transport raft.Transport) (raft.SnapshotSink, error) {
	if err := s.beforeCreate(); err != nil {
		return nil, err
	}
	return s.SnapshotStore.Create(version, index, term, members, membersIndex, transport)
}

func TestCompactDuringAnOlderSnapshotTakesAnother(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		gate := make(chan struct{})
		store := &hookedSnapshots{Store: newMemory(t), beforeCreate: func() error {
			<-gate
			return nil
		}}
		r := openAlone(t, store, new(tally), 0)
		defer r.Close()
		appendSmall(t, r, 10)
		older := r.raft.LastIndex()
		r.Snapshot()
		synctest.Wait()
		appendSmall(t, r, 10)
		r.Compact()
		close(gate)
		synctest.Wait()
		if index := snapshotIndex(t, r); index != older {
			t.Fatalf("the first snapshot is at %d, want %d", index, older)
		}
		maintainLater(r)
		if index := snapshotIndex(t, r); index != older+10 {
			t.Errorf("the last snapshot is at %d, want %d", index, older+10)
		}
		appendSmall(t, r, 10)
		maintainLater(r)
		if index := snapshotIndex(t, r); index != older+10 {
			t.Errorf("a third snapshot at %d, which nobody has asked for", index)
		}
	})
}

// appendSmall applies entries of 100 bytes.
func appendSmall(t *testing.T, r *Replica, entries int) {
	t.Helper()
	var last raft.ApplyFuture
	for range entries {
		last = r.raft.Apply(make([]byte, 100), 0)
	}
	if err := last.Error(); err != nil {
		t.Fatal(err)
	}
}

// maintainLater lets SnapshotInterval pass, and takes a snapshot if one is due.
func maintainLater(r *Replica) {
	time.Sleep(time.Minute)
	r.maintain()
	time.Sleep(time.Second)
}

func snapshotIndex(t *testing.T, r *Replica) uint64 {
	t.Helper()
	state, index, _, err := r.OpenSnapshot()
	if err != nil {
		t.Fatal(err)
	}
	state.Close()
	return index
}

// replayed also counts the commands since the start.
type replayed struct {
	tally
	entries int
}

func (r *replayed) Apply(command []byte) any { r.entries++; return r.tally.Apply(command) }

func newMemory(t *testing.T) *storage.Memory {
	t.Helper()
	store, err := storage.NewMemory(storage.Config{Node: "n1"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return store
}

// openAlone opens the only replica of a group, and waits until it leads.
func openAlone(t *testing.T, store Store, state SmallState, snapshotAfter uint64) *Replica {
	t.Helper()
	return openLeader(t, newLoneHost(t, store, snapshotAfter), 1, state, Config{})
}

func newLoneHost(t *testing.T, store Store, snapshotAfter uint64) *Host {
	t.Helper()
	net, err := peer.NewFabric().Network(peer.Config{Self: peer.Identity{Cluster: "c", Node: "n1", Incarnation: "i"}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { net.Close() })
	return newTestHost(t, "n1", store, net, snapshotAfter)
}

// openLeader is openAlone on a host that exists. c has the optional fields.
func openLeader(t *testing.T, host *Host, group uint64, state SmallState, c Config) *Replica {
	t.Helper()
	c.Group = group
	c.Generation = 1
	c.Members = membersOn("n1")
	c.Machine = SmallMachine(state)
	c.Blank = blank
	r, err := host.Open(c)
	if err != nil {
		t.Fatal(err)
	}
	for r.leadership.readyTerm() == 0 {
		time.Sleep(100 * time.Millisecond)
	}
	return r
}

func logBytes(t *testing.T, logs raft.LogStore) (bytes int) {
	t.Helper()
	first, _ := logs.FirstIndex()
	last, _ := logs.LastIndex()
	for i := max(first, 1); i <= last; i++ {
		var l raft.Log
		if err := logs.GetLog(i, &l); errors.Is(err, raft.ErrLogNotFound) {
			continue // compacted meanwhile
		} else if err != nil {
			t.Fatal(err)
		}
		bytes += len(l.Data)
	}
	return bytes
}
