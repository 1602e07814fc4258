package copies

import (
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/shard/internal/consensus"
	"github.com/ringraft/ringraft/shard/storage"
)

// TestReadersOfACopyWaitForMore instead of asking again and again, but not for so long that the call fails.
func TestReadersOfACopyWaitForMore(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		store, err := storage.NewMemory(storage.Config{Node: "n1"}, nil)
		if err != nil {
			t.Fatal(err)
		}
		copies := &Store{Self: "n1", Files: store}
		c, err := store.CreateCopy("backup")
		if err != nil {
			t.Fatal(err)
		}
		read := func() Part {
			start := time.Now()
			part, err := copies.Fetch(t.Context(), clusterop.ReadSaved{Node: "n1", Name: "backup"})
			if took := time.Since(start); err != nil || took >= consensus.CallTimeout {
				t.Errorf("%v after %v", err, took)
			}
			return part
		}
		if part := read(); len(part.Bytes) > 0 || part.Last || part.Err != "" {
			t.Errorf("a copy without bytes: %+v", part)
		}
		go func() {
			time.Sleep(consensus.CallTimeout / 4)
			_, _ = c.Write([]byte("state"))
			_ = c.Close()
		}()
		if part := read(); string(part.Bytes) != "state" || !part.Last {
			t.Errorf("a copy that is completed meanwhile: %+v", part)
		}
	})
}

func TestTheCopiesOfABackupAreWrittenInTheOrderOfTheirGroups(t *testing.T) {
	t.Parallel()
	var copies Store
	writing := map[string]bool{"1-aa-2": false, "1-aa-10": true, "2-bb-11": false, "split-3": false, "split-4": false}
	for name := range writing {
		copies.writing.Store(name, nil)
	}
	for name, waits := range writing {
		if got := copies.writesEarlierPart(name); got != waits {
			t.Errorf("%s waits: %v, want %v", name, got, waits)
		}
	}
}
