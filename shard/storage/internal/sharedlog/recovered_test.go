package sharedlog

import (
	"errors"
	"log/slog"
	"testing"

	"github.com/hashicorp/raft"
)

func TestOnlyUnchangedLongCommandsAreRecovered(t *testing.T) {
	t.Parallel()
	dir, id, long := t.TempDir(), ID{1, 1}, make([]byte, longCommand)
	check := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	cfg := Config{SegmentBytes: 1 << 20, Logger: slog.New(slog.DiscardHandler), OnLoss: func() {}}
	l, err := Open(t.Context(), dir, cfg)
	check(err)
	check(l.Create(id))
	v, err := l.View(id)
	check(err)
	check(v.StoreLogs([]*raft.Log{
		{Index: 1, Term: 5, Data: long},
		{Index: 2, Term: 5, Data: long[1:]},
		{Index: 3, Term: 5, Data: long, Type: raft.LogConfiguration},
		{Index: 4, Term: 5, Data: long},
		{Index: 5, Term: 5, Data: long},
	}), l.Close())

	l, err = Open(t.Context(), dir, cfg)
	check(err)
	defer l.Close()
	v, err = l.View(id)
	check(err)
	check(v.DeleteRange(4, 5), v.StoreLog(&raft.Log{Index: 4, Term: 6, Data: long}))
	for index, want := range []uint64{0, 5, 0, 0, 0, 0} {
		if got, ok := v.RecoveredCommand(uint64(index)); got != want || ok != (want != 0) {
			t.Errorf("entry %d has term %d, %v; want %d", index, got, ok, want)
		}
	}
}
