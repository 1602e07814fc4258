package consensus

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

// TestTheLogKeepsWhatAReceiverNeeds behind a snapshot, until the receiver has caught up or is silent for long. The last entry of a snapshot always stays.
func TestTheLogKeepsWhatAReceiverNeeds(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		store := raft.NewInmemStore()
		l := newAheadLogs(store, nil, func() bool { return false }, func() {})
		defer l.wait()
		defer l.close()
		entries := make([]*raft.Log, 2000)
		for i := range entries {
			entries[i] = &raft.Log{Index: uint64(i) + 1, Term: 1}
		}
		if err := l.StoreLogs(entries); err != nil {
			t.Fatal(err)
		}
		shorten := func(to, first uint64) {
			t.Helper()
			from, _ := l.FirstIndex()
			if err := l.DeleteRange(from, to); err != nil {
				t.Fatal(err)
			}
			if got, _ := l.FirstIndex(); got != first {
				t.Errorf("the log begins at %d, want %d", got, first)
			}
		}
		shorten(100, 100)
		l.transfers.begin("n2", 500, &sending{began: time.Now()})
		shorten(1000, 500)
		l.transfers.reached("n2", 900)
		shorten(1000, 900)
		l.transfers.reached("n2", 1990)
		shorten(1000, 1000)
		l.transfers.begin("n2", 1200, &sending{began: time.Now()})
		time.Sleep(transferPatience + time.Second)
		shorten(1500, 1500)
		slow := &sending{Reader: zeros{}, size: 100, began: time.Now()}
		l.transfers.begin("n2", 1550, slow)
		for range 5 { // a snapshot that takes long is progress
			time.Sleep(transferPatience / 2)
			if _, err := slow.Read(make([]byte, 10)); err != nil {
				t.Fatal(err)
			}
		}
		shorten(1600, 1550)
		if got := slow.sent.Load(); got != 50 {
			t.Errorf("%d bytes were sent, want 50", got)
		}
		l.transfers.begin("n2", 1600, &sending{began: time.Now()})
		l.transfers.end("n2")
		shorten(1700, 1700)
		synctest.Wait()
	})
}

// TestTheLogKeepsBoundedBytesForAReceiver: who is slower than the writes gets another snapshot in the end.
func TestTheLogKeepsBoundedBytesForAReceiver(t *testing.T) {
	t.Parallel()
	var x transfers
	index := uint64(100)
	write := func(entries int, bytes int64) {
		for range entries {
			index++
			x.stored([]*raft.Log{{Index: index, Data: make([]byte, bytes/int64(entries))}})
		}
	}
	spared := func() bool { return x.spare(index, index+2*leastTrailing) < index }
	x.begin("n2", 100, nil)
	write(16, transferLogBytes)
	if !spared() {
		t.Error("the entries are gone before they have too many bytes")
	}
	x.reached("n2", 108) // it has half of them
	write(8, transferLogBytes/2)
	if !spared() {
		t.Error("the log does not count what the receiver has by now")
	}
	write(1, 100)
	if spared() {
		t.Error("entries with too many bytes stay")
	}
	x.begin("n2", index, &sending{size: 2 * transferLogBytes, began: time.Now()})
	write(8, 2*transferLogBytes)
	if !spared() {
		t.Error("a large snapshot is less work than the entries behind it")
	}
}

// zeros has no end.
type zeros struct{}

func (zeros) Read(b []byte) (int, error) { return len(b), nil }
