package raftfsm_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/allocs"
	"github.com/ringraft/ringraft/integration/testkit/cachevalue"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/compat"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/outboxop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
	"github.com/ringraft/ringraft/rule"
)

const pageCount, pageSize = 500, 12_000

func pageKey(i int) []byte { return fmt.Append(nil, "page:", i) }

// withPages returns a group whose pages expire after a second.
func withPages(t *testing.T, level uint64, compressed bool) *raftfsm.FSM {
	f := LimitedAt(level, op.DefaultMaxBytes)
	for i := range pageCount {
		var o op.Write = op.Set{Key: pageKey(i), Value: cachevalue.Model(0).Value(uint64(i), pageSize), TTL: 1000}
		if compressed {
			o = CompressWith(nil, o)
		}
		if res := Do(t, f, 1, o)[0]; res.Err != nil {
			t.Fatal(res.Err)
		}
	}
	return f
}

func onEachPage(operation func(key []byte) op.Op) (ops []op.Op) {
	for i := range pageCount {
		ops = append(ops, operation(pageKey(i)))
	}
	return ops
}

// TestApplyLoadsNoValueThatItDoesNotRead at the level of release 1.5.0 too, whose entries a newer program replays.
func TestApplyLoadsNoValueThatItDoesNotRead(t *testing.T) {
	present := op.Cond{Kind: op.CondPresent}
	var compares []op.Compare
	for i := range pageCount {
		compares = append(compares, op.Compare{Key: pageKey(i), Cond: present})
	}
	operations := map[string]func(key []byte) op.Op{
		"expire":             func(key []byte) op.Op { return op.Expire{Key: key, TTL: 5000} },
		"conditional expire": func(key []byte) op.Op { return op.Expire{Key: key, TTL: 5000, Cond: present} },
		"delete":             func(key []byte) op.Op { return op.Delete{Key: key, Cond: present} },
		"stat":               func(key []byte) op.Op { return op.Stat{Key: key} },
		"replace":            func(key []byte) op.Op { return op.Set{Key: key, Value: []byte("v"), Cond: present} },
	}
	for name, operation := range operations {
		ops := onEachPage(operation)
		for _, compressed := range []bool{false, true} {
			for level, writes := range map[uint64][]op.Write{
				60:            {txnop.Txn{Compares: compares, Then: ops}},
				compat.Newest: {txnop.Prepare{Attempt: AttemptOf(1, 1), Compares: compares, Ops: ops, Lean: true}, txnop.Finish{Attempt: AttemptOf(1, 1), Commit: true}},
			} {
				f := withPages(t, level, compressed)
				entry := EntryOf(2, nil, writes...)
				var results []op.Result
				allocated := allocs.By(func() { results = ApplyEntry(t, f, entry) })
				if res := results[0]; res.Err != nil || res.Unmet || len(res.Results) != pageCount || results[len(results)-1].Err != nil {
					t.Fatalf("%s: %v, unmet %t, %d results", name, res.Err, res.Unmet, len(res.Results))
				}
				if perKey := allocated / pageCount; perKey > pageSize/4 && !reuse.Poisoning { // that build copies on purpose
					t.Errorf("%s in %s, compressed %t: %d bytes are allocated for each value of %d", name, writes[0].Code(), compressed, perKey, pageSize)
				}
			}
		}
	}
}

// TestALeanPartEndsAsAWholeOne whatever happens to its record before the decision arrives.
func TestALeanPartEndsAsAWholeOne(t *testing.T) {
	t.Parallel()
	key := pageKey(0)
	for name, meanwhile := range map[string]func(f *raftfsm.FSM) *raftfsm.FSM{
		"nothing":    func(f *raftfsm.FSM) *raftfsm.FSM { return f },
		"a snapshot": func(f *raftfsm.FSM) *raftfsm.FSM { return Restored(t, Persist(t, TakeSnapshot(t, f))) },
		"the old deadline": func(f *raftfsm.FSM) *raftfsm.FSM {
			for now := int64(1000); now < 4000; now += 700 {
				Do(t, f, now, groupop.Sweep{Limit: 1 << 20})
			}
			return f
		},
	} {
		for _, compressed := range []bool{false, true} {
			for _, commit := range []bool{false, true} {
				var got [2]op.Result
				for i, lean := range []bool{false, true} {
					f := withPages(t, compat.Newest, compressed)
					prepare := txnop.Prepare{Attempt: AttemptOf(1, 1), Ops: []op.Op{op.Expire{Key: key, TTL: 60_000}}, Lean: lean}
					if res := Do(t, f, 2, prepare)[0]; res.Err != nil || lean && f.State().Txns().Bytes() > 1000 {
						t.Fatalf("%v; the part has %d bytes", res.Err, f.State().Txns().Bytes())
					}
					f = meanwhile(f)
					Do(t, f, 4000, txnop.Finish{Attempt: prepare.Attempt, Commit: commit})
					got[i] = Get(f, string(key), 5000)
					if f.Mark().Digest != Recount(t, f) {
						t.Errorf("%s: the digest is not that of the records", name)
					}
				}
				whole, lean := got[0], got[1]
				if whole.Found != commit || lean.Found != commit || lean.TTL != whole.TTL || !bytes.Equal(lean.Value, whole.Value) {
					t.Errorf("%s, compressed %t, commit %t: found %t with TTL %d and %d bytes; want %t, %d and %d",
						name, compressed, commit, lean.Found, lean.TTL, len(lean.Value), commit, whole.TTL, len(whole.Value))
				}
			}
		}
	}
}

func TestARecordOfALeanPartIsEvictedOnlyIfItCouldBeAfterTheCommit(t *testing.T) {
	t.Parallel()
	value := strings.Repeat("v", pageSize)
	f := Flushable(1<<20, rule.VolatileLRU)
	for _, key := range []string{"renewed", "persisted"} {
		Do(t, f, 1, op.Set{Key: []byte(key), Value: []byte(value), TTL: 1000})
	}
	a := AttemptOf(1, 1)
	Do(t, f, 2, txnop.Prepare{Attempt: a, Ops: []op.Op{op.Expire{Key: []byte("renewed"), TTL: 9000}, op.Expire{Key: []byte("persisted")}}, Lean: true})
	for i := range 200 {
		if res := Do(t, f, 3, op.Set{Key: pageKey(i), Value: []byte(value), TTL: 1000})[0]; res.Err != nil {
			t.Fatal(res.Err)
		}
	}
	if res := Do(t, f, 4, txnop.Finish{Attempt: a, Commit: true})[0]; res.Err != nil {
		t.Fatal(res.Err)
	}
	if res := Get(f, "renewed", 4); res.Found {
		t.Errorf("an evicted key has returned with %d bytes", len(res.Value))
	}
	if res := Get(f, "persisted", 4); string(res.Value) != value || res.TTL != 0 {
		t.Errorf("the key without a deadline has %d bytes and TTL %d", len(res.Value), res.TTL)
	}
}

func TestAReadLoadsNothingBeforeItHasTheMemory(t *testing.T) {
	f := withPages(t, compat.Newest, true)
	long := bytes.Repeat(cachevalue.Model(0).Value(0, pageSize), 80)
	Do(t, f, 1, CompressWith(nil, op.Set{Key: []byte("long"), Value: long}))
	var keys [][]byte
	for i := range 80 {
		keys = append(keys, pageKey(i))
	}
	Do(t, f, 1, Emit("order", long, 60_000))
	events := outboxop.ReadEvents{Outbox: Orders, Last: op.Slots - 1, Limit: 1}
	for _, o := range []op.Read{op.Get{Key: []byte("long")}, op.GetRange{Key: []byte("long"), End: -1}, op.MGet{Keys: keys}, events} {
		reader := new(StingyReader)
		var res op.Result
		allocated := allocs.By(func() { res, _ = f.Reads().ReadAt(0, o, raftfsm.Reading{Clock: 1, Reader: reader}) })
		hasLoaded := allocated > len(long)/10 && !reuse.Poisoning
		if KindOf(res) != op.KindOutOfMemory || len(reader.Asked) != 1 || hasLoaded {
			t.Fatalf("%s: %v after %d allocated bytes; it has asked for %v", o.Code(), res.Err, allocated, reader.Asked)
		}
		reader.Most = reader.Asked[0]
		res, _ = f.Reads().ReadAt(0, o, raftfsm.Reading{Clock: 1, Reader: reader})
		if size := res.Payload(); res.Err != nil || size < reader.Most*9/10 || size > reader.Most*11/10 {
			t.Errorf("%s with %d bytes reserved: an answer of %d, %v", o.Code(), reader.Most, size, res.Err)
		}
	}
}

func TestAHeadHasOnlyAShortValue(t *testing.T) {
	t.Parallel()
	for _, compressed := range []bool{false, true} {
		f := withPages(t, compat.Newest, compressed)
		whole := Read(f, op.Get{Key: pageKey(0), Inspect: true}, 1, nil)
		length := int64(len(whole.Value))
		for most, want := range map[int64][]byte{length: whole.Value, length - 1: nil} {
			res := Read(f, op.InspectHead{Key: pageKey(0), Most: most}, 1, nil)
			next := slices.Concat(whole.Next, []byte{0, 0, 0, 0, 0, 0, byte(length >> 8), byte(length)})
			if !bytes.Equal(res.Value, want) || res.Version != whole.Version || res.TTL != whole.TTL || !bytes.Equal(res.Next, next) {
				t.Errorf("compressed %t, up to %d bytes: %d bytes, version %d, TTL %d, next %x", compressed, most, len(res.Value), res.Version, res.TTL, res.Next)
			}
		}
	}
}

func TestTheReadsOfATransactionShareTheirMemory(t *testing.T) {
	f := LimitedAt(compat.Newest, op.DefaultMaxBytes)
	for i := range pageCount {
		Do(t, f, 1, op.Element{Key: pageKey(i), Name: []byte("hset"), Args: [][]byte{[]byte("key"), pageKey(i)}})
	}
	reads := onEachPage(func(key []byte) op.Op {
		return op.Elements{Key: key, Name: []byte("hget"), Args: [][]byte{[]byte("key")}}
	})
	for _, write := range []op.Write{txnop.Txn{Then: reads}, txnop.Prepare{Attempt: AttemptOf(1, 1), Ops: reads}} {
		entry := EntryOf(2, nil, write)
		var results []op.Result
		allocated := allocs.By(func() { results = ApplyEntry(t, f, entry) })
		if n := len(results[0].Results); n != pageCount {
			t.Fatalf("%s has %d results: %v", write.Code(), n, results[0].Err)
		}
		for i, res := range results[0].Results {
			if !bytes.Equal(res.Value, pageKey(i)) {
				t.Fatalf("read %d of %s returns %q", i, write.Code(), res.Value)
			}
		}
		if perRead := allocated / pageCount; perRead > 2<<10 && !reuse.Poisoning {
			t.Errorf("%s allocates %d bytes for each read", write.Code(), perRead)
		}
	}
}
