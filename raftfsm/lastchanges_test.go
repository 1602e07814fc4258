package raftfsm_test

import (
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

func TestStabilityEndsWithEachKindOfChange(t *testing.T) {
	t.Parallel()
	key := []byte("k")
	for name, test := range map[string]struct {
		change func(f *raftfsm.FSM)
		clock  int64
		stable bool
	}{
		"another key": {change: func(f *raftfsm.FSM) { Do(t, f, 2, Set("other", "1")) }, stable: true},
		"write":       {change: func(f *raftfsm.FSM) { Do(t, f, 2, Set("k", "2")) }},
		"delete":      {change: func(f *raftfsm.FSM) { Do(t, f, 2, op.Delete{Key: key}) }},
		"flush":       {change: func(f *raftfsm.FSM) { Do(t, f, 2, op.Flush{}) }},
		"eviction":    {change: func(f *raftfsm.FSM) { Fill(t, f, 20, 100<<10) }},
		"expiry":      {change: func(*raftfsm.FSM) {}, clock: 1 << 50},
		"snapshot": {change: func(f *raftfsm.FSM) {
			other := Restored(t, Persist(t, TakeSnapshot(t, f)))
			Do(t, other, 2, Set("k", "2"))
			if err := Restore(f, Persist(t, TakeSnapshot(t, other))); err != nil {
				t.Fatal(err)
			}
		}},
	} {
		f := Limited(1 << 20)
		Do(t, f, 1, op.Set{Key: key, Value: []byte("1"), TTL: 1000})
		written := f.Applied()
		test.change(f)
		var got op.Stability
		var l raftfsm.Lookups
		l.Add(f, &op.Lookup{Slot: op.XXHash.SlotOf(key), Key: key, Stability: &got}, nil)
		l.Read(test.clock, func(int, *op.Result) bool { return true })
		if got.Last != f.Applied() || got.First < written || (got.First == written) != test.stable {
			t.Errorf("%s: got %+v for a key from index %d; want it stable: %v", name, got, written, test.stable)
		}
	}
}
