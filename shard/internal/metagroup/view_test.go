package metagroup

import (
	"runtime"
	"sync"
	"testing"

	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/storage"
)

// TestMapNeverGoesBack if one comes from the log and a newer one from another node at the same time.
func TestMapNeverGoesBack(t *testing.T) {
	t.Parallel()
	store, err := storage.NewMemory(storage.Config{Node: "n1"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	v := NewView(ViewConfig{Store: store, Revoke: func([]placement.Certificate) {}})
	older := placement.Map{Epoch: 2, Pinned: [][]byte{{'k'}}}
	newer := placement.Map{Epoch: 3}
	var other sync.WaitGroup
	v.cfg.Pin = func(keys [][]byte) {
		if len(keys) > 0 {
			other.Go(func() { v.Update(newer) })
			for range 100 {
				runtime.Gosched()
			}
		}
	}
	v.Update(older)
	other.Wait()
	if got := v.Map().Epoch; got != newer.Epoch {
		t.Errorf("epoch %d, want %d", got, newer.Epoch)
	}
}
