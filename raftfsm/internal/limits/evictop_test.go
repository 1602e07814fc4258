package limits_test

import (
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
	"github.com/ringraft/ringraft/rule"
)

// evictSteps is how many records one groupop.Evict removes.
const evictSteps = 4096

func TestEvictFreesTheOldestKeysThatThePolicyAllows(t *testing.T) {
	t.Parallel()
	for policy, wantKeys := range map[rule.Policy]int64{rule.StringsLRU: 10, rule.NoEviction: evictSteps + 100} {
		f := WithPagedStrings(64<<20, policy)
		var keep int64
		for i := range evictSteps + 100 {
			if i == evictSteps+90 {
				keep = -f.Usage().Use().Committed
			}
			Do(t, f, 1, Kilo("k", i))
		}
		keep += f.Usage().Use().Committed
		o := groupop.Evict{Keep: keep}
		results := Do(t, f, 2, o, o, o)
		if results[0].Unmet != (policy == rule.StringsLRU) || results[1].Unmet {
			t.Errorf("%v: %+v; want only the first step to stop early, if it evicts", policy, results)
		}
		newest := Do(t, f, 2, Kilo("k", evictSteps+90))[0]
		if keys := f.Stats().Keys; keys != wantKeys || !newest.Found {
			t.Errorf("%v: %d keys are left, want the newest %d", policy, keys, wantKeys)
		}
	}
}

func TestEvictCanSpareLongValues(t *testing.T) {
	t.Parallel()
	f := WithPagedStrings(64<<20, rule.StringsLRU)
	Do(t, f, 1, Draft(t, f, 1, "long", Ones(op.MaxValueLimit+1)))
	Do(t, f, 1, Kilo("k", 1), Kilo("k", 2))
	replica := Restored(t, Persist(t, TakeSnapshot(t, f)))
	for _, f := range []*raftfsm.FSM{f, replica} {
		Do(t, f, 2, groupop.Evict{SpareLong: true})
		if s := f.Stats(); s.Keys != 1 || s.Bytes < op.MaxValueLimit {
			t.Errorf("%d keys with %d bytes are left, want the long one", s.Keys, s.Bytes)
		}
		Do(t, f, 2, groupop.Evict{})
		if use := f.Usage().Use(); use.Committed != 0 {
			t.Errorf("left without sparing: %+v", use)
		}
	}
}

func TestEvictOwnLeavesOtherRulesAndItsOwner(t *testing.T) {
	t.Parallel()
	f := WithPagedStrings(64<<20, rule.AllKeysLRU, rule.Rule{Prefix: "blog:"}, rule.Rule{Prefix: "shop:"})
	keys := []string{"other", "shop:1", "blog:owner", "blog:1", "blog:2"}
	for _, key := range keys {
		Do(t, f, 1, Set(key, "v"))
	}
	Do(t, f, 2, groupop.EvictOwn{Owner: []byte("blog:owner")})
	for i, key := range keys {
		found := Do(t, f, 2, Set(key, "v"))[0].Found
		if want := i < 3; found != want {
			t.Errorf("%s: found %v, want %v", key, found, want)
		}
	}
}
