package raftfsm

import (
	"testing"

	"github.com/ringraft/ringraft/internal/op"
)

func TestStabilityEndsWithEachKindOfChange(t *testing.T) {
	t.Parallel()
	key := []byte("k")
	for name, test := range map[string]struct {
		change func(f *FSM)
		clock  int64
		stable bool
	}{
		"another key": {change: func(f *FSM) { do(t, f, 2, set("other", "1")) }, stable: true},
		"write":       {change: func(f *FSM) { do(t, f, 2, set("k", "2")) }},
		"delete":      {change: func(f *FSM) { do(t, f, 2, op.Delete{Key: key}) }},
		"flush":       {change: func(f *FSM) { do(t, f, 2, op.Flush{}) }},
		"eviction":    {change: func(f *FSM) { fill(t, f, 20, 100<<10) }},
		"expiry":      {change: func(*FSM) {}, clock: 1 << 50},
		"snapshot": {change: func(f *FSM) {
			other := restored(t, persist(t, takeSnapshot(t, f)))
			do(t, other, 2, set("k", "2"))
			if err := restore(f, persist(t, takeSnapshot(t, other))); err != nil {
				t.Fatal(err)
			}
		}},
	} {
		f := limited(1 << 20)
		do(t, f, 1, op.Set{Key: key, Value: []byte("1"), TTL: 1000})
		written := f.Applied()
		test.change(f)
		var got op.Stability
		var l Lookups
		l.Add(f, &op.Lookup{Slot: op.SlotOf(key), Key: key, Stability: &got}, nil)
		l.Read(test.clock, func(int, *op.Result) bool { return true })
		if got.Last != f.Applied() || got.First < written || (got.First == written) != test.stable {
			t.Errorf("%s: got %+v for a key from index %d; want it stable: %v", name, got, written, test.stable)
		}
	}
}
