package limits_test

import (
	"fmt"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
	"github.com/ringraft/ringraft/rule"
)

// storeKilos writes n values of a kilobyte, none of which may be refused.
func storeKilos(t *testing.T, f *raftfsm.FSM, prefix string, n int, ttl int64) {
	t.Helper()
	for i := range n {
		o := Kilo(prefix, i)
		o.TTL = ttl
		if err := Do(t, f, 1, o)[0].Err; err != nil {
			t.Fatal(err)
		}
	}
}

func TestKeysWithATTLGoFirstWhileTheyHoldAQuarter(t *testing.T) {
	t.Parallel()
	const limit = 100_000
	older := WithRules(limit, rule.StringsLRU)
	older.Settings.SafeEviction = false
	for name, test := range map[string]struct {
		settings groupop.Configure
		state    int // kilobytes without a TTL
		spared   bool
	}{
		"over a quarter":     {WithRules(limit, rule.StringsLRU), 70, true},
		"under a quarter":    {WithRules(limit, rule.StringsLRU), 72, false},
		"LFU":                {WithRules(limit, rule.StringsLFU), 70, true},
		"a cache with rules": {WithRules(limit, rule.StringsLRU, rule.Rule{Prefix: "cache", Evict: "lru"}), 70, true},
		"allkeys":            {WithRules(limit, rule.AllKeysLRU), 1, false},
		"an older level":     {older, 1, false},
	} {
		f := Limited(limit)
		storeKilos(t, f, "state", test.state, 0)
		Do(t, f, 1, test.settings) // no sweep follows, so writes find the keys unclassified
		storeKilos(t, f, "cache", 300, 60_000)
		lost := f.Stats().EvictedPersistent
		if found := Get(f, "state0", 1).Found; found != test.spared || (lost == 0) != test.spared {
			t.Errorf("%s: the oldest key is found: %v, and %d without a TTL were evicted", name, found, lost)
		}
	}
}

// TestReadsKeepTheOnlyKeyWithATTL, which is the youngest of its list.
func TestReadsKeepTheOnlyKeyWithATTL(t *testing.T) {
	t.Parallel()
	f := Limited(100_000)
	Do(t, f, 1, WithRules(100_000, rule.StringsLRU))
	storeKilos(t, f, "session", 1, 60_000)
	touched := 0
	for i := range 300 {
		var touches [][]byte
		if !Read(f, op.Get{Key: []byte("session0")}, 1, func([]byte) {}).Found {
			t.Fatalf("it is evicted after %d writes", i)
		}
		f.Order().CollectReads(0, 1000, true, func(key []byte) bool {
			touches = append(touches, key)
			return true
		})
		if i >= 50 { // in a short list, a key is old sooner
			touched += len(touches)
		}
		ApplyEntry(t, f, EntryOf(1, touches, Kilo("cache", i)))
	}
	if touched > 15 {
		t.Errorf("%d touches, want about one in 24 writes", touched)
	}
}

func TestReadsKeepTheOnlyKeyOfARuleAndAKeyAtItsQuota(t *testing.T) {
	t.Parallel()
	f := Limited(4 << 20)
	Do(t, f, 1, WithRules(4<<20, rule.AllKeysLRU, rule.Rule{Prefix: "alone"}, rule.Rule{Prefix: "quota", MaxBytes: 1 << 20}))
	Do(t, f, 1, Kilo("alone", 0), Kilo("quota", 0))
	for i := 1; i < 5000; i++ {
		for _, key := range []string{"alone0", "quota0"} {
			if !Read(f, op.Get{Key: []byte(key)}, 1, func([]byte) {}).Found {
				t.Fatalf("%s is evicted after %d entries", key, i)
			}
		}
		var touches [][]byte
		f.Order().CollectEndangered(3000, false, func(key []byte) bool {
			touches = append(touches, key)
			return true
		})
		ApplyEntry(t, f, EntryOf(1, touches, Kilo("other", i), Kilo("quota", i)))
	}
}

func TestValuesCachedWithNXLeaveRoomForOtherLocks(t *testing.T) {
	t.Parallel()
	for _, cache := range []rule.Rule{{Prefix: "cache", Evict: "lfu"}, {Prefix: "cache", Evict: "lru", MaxBytes: 1 << 20}} {
		f := Limited(5 << 20)
		Do(t, f, 1, WithRules(5<<20, rule.StringsLRU, cache))
		for i := range 1500 {
			if err := Do(t, f, 1, clientLock(fmt.Sprintf("cache%04000d", i), 1000))[0].Err; err != nil {
				t.Fatalf("%+v: %v", cache, err)
			}
		}
		f = Restored(t, Persist(t, TakeSnapshot(t, f)))
		Do(t, f, 1, clientLock("lock", 600_000))
		if rec, _ := f.State().Peek([]byte("lock")); !rec.Lock {
			t.Errorf("%+v: got %+v, want a lock", cache, rec)
		}
	}
}
