package limits_test

import (
	"fmt"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

// maxBacklog is how many records an entry evicts for a lowered limit.
const maxBacklog = 512

// TestALoweredLimitIsReachedBitByBit: one entry that evicts millions of records would hold
// up all reads and writes for seconds.
func TestALoweredLimitIsReachedBitByBit(t *testing.T) {
	t.Parallel()
	const records, kept = 5000, 100
	f := NewFSM()
	Fill(t, f, records, 10)
	each := f.Stats().Bytes / records
	limit := kept * each
	Do(t, f, 0, groupop.Configure{Settings: Current(op.GroupSettings{MaxBytes: limit})})
	if s := f.Stats(); s.Evicted > maxBacklog || s.Evicted < maxBacklog-1 || !f.Usage().SweepDue(0) {
		t.Errorf("%d records evicted, sweep due: %v, want about %d and that", s.Evicted, f.Usage().SweepDue(0), maxBacklog)
	}
	// Writes go on, and a replica that starts from a snapshot does as the others do.
	other := Restored(t, Persist(t, TakeSnapshot(t, f)))
	for i := 0; f.Usage().SweepDue(0); i++ {
		before := f.Stats()
		entry := EntryOf(0, nil, Set(fmt.Sprintf("new%d", i), "0123456789"), Set(fmt.Sprintf("newer%d", i), ""))
		if i%3 == 0 {
			entry = EntryOf(0, nil, groupop.Sweep{Limit: 300})
		}
		ApplyEntry(t, f, entry)
		ApplyEntry(t, other, entry)
		after := f.Stats()
		evicted := after.Evicted - before.Evicted
		if evicted == 0 || evicted > maxBacklog+2 || after.Bytes >= before.Bytes {
			t.Fatalf("entry %d: %d records evicted, from %d to %d bytes", i, evicted, before.Bytes, after.Bytes)
		}
		if f.Mark() != other.Mark() {
			t.Fatalf("entry %d: %v, on another replica %v", i, f.Mark(), other.Mark())
		}
	}
	if s := f.Stats(); s.Bytes > limit || s.Bytes < limit-2*each {
		t.Errorf("%d bytes are left, want just under %d", s.Bytes, limit)
	}
	if res := Get(f, fmt.Sprintf("k%d", records-1), 0); !res.Found {
		t.Error("the youngest of the old records is gone")
	}
}

func TestALargeRecordMakesItsRoomAtOnce(t *testing.T) {
	t.Parallel()
	const records = 2000
	f := NewFSM()
	Fill(t, f, records, 10)
	limit := f.Stats().Bytes
	Do(t, f, 0, groupop.Configure{Settings: Current(op.GroupSettings{MaxBytes: limit})})
	Do(t, f, 0, op.Set{Key: []byte("large"), Value: make([]byte, limit*9/10)})
	if s := f.Stats(); s.Bytes > limit || s.Evicted <= maxBacklog {
		t.Errorf("%d bytes with a limit of %d, %d records evicted", s.Bytes, limit, s.Evicted)
	}
}
