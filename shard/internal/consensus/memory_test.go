package consensus

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

func TestLongCommandsAreLoadedInParts(t *testing.T) {
	t.Parallel()
	store, entries := raft.NewInmemStore(), []*raft.Log{{}, {}, {}}
	for i, e := range entries {
		stored := &raft.Log{Index: uint64(i + 1), Term: 1, Data: make([]byte, loadBytes/2)}
		if err := errors.Join(store.StoreLog(stored), lazyLogs{LogStore: store, recent: func(uint64) (uint64, bool) { return 0, false }}.GetLog(stored.Index, e)); err != nil {
			t.Fatal(err)
		}
	}
	part, err := loadEntries(store, entries)
	if err != nil || len(part) != 2 || len(part[1].Data) != loadBytes/2 || part[1].Extensions != nil || entries[1].Data != nil {
		t.Errorf("%d entries, %v; want copies of two with their data", len(part), err)
	}
	entries[0].Term = 2
	if _, err := loadEntries(store, entries); err == nil {
		t.Error("an entry got the data of another term")
	}
}

func TestCommandsFromBeforeTheStartAreReadWhenNeeded(t *testing.T) {
	t.Parallel()
	store, entries := raft.NewInmemStore(), []*raft.Log{{}, {}, {}}
	logs := lazyLogs{LogStore: store, end: 2, recovered: func(index uint64) (uint64, bool) { return 7, index == 1 }}
	if err := logs.GetLog(1, entries[0]); err != nil {
		t.Fatalf("a recovered command was read from the store: %v", err)
	}
	for i, e := range entries {
		stored := &raft.Log{Index: uint64(i + 1), Term: 7, Data: make([]byte, longCommand)}
		if err := errors.Join(store.StoreLog(stored), logs.GetLog(stored.Index, e)); err != nil || (e.Data == nil) != (stored.Index <= logs.end) {
			t.Fatalf("entry %d has %d bytes, %v; want data only after the start", stored.Index, len(e.Data), err)
		}
	}
	if loaded, err := loadEntries(store, entries); err != nil || len(loaded[0].Data) != longCommand || len(loaded[1].Data) != longCommand {
		t.Errorf("the data was not loaded: %v", err)
	}
}

// heavySnapshot keeps memory until it may go on, and has written a byte.
type heavySnapshot struct {
	raft.FSMSnapshot
	proceed chan struct{}
}

func (heavySnapshot) Preserved() int64 { return 101 }

func (s heavySnapshot) Persist(sink raft.SnapshotSink) error {
	<-s.proceed
	_, err := sink.Write([]byte{0})
	return err
}

func TestEntriesWaitForASnapshotThatKeepsTooMuch(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		p, s := &preserved{limit: 100}, heavySnapshot{proceed: make(chan struct{})}
		go func() {
			_ = p.persist(s, new(raft.DiscardSnapshotSink), func(int) { t.Error("the snapshot is paced") })
		}()
		synctest.Wait()
		var applied atomic.Bool
		go func() { p.await(t.Context()); applied.Store(true) }()
		if synctest.Wait(); applied.Load() {
			t.Error("entries do not wait")
		}
		p.await(t.Context()) // returns, although the snapshot hangs
		close(s.proceed)
		if synctest.Wait(); p.over(0) {
			t.Error("a finished snapshot still counts")
		}
	})
}
