package limits_test

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
	"github.com/ringraft/ringraft/rule"
)

// forms returns a write alone, in a transaction, and in one over several groups.
func forms(o op.Write, attempt int) [][]op.Write {
	a := AttemptOf(1, uint64(attempt+1))
	return [][]op.Write{
		{o},
		{txnop.Txn{Then: []op.Op{o}}},
		{txnop.Prepare{Attempt: a, Ops: []op.Op{o}}, txnop.Finish{Attempt: a, Commit: true, Forget: true}},
	}
}

func mustDo(t *testing.T, f *raftfsm.FSM, ops ...op.Write) {
	t.Helper()
	for _, res := range Do(t, f, 1, ops...) {
		if res.Err != nil {
			t.Fatal(res.Err)
		}
	}
}

func isProtectedLock(f *raftfsm.FSM, key string) bool {
	rec, _ := f.State().Peek([]byte(key))
	return rec.Lock
}

func TestNoPolicyRefusesALockWhileMemoryIsFree(t *testing.T) {
	t.Parallel()
	const limit = 20_000
	for policy := range rule.NoEviction + 1 {
		for form := range 3 {
			settings := WithRules(limit, policy).Settings
			f, released := raftfsm.New(raftfsm.Config{Settings: settings}), raftfsm.New(raftfsm.Config{Settings: AtLevel(op.Tenants, settings)})
			writes := []op.Write{clientLock("two steps", 0)}
			for i := range 200 {
				writes = append(writes, clientLock(fmt.Sprint("timer", i), op.MaxLockTTL))
			}
			writes = append(writes, clientLock("late", 0), clientLock("brief", 10_000), op.Expire{Key: []byte("two steps"), TTL: 600_000, Lock: true})
			for i, o := range writes {
				mustDo(t, f, forms(o, i)[form]...)
				Do(t, released, 1, forms(o, i)[form]...)
			}
			for i := range 100 {
				Do(t, f, 1, op.Set{Key: fmt.Append(nil, "cached", i), Value: make([]byte, 500), TTL: op.MaxLockTTL + 1, Lock: true})
			}
			for _, o := range writes {
				key := string(KeyOf(o))
				if want := isProtectedLock(released, key) || key == "brief"; isProtectedLock(f, key) != want {
					t.Errorf("%v, form %d: %s is protected: %v, want %v", policy, form, key, !want, want)
				}
			}
		}
	}
}

func TestUnusedNXValuesLeaveAnAllKeysCache(t *testing.T) {
	t.Parallel()
	const limit, day = 50_000, 86_400_000
	for name, test := range map[string]struct {
		length      int
		ttl, expire int64
		stay        int64 // bytes, at most
	}{
		"long":                {length: 500, ttl: 9000},
		"long, without a TTL": {length: 500},
		"short, for a day":    {length: 100, ttl: day},
		"SETNX, then a day":   {length: 100, expire: day},
		"a lock, then a day":  {length: 100, ttl: 9000, expire: day},
		"like locks":          {length: 100, ttl: op.MaxLockTTL, stay: limit / 4},
	} {
		for form := range 3 {
			f := raftfsm.New(raftfsm.Config{Settings: WithRules(limit, rule.AllKeysLRU).Settings})
			for i := range 200 {
				key := fmt.Append(nil, "old", i)
				mustDo(t, f, forms(op.Set{Key: key, Value: Ones(test.length), TTL: test.ttl, Lock: true}, 2*i)[form]...)
				if test.expire != 0 {
					mustDo(t, f, forms(op.Expire{Key: key, TTL: test.expire, Lock: true}, 2*i+1)[form]...)
				}
			}
			if got := Get(f, "old199", 1).Value; !bytes.Equal(got, Ones(test.length)) {
				t.Errorf("%s, form %d: the value is %q", name, form, got)
			}
			f = Restored(t, Persist(t, TakeSnapshot(t, f)))
			storeKilos(t, f, "new", 50, day)
			var left int64
			for i := range 200 {
				left += f.Usage().SizeOf(fmt.Append(nil, "old", i))
			}
			if left > test.stay {
				t.Errorf("%s, form %d: %d unused bytes stay, want at most %d", name, form, left, test.stay)
			}
		}
	}
}

func TestAShorterTTLStillMakesALockInAnAllKeysCache(t *testing.T) {
	t.Parallel()
	f := raftfsm.New(raftfsm.Config{Settings: WithRules(50_000, rule.AllKeysLRU).Settings})
	mustDo(t, f, clientLock("early", 0))
	storeKilos(t, f, "k", 100, 0)
	mustDo(t, f, clientLock("long", op.MaxLockTTL+1))
	f = Restored(t, Persist(t, TakeSnapshot(t, f)))
	for _, key := range []string{"early", "long"} {
		mustDo(t, f, op.Expire{Key: []byte(key), TTL: 9000, Lock: true})
		if !isProtectedLock(f, key) {
			t.Errorf("%s is no lock", key)
		}
	}
}
