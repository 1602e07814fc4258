package consensus

import (
	"cmp"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/shard/storage"
)

// measuredStore is a store on a disk of 100 GiB, or in memory if it has a bound.
type measuredStore struct {
	Store
	free, spare atomic.Int64
	bound       int64
}

func (s *measuredStore) Room() storage.Room {
	free := s.free.Load()
	return storage.Room{Writes: free, Deletes: free, Snapshots: free}
}

func (s *measuredStore) KeepSpare(bytes int64) { s.spare.Store(max(bytes, 0)) }
func (s *measuredStore) DiskSize() int64       { return cmp.Or(s.bound, 100<<30) }
func (s *measuredStore) MaxBytes() int64       { return s.bound }

func TestOnlyTheSurplusOfADiskIsSpentOnFewerWrites(t *testing.T) {
	const (
		state  = 4 << 30
		growth = 1 << 20
		// A snapshot with its log, a backup, and what an archive leaves free.
		reserved = state*3/2 + diskMargin + marginSeconds*growth + state + archiveMargin
	)
	for name, tc := range map[string]struct {
		free          int64
		quiet         bool
		spare, replay int64
	}{
		"roomy":          {free: 50 << 30, spare: state * 5 / 4, replay: 2 * state},
		"little surplus": {free: reserved + 1<<30, spare: 1 << 30, replay: 2 * state},
		"tight":          {free: reserved - 1, replay: state},
		"quiet":          {free: 50 << 30, quiet: true, replay: 2 * state},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				store := &measuredStore{Store: newMemory(t)}
				store.free.Store(tc.free)
				host := newLoneHost(t, store, 0)
				r := openLeader(t, host, 1, new(tally), Config{StateBytes: func() int64 { return state }})
				defer r.Close()
				host.snapshots.logs.perSecond()
				host.snapshots.logs.add(growth)
				time.Sleep(time.Second)
				host.checkDisk([]*Replica{r})
				if tc.quiet {
					time.Sleep(quietTime)
					host.checkDisk([]*Replica{r})
				}
				if spare, replay := store.spare.Load(), r.compactor.allowedReplay(); spare != tc.spare || replay != tc.replay {
					t.Errorf("%d spare bytes and a replay of %d, want %d and %d", spare, replay, tc.spare, tc.replay)
				}
			})
		})
	}
}

// TestEntriesStayForAnArchiveWhileTheDiskHasItsReserve has the bounds and the records of nodes whose data directory is in memory.
func TestEntriesStayForAnArchiveWhileTheDiskHasItsReserve(t *testing.T) {
	for name, tc := range map[string]struct {
		bound, state, free int64 // MiB
		kept, pressure     bool
	}{
		"1GiB after a burst":        {bound: 541, state: 40, free: 250, kept: true},
		"256MiB, full of keys":      {bound: 97, state: 26, free: 60, kept: true, pressure: true},
		"no room for the next one":  {bound: 97, state: 26, free: 40, pressure: true},
		"a disk with little room":   {state: 40, free: 250, kept: true},
		"a disk without its margin": {state: 40, free: 100, pressure: true},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				store := &measuredStore{Store: newMemory(t), bound: tc.bound << 20}
				store.free.Store(tc.free << 20)
				host := newLoneHost(t, store, 100)
				r := openLeader(t, host, 1, new(tally), Config{
					StateBytes: func() int64 { return tc.state << 20 }, Retention: func() int64 { return 1 << 30 },
				})
				defer r.Close()
				r.Retain(5)
				appendSmall(t, r, 90)
				time.Sleep(time.Minute)
				host.checkDisk([]*Replica{r})
				r.Snapshot()
				maintainLater(r)
				first, _ := r.logs.FirstIndex()
				pressure := len(r.DiskPressure()) > 0
				if (first == 5) != tc.kept || pressure != tc.pressure {
					t.Errorf("the log begins at %d, pressure: %v; want %+v", first, pressure, tc)
				}
			})
		})
	}
}

// TestRoomThatASnapshotHasMadeIsNotMadeAgain: the free space shows a removal only later.
func TestRoomThatASnapshotHasMadeIsNotMadeAgain(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		store := &measuredStore{Store: newMemory(t)}
		store.free.Store(diskMargin - 1000)
		host := newLoneHost(t, store, 0)
		r := openLeader(t, host, 1, new(tally), Config{Retention: func() int64 { return 1 << 30 }})
		defer r.Close()
		appendSmall(t, r, 200)
		time.Sleep(time.Minute)
		host.checkDisk([]*Replica{r})
		host.disk.reserve.Store(diskMargin)
		r.Retain(100)
		r.Snapshot()
		time.Sleep(shortTrimPause / 2)
		r.maintain()
		synctest.Wait()
		store.free.Store(diskMargin)
		maintainLater(r)
		if first, _ := r.logs.FirstIndex(); first != 100 {
			t.Errorf("the log begins at %d, want 100", first)
		}
	})
}
