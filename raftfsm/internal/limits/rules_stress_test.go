package limits_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
	"github.com/ringraft/ringraft/rule"
)

// TestDeepTreesLeaveNothingBehind mixes large values and collections with inner pages in a full group, under changing rules.
func TestDeepTreesLeaveNothingBehind(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	const keys = 12
	for seed := range uint64(2) {
		random, f, other := rand.New(rand.NewPCG(seed, 0)), Limited(1), Limited(1)
		key := func(i int) string { return fmt.Sprint([]string{"a:", "b:"}[i%2], i) }
		policy := func() rule.Policy { return rule.Policy(random.IntN(int(rule.NoEviction) + 1)) }
		write := func(i int) op.Write {
			k := []byte(key(i % keys))
			return []op.Write{
				PushKilos(string(k), 1+random.IntN(400)), PushKilos(string(k), 200), op.Delete{Key: k},
				op.Set{Key: k, Value: make([]byte, random.IntN(500<<10)), TTL: 30}, op.Expire{Key: k, TTL: 1 + random.Int64N(40)},
			}[random.IntN(5)]
		}
		for now := range int64(400) {
			i := random.IntN(keys)
			o := write(i)
			switch {
			case now%25 == 0:
				other = Restored(t, Persist(t, TakeSnapshot(t, f)))
				o = WithRules(1<<20+random.Int64N(2<<20), policy(), rule.Rule{Prefix: "a:", Evict: policy().String(), MaxBytes: random.Int64N(2) << 20})
			case now%7 == 0:
				o = groupop.Sweep{Limit: 2}
			case now%10 == 1:
				o = txnop.Prepare{Attempt: AttemptOf(1, uint64(now)), Ops: []op.Op{o, write(i + 1)}}
			case now%3 == 0:
				o = txnop.Txn{Then: []op.Op{o, write(i + 1), write(i + 2)}}
			}
			finish := txnop.Finish{Attempt: AttemptOf(1, uint64(now-5)), Commit: true, Forget: true}
			if !SameResults(Do(t, f, now, o, finish), Do(t, other, now, o, finish)) || f.Mark() != other.Mark() {
				t.Fatalf("seed %d: the replicas differ at step %d", seed, now)
			}
		}
		for i := range keys {
			Do(t, f, 1000, op.Delete{Key: []byte(key(i))}, groupop.Sweep{Limit: 10_000})
		}
		if s := f.State(); s.Meter().Usage().Total() != 0 || HasLeftoverCounts(s) || s.Records().Observers().Counts().Evicted == 0 {
			t.Errorf("seed %d: %d bytes are left after %d evictions: %+v", seed, s.Meter().Usage().Total(), s.Records().Observers().Counts().Evicted, s.Records().Partitions())
		}
	}
}
