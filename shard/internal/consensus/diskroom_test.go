package consensus

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/shard/storage"
)

// measuredStore is a store on a disk of 100 GiB.
type measuredStore struct {
	Store
	free, spare atomic.Int64
}

func (s *measuredStore) Room() storage.Room {
	free := s.free.Load()
	return storage.Room{Writes: free, Deletes: free, Snapshots: free}
}

func (s *measuredStore) KeepSpare(bytes int64) { s.spare.Store(max(bytes, 0)) }
func (s *measuredStore) DiskSize() int64       { return 100 << 30 }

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
