package raftfsm

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/rule"
)

// storeKilos writes n values of a kilobyte, none of which may be refused.
func storeKilos(t *testing.T, f *FSM, prefix string, n int, ttl int64) {
	t.Helper()
	for i := range n {
		o := kilo(prefix, i)
		o.TTL = ttl
		if err := do(t, f, 1, o)[0].Err; err != nil {
			t.Fatal(err)
		}
	}
}

func TestKeysWithATTLGoFirstWhileTheyHoldAQuarter(t *testing.T) {
	t.Parallel()
	const limit = 100_000
	older := withRules(limit, rule.StringsLRU)
	older.Settings.SafeEviction = false
	for name, test := range map[string]struct {
		settings op.Configure
		state    int // kilobytes without a TTL
		spared   bool
	}{
		"over a quarter":     {withRules(limit, rule.StringsLRU), 70, true},
		"under a quarter":    {withRules(limit, rule.StringsLRU), 72, false},
		"LFU":                {withRules(limit, rule.StringsLFU), 70, true},
		"a cache with rules": {withRules(limit, rule.StringsLRU, rule.Rule{Prefix: "cache", Evict: "lru"}), 70, true},
		"allkeys":            {withRules(limit, rule.AllKeysLRU), 1, false},
		"an older level":     {older, 1, false},
	} {
		f := limited(limit)
		storeKilos(t, f, "state", test.state, 0)
		do(t, f, 1, test.settings) // no sweep follows, so writes find the keys unclassified
		storeKilos(t, f, "cache", 300, 60_000)
		lost := f.Stats().EvictedPersistent
		if found := get(f, "state0", 1).Found; found != test.spared || (lost == 0) != test.spared {
			t.Errorf("%s: the oldest key is found: %v, and %d without a TTL were evicted", name, found, lost)
		}
	}
}

// TestReadsKeepTheOnlyKeyWithATTL, which is the youngest of its list.
func TestReadsKeepTheOnlyKeyWithATTL(t *testing.T) {
	t.Parallel()
	f := limited(100_000)
	do(t, f, 1, withRules(100_000, rule.StringsLRU))
	storeKilos(t, f, "session", 1, 60_000)
	touched := 0
	for i := range 300 {
		var touches [][]byte
		if !f.Read(op.Get{Key: []byte("session0")}, 1, func([]byte) {}).Found {
			t.Fatalf("it is evicted after %d writes", i)
		}
		f.CollectReads(0, 1000, true, func(key []byte) bool {
			touches = append(touches, key)
			return true
		})
		if i >= 50 { // in a short list, a key is old sooner
			touched += len(touches)
		}
		applyEntry(t, f, entryOf(1, touches, kilo("cache", i)))
	}
	if touched > 15 {
		t.Errorf("%d touches, want about one in 24 writes", touched)
	}
}

func TestReadsKeepTheOnlyKeyOfARuleAndAKeyAtItsQuota(t *testing.T) {
	t.Parallel()
	f := limited(4 << 20)
	do(t, f, 1, withRules(4<<20, rule.AllKeysLRU, rule.Rule{Prefix: "alone"}, rule.Rule{Prefix: "quota", MaxBytes: 1 << 20}))
	do(t, f, 1, kilo("alone", 0), kilo("quota", 0))
	for i := 1; i < 5000; i++ {
		for _, key := range []string{"alone0", "quota0"} {
			if !f.Read(op.Get{Key: []byte(key)}, 1, func([]byte) {}).Found {
				t.Fatalf("%s is evicted after %d entries", key, i)
			}
		}
		var touches [][]byte
		f.CollectEndangered(3000, false, func(key []byte) bool {
			touches = append(touches, key)
			return true
		})
		applyEntry(t, f, entryOf(1, touches, kilo("other", i), kilo("quota", i)))
	}
}

func TestValuesCachedWithNXLeaveRoomForOtherLocks(t *testing.T) {
	t.Parallel()
	for _, cache := range []rule.Rule{{Prefix: "cache", Evict: "lfu"}, {Prefix: "cache", Evict: "lru", MaxBytes: 1 << 20}} {
		f := limited(5 << 20)
		do(t, f, 1, withRules(5<<20, rule.StringsLRU, cache))
		for i := range 1500 {
			if err := do(t, f, 1, clientLock(fmt.Sprintf("cache%04000d", i), 1000))[0].Err; err != nil {
				t.Fatalf("%+v: %v", cache, err)
			}
		}
		f = restored(t, persist(t, takeSnapshot(t, f)))
		do(t, f, 1, clientLock("lock", 600_000))
		if rec, _ := f.state.Peek([]byte("lock")); !rec.Lock {
			t.Errorf("%+v: got %+v, want a lock", cache, rec)
		}
	}
}

// TestAllKeysPoliciesAcceptAnyLock: no write is refused, a protected lock stays until it is written again, and replicas agree.
func TestAllKeysPoliciesAcceptAnyLock(t *testing.T) {
	t.Parallel()
	const limit = 8000
	rapid.Check(t, func(t *rapid.T) {
		p := replicaPair{limited(limit), limited(limit)}
		policy := rapid.SampledFrom([]rule.Policy{rule.AllKeysLRU, rule.AllKeysLFU}).Draw(t, "policy")
		p.apply(t, entryOf(1, nil, withRules(limit, policy)))
		locks := map[string]bool{}
		for step := range uint64(80) {
			key := fmt.Appendf(nil, "%0300d", rapid.IntRange(0, 30).Draw(t, "key"))
			ttl := rapid.SampledFrom([]int64{600_000, 30_000, 0}).Draw(t, "ttl")
			lock := op.Set{Key: key, Value: []byte("9"), TTL: ttl, Lock: true}
			o := rapid.SampledFrom([]op.Write{
				lock, lock, op.Expire{Key: key, TTL: ttl, Lock: true}, op.Add{Key: key, Delta: 1}, op.Set{Key: key, Value: make([]byte, 900), TTL: ttl},
			}).Draw(t, "write")
			attempt := attemptOf(1, step+1)
			for _, o := range rapid.SampledFrom([][]op.Write{
				{o}, {op.Txn{Then: []op.Op{o}}}, {op.Prepare{Attempt: attempt, Ops: []op.Op{o}}, op.Finish{Attempt: attempt, Commit: true, Forget: true}},
			}).Draw(t, "form") {
				if res := p.apply(t, entryOf(1, nil, o))[0]; res.Err.Is(op.ErrOutOfMemory) {
					t.Fatal(res.Err)
				}
			}
			s := p.main.state
			rec, _ := s.Peek(key)
			locks[string(key)] = rec.Lock
			if rec.Lock && o.Code() == op.CodeAdd || s.records.attached.rationed.Locks > limit/3 || !s.records.locks().Admits(op.Ration{Locks: limit / 4}) {
				t.Fatalf("%+v, and %d bytes of locks", rec, s.records.attached.rationed.Locks)
			}
			for key, held := range locks {
				if held && !get(p.main, key, 1).Found {
					t.Fatalf("the lock %s is gone", key)
				}
			}
			if step == 40 {
				p.restore(t)
			}
		}
	})
}
