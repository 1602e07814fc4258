package raftfsm_test

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/raftfsm/internal/eviction"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
	"github.com/ringraft/ringraft/raftfsm/internal/state"
	"github.com/ringraft/ringraft/rule"
)

// TestAllKeysPoliciesAcceptAnyLock: no write is refused, a protected lock stays until it is written again, and replicas agree.
func TestAllKeysPoliciesAcceptAnyLock(t *testing.T) {
	t.Parallel()
	const limit = 8000
	rapid.Check(t, func(t *rapid.T) {
		p := replicaPair{Limited(limit), Limited(limit)}
		policy := rapid.SampledFrom([]rule.Policy{rule.AllKeysLRU, rule.AllKeysLFU}).Draw(t, "policy")
		p.apply(t, EntryOf(1, nil, WithRules(limit, policy)))
		locks := map[string]bool{}
		for step := range uint64(80) {
			key := fmt.Appendf(nil, "%0300d", rapid.IntRange(0, 30).Draw(t, "key"))
			ttl := rapid.SampledFrom([]int64{600_000, 30_000, 0}).Draw(t, "ttl")
			lock := op.Set{Key: key, Value: []byte("9"), TTL: ttl, Lock: true}
			o := rapid.SampledFrom([]op.Write{
				lock, lock, op.Expire{Key: key, TTL: ttl, Lock: true}, op.Add{Key: key, Delta: 1}, op.Set{Key: key, Value: make([]byte, 900), TTL: ttl},
			}).Draw(t, "write")
			attempt := AttemptOf(1, step+1)
			for _, o := range rapid.SampledFrom([][]op.Write{
				{o}, {txnop.Txn{Then: []op.Op{o}}}, {txnop.Prepare{Attempt: attempt, Ops: []op.Op{o}}, txnop.Finish{Attempt: attempt, Commit: true, Forget: true}},
			}).Draw(t, "form") {
				if res := p.apply(t, EntryOf(1, nil, o))[0]; res.Err.Is(op.ErrOutOfMemory) {
					t.Fatal(res.Err)
				}
			}
			s := p.main.State()
			rec, _ := s.Peek(key)
			locks[string(key)] = rec.Lock
			if rec.Lock && o.Code() == op.CodeAdd || s.Records().Census().Rationed().Locks > limit/3 || !locksOf(s).Admits(op.Ration{Locks: limit / 4}) {
				t.Fatalf("%+v, and %d bytes of locks", rec, s.Records().Census().Rationed().Locks)
			}
			for key, held := range locks {
				if held && !Get(p.main, key, 1).Found {
					t.Fatalf("the lock %s is gone", key)
				}
			}
			if step == 40 {
				p.restore(t)
			}
		}
	})
}

func locksOf(s *state.State) eviction.Locks {
	t := s.Records()
	return eviction.Locks{Behavior: t.Behavior(), Partitions: t.Partitions(), Bytes: t.Census().Rationed().Locks}
}
