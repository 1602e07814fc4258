package consensus

import (
	"testing"

	"github.com/hashicorp/raft"
)

func TestTheLogWaitsForAnArchiveWithinABound(t *testing.T) {
	t.Parallel()
	l := newAheadLogs(raft.NewInmemStore(), nil, func() bool { return false }, func() {})
	defer l.wait()
	defer l.close()
	l.retention.most = func() int64 { return 100 * (1000 + entryOverhead) }
	for i := range uint64(1000) {
		if err := l.StoreLog(&raft.Log{Index: i + 1, Term: 1, Data: make([]byte, 1000)}); err != nil {
			t.Fatal(err)
		}
	}
	for _, step := range []struct{ archived, snapshot, first uint64 }{
		{0, 50, 1}, // nothing is known of the archive
		{30, 60, 30},
		{30, 130, 30},
		{30, 131, 131}, // over the bound
		{30, 140, 140}, // the archive needs a base now
		{150, 200, 150},
		{400, 300, 300},
	} {
		l.retention.from.Store(step.archived)
		first, _ := l.FirstIndex()
		err := l.DeleteRange(first, step.snapshot)
		first, _ = l.FirstIndex()
		if first != step.first || err != nil {
			t.Fatalf("%+v: the log begins at %d, with the error %v", step, first, err)
		}
	}
}
