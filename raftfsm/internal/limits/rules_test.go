package limits_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/lockop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
	"github.com/ringraft/ringraft/rule"
)

// tombstonePages is how many pages of a removed collection go at a time.
const tombstonePages = 16

// fillUp writes keys until one is refused.
func fillUp(t *testing.T, f *raftfsm.FSM, prefix string) {
	t.Helper()
	for i := 0; Do(t, f, 1, Kilo(prefix, i))[0].Err == nil; i++ {
		if i > 2000 {
			t.Fatal("no write is refused")
		}
	}
}

func TestEveryKindOfWriteKeepsToAQuota(t *testing.T) {
	t.Parallel()
	more := Kilo("job:more", 0)
	both := []op.Op{Set("other", "v"), more}
	for name, o := range map[string]op.Write{
		"set": more, "push": PushKilos("job:list", 2), "append": op.Splice{Key: []byte("job:0"), At: op.AtEnd, Part: make([]byte, 2000), Max: 1 << 20},
		"gap":     op.Splice{Key: []byte("job:0"), At: 9000, Part: []byte("v"), Max: 1 << 20},
		"mset":    op.MSet{Pairs: []op.Pair{{Key: []byte("other")}, {Key: more.Key, Value: more.Value}}},
		"edit":    op.Edit{Key: more.Key, Length: 2000},
		"rewrite": op.Rewrite{Key: more.Key, Root: op.Patch{Middle: make([]byte, 2000)}},
		"txn":     txnop.Txn{Then: both}, "once": txnop.Once{Key: []byte("once"), Txn: txnop.Txn{Then: both}}, "series": txnop.Series{Ops: []op.Op{more}},
		"prepare": txnop.Prepare{Attempt: AttemptOf(1, 1), Ops: both}, "decide": txnop.Decide{Attempt: AttemptOf(1, 1), Commit: true, Ops: both},
	} {
		f := Limited(1)
		Do(t, f, 1, WithRules(8<<20, rule.AllKeysLRU, rule.Rule{Prefix: "job:", Evict: "never", MaxBytes: 1 << 20}))
		fillUp(t, f, "job:")
		before := f.Mark().Digest
		res := Do(t, f, 1, o)[0]
		if name == "series" {
			res = res.Results[0]
		}
		if KindOf(res) != op.KindOutOfMemory || !strings.Contains(res.Err.Message, `"job:"`) || f.Mark().Digest != before {
			t.Errorf("%s: got %v, want a refusal that names the prefix and changes nothing", name, res.Err)
		}
	}
}

func TestWritesThatAddNothingPassWhenFull(t *testing.T) {
	t.Parallel()
	for name, settings := range map[string]groupop.Configure{
		"group": WithRules(1<<20, rule.NoEviction),
		"quota": WithRules(8<<20, rule.NoEviction, rule.Rule{Prefix: "job:", MaxBytes: 1 << 20}),
	} {
		f := Limited(1)
		Do(t, f, 1, settings)
		fillUp(t, f, "job:1000")
		session := Open(t, f, 1)
		move := func(i int) []op.Op { return []op.Op{Kilo("job:", i), op.Delete{Key: Kilo("job:1000", i).Key}} }
		for i, o := range []op.Write{
			Kilo("job:1000", 0), op.Expire{Key: []byte("job:10000"), TTL: 5000}, txnop.Txn{Then: move(1)},
			txnop.Prepare{Attempt: AttemptOf(1, 1), Ops: move(2)}, txnop.Decide{Attempt: AttemptOf(2, 1), Commit: true, Ops: move(3)},
		} {
			if res := Run(t, f, 1, op.Command{Op: o, Session: session, Sequence: uint64(i + 1)}); res.Err != nil {
				t.Errorf("%s, %s: %v", name, o.Code(), res.Err)
			}
		}
	}
}

func TestAPrefixOverItsQuotaTakesNothingFromOthers(t *testing.T) {
	t.Parallel()
	f := Limited(1)
	Do(t, f, 1, WithRules(2<<20, rule.AllKeysLRU, rule.Rule{Prefix: "cache:", MaxBytes: 1 << 20}))
	for i := range 975 { // nearly all of the other MiB
		Do(t, f, 1, Kilo("old:", i))
	}
	for i := range 500 {
		Do(t, f, 1, PushKilos(fmt.Sprint("cache:", i), 20), Kilo("cache:s", i))
	}
	if got := f.Usage().Rules().Rules; got[0].Keys != 975 || got[1].Bytes > 1<<20 || got[1].Bytes < 1000<<10 {
		t.Errorf("got %+v, want all old keys and a full cache", got)
	}
}

func TestALargeCollectionIsEvictedInSmallSteps(t *testing.T) {
	t.Parallel()
	f := Limited(1)
	Do(t, f, 1, WithRules(8<<20, rule.AllKeysLRU))
	for range 60 {
		Do(t, f, 1, PushKilos("large", 100))
	}
	for i := range 7000 {
		before := f.State().Records().Cache().Len()
		if Do(t, f, 1, Kilo("k", i)); before-f.State().Records().Cache().Len() > 2*tombstonePages {
			t.Fatalf("one write removed %d records", before-f.State().Records().Cache().Len())
		}
	}
	if got := f.Stats(); got.Keys != 7000 || got.Evicted != 1 || got.Bytes > 8<<20 {
		t.Errorf("got %+v, want only the collection evicted", got)
	}
}

func TestLocksAndProtectedKeysStayUnderEveryPolicy(t *testing.T) {
	t.Parallel()
	for policy := range rule.NoEviction + 1 {
		f := Limited(1)
		Do(t, f, 1, WithRules(1<<20, policy), op.Set{Key: []byte("lock"), Value: []byte("token"), TTL: 100, Lock: true},
			op.Set{Key: []byte("protected"), TTL: 100, Protect: true}, lockop.Acquire{Name: []byte("named"), Units: 1, Of: 1, TTL: 1000})
		for i := range 3000 {
			o := Kilo("k", i)
			o.TTL = 60_000
			Do(t, f, 1, o)
		}
		if got := f.Stats(); !Get(f, "lock", 0).Found || !Get(f, "protected", 0).Found || got.NamedLocks != 1 || (got.Evicted == 0) != (policy == rule.NoEviction) {
			t.Errorf("%s: %+v", policy, got)
		}
	}
}

func TestAMediaTypeLivesAsLongAsItsValue(t *testing.T) {
	t.Parallel()
	f := Limited(1)
	Do(t, f, 1, WithRules(1<<20, rule.AllKeysLRU, rule.Rule{Prefix: "kept", Evict: "never"}))
	for _, key := range []string{"kept", "cached"} {
		Do(t, f, 1, Set(key, "{}"), op.Set{Key: op.XXHash.MediaKey([]byte(key)), Value: []byte("type")})
	}
	for i := range 2000 {
		Do(t, f, 1, Kilo("k", i))
	}
	if !Get(f, string(op.XXHash.MediaKey([]byte("kept"))), 0).Found || f.State().Records().Census().Records(op.MediaKind) != 1 {
		t.Errorf("%d media types are left, want that of the kept key", f.State().Records().Census().Records(op.MediaKind))
	}
}

func TestAMeasurementContinuesAtItsCursor(t *testing.T) {
	t.Parallel()
	f := Limited(1 << 30)
	Fill(t, f, 20_000, 10)
	o, sum, calls := op.MeasureRule{Rules: op.NewGroupRules([]rule.Rule{{Prefix: "k"}}, op.Slots)}, int64(0), 0
	for ; calls == 0 || len(o.Cursor) > 0; calls++ {
		res := Read(f, o, 0, nil)
		sum, o.Cursor = sum+res.Number, res.Next
	}
	if want := f.Stats().Bytes; sum != want || calls != 3 {
		t.Errorf("%d bytes in %d calls, want %d in 3", sum, calls, want)
	}
}

func TestALockedCollectionIsNotEvicted(t *testing.T) {
	t.Parallel()
	for _, policy := range []rule.Policy{rule.AllKeysLRU, rule.AllKeysLFU, rule.VolatileTTL} {
		f := Limited(1)
		Do(t, f, 1, WithRules(1<<20, policy), PushKilos("list", 10), op.Expire{Key: []byte("list"), TTL: 1000},
			txnop.Prepare{Attempt: AttemptOf(1, 1), Ops: []op.Op{PushKilos("list", 1)}})
		for i := range 3000 {
			o := Kilo("k", i)
			o.TTL = 60_000
			Do(t, f, 1, o)
		}
		if got := f.Usage().Use().Committed; got > 1<<20 || !Read(f, op.Stat{Key: []byte("list")}, 0, nil).Found {
			t.Errorf("%s: %d bytes; want the list kept, and other keys evicted", policy, got)
		}
	}
}

func TestASnapshotHasRulesAndARestoreUnderWay(t *testing.T) {
	t.Parallel()
	f, key := Limited(1), []byte("cache:1")
	settings := WithRules(8<<20, rule.NoEviction, rule.Rule{Prefix: "cache:", Evict: "lru"}).Settings
	Do(t, f, 1, groupop.Configure{Settings: AtLevel(op.Routine, settings)}, // later levels take no snapshot during a restore
		groupop.Refill{Restore: 5, Adopt: groupop.Adopt{OnSlot: op.XXHash.SlotOf(key), Records: []op.Adopted{{Key: key, Record: op.Record{Version: 1}}}}})
	other := Restored(t, Persist(t, TakeSnapshot(t, f)))
	for _, o := range []op.Write{groupop.Suspend{Restore: 5}, groupop.EndRestore{Restore: 5, Done: true, FreshIDs: true}, groupop.Sweep{Limit: 9}} {
		Do(t, f, 2, o)
		Do(t, other, 2, o)
	}
	if got := other.Usage().Rules().Rules; f.Mark() != other.Mark() || got[1].Keys != 1 {
		t.Errorf("marks %v and %v, rules %+v; want equal marks, and the key under its rule", f.Mark(), other.Mark(), got)
	}
}

func TestOnlyReadsOfValuesAreHitsAndMisses(t *testing.T) {
	t.Parallel()
	f := Limited(1 << 20)
	Do(t, f, 1, PushKilos("list", 10))
	for _, key := range [][]byte{[]byte("list"), []byte("absent")} {
		element := op.Elements{Key: key, Name: []byte("lindex"), Args: [][]byte{[]byte("5")}}
		hint := func([]byte) {}
		Read(f, element, 0, hint)
		Read(f, element, 0, nil) // no use, like a read of the dashboard
		Read(f, op.Stat{Key: key}, 0, hint)
		f.Reads().View(key, 0, hint, func(v op.GroupView) { v.Lookup(key) })
	}
	if got := f.Usage().Rules().Rules[0]; got.Hits != 1 || got.Misses != 1 {
		t.Errorf("%d hits and %d misses, want 1 of each", got.Hits, got.Misses)
	}
}

func TestPagesAreFreedWhileAGroupIsOverItsLimit(t *testing.T) {
	t.Parallel()
	large, remove := op.Set{Key: []byte("large"), Value: make([]byte, 1<<20)}, op.Delete{Key: []byte("list")}
	for name, c := range map[string]struct {
		policy rule.Policy
		writes []op.Write
	}{
		"eviction":    {rule.AllKeysLRU, []op.Write{large}},
		"lower limit": {rule.AllKeysLRU, []op.Write{WithRules(1<<20, rule.AllKeysLRU)}},
		"transaction": {rule.StringsLRU, []op.Write{txnop.Txn{Then: []op.Op{large, remove, Set("small", "v")}}}},
		"delete":      {rule.StringsLRU, []op.Write{WithRules(1<<20, rule.StringsLRU), remove}},
	} {
		t.Run(name, func(t *testing.T) {
			f := Limited(1)
			Do(t, f, 1, WithRules(8<<20, c.policy), PushKilos("list", 2500), PushKilos("list", 2000), Set("other", strings.Repeat("v", 3<<20)))
			Do(t, f, 1, append(c.writes, groupop.Sweep{Limit: 10_000})...)
			if left := AttachedRecords(f.State()); left != 0 {
				t.Errorf("%d pages are left", left)
			}
		})
	}
}

func TestOOMNamesPolicyKeptKeysAndRemedy(t *testing.T) {
	t.Parallel()
	const limit = 3 << 19
	for want, settings := range map[string]groupop.Configure{
		"volatile-allstrings-lru never evicts hashes, .*CONFIG SET maxmemory-policy allkeys-lru$": WithRules(limit, rule.StringsLRU),
		"volatile-ttl never evicts keys without a TTL, .*add memory":                              WithRules(limit, rule.VolatileTTL),
		"noeviction never evicts any key; delete keys":                                            WithRules(limit, rule.NoEviction),
		"allkeys-lfu never evicts locks or protected keys; delete keys, or add memory$":           WithRules(limit, rule.AllKeysLFU),
		"ringraft rule list": WithRules(limit, rule.AllKeysLRU, rule.Rule{Prefix: "k", Evict: "never"}),
		"ringraft rule set; its policy volatile-lru never evicts keys without a TTL": WithRules(limit, rule.VolatileLRU, rule.Rule{Prefix: "k", MaxBytes: 1 << 20}),
	} {
		value := make([]byte, 800<<10)
		err := Do(t, NewFSM(), 1, settings, op.Set{Key: []byte("k1"), Value: value, Protect: true}, op.Set{Key: []byte("k2"), Value: value})[2].Err
		if !err.Is(op.ErrOutOfMemory) || !regexp.MustCompile(want).MatchString(err.Message) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
