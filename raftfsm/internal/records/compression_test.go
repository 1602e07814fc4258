package records_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/cachevalue"
	"github.com/ringraft/ringraft/integration/testkit/samples"
	"github.com/ringraft/ringraft/internal/data/compressed"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
	"github.com/ringraft/ringraft/raftfsm/internal/records"
)

// leastDictionaryRoom is what dictionaries may take of a small group.
const leastDictionaryRoom = 128 << 10

// statusOf returns "current", "retired" or "gone".
func statusOf(f *raftfsm.FSM, d *compressed.Dictionary) string {
	for _, s := range f.Usage().Dictionaries() {
		if s.Dictionary.ID() == d.ID() {
			return map[bool]string{false: "current", true: "retired"}[s.Retired]
		}
	}
	return "gone"
}

func TestADictionaryStaysWhileItIsNeeded(t *testing.T) {
	t.Parallel()
	f, all := NewFSM(), TestDictionaries()
	first, retire := all[0], groupop.RetireDictionary{ID: all[0].ID()}
	attempt := op.Attempt{ID: samples.TxnID(1), Number: 1, Deadline: 2000}
	prepare := CompressWith(first, txnop.Prepare{Attempt: attempt, Ops: []op.Op{op.Set{Key: []byte("k"), Value: cachevalue.Model(0).Value(1000, 500)}}})
	for i, step := range []struct {
		do   op.Write
		want string // of all dictionaries
	}{
		{StoreDictionary(first), "current gone gone"},
		{StoreDictionary(all[2]), "current gone current"},
		{prepare, "current gone current"},
		{StoreDictionary(all[1]), "retired current current"},
		{retire, "retired current current"},
		{txnop.Finish{Attempt: attempt, Commit: true}, "retired current current"},
		{retire, "retired current current"},
		{FlushOf(1, 0), "retired retired current"},
		{retire, "retired retired current"},
		{groupop.Sweep{Limit: 1 << 20}, "retired retired current"},
		{retire, "gone retired current"},
	} {
		res := Do(t, f, 1000, step.do)[0]
		got := fmt.Sprint(statusOf(f, all[0]), " ", statusOf(f, all[1]), " ", statusOf(f, all[2]))
		if res.Err != nil || got != step.want {
			t.Fatalf("step %d, %s: %s, error %v; want %s", i, step.do.Code(), got, res.Err, step.want)
		}
	}
}

func TestDictionariesKeepToTheirShare(t *testing.T) {
	t.Parallel()
	f := Limited(1 << 20)
	content := TestDictionaries()[0].Encoded()[1:]
	for tenant := 0; ; tenant++ {
		encoded := append(fmt.Appendf(nil, "\x04%04d", tenant), content...)
		err := Do(t, f, 1, groupop.StoreDictionary{Dictionary: encoded})[0].Err
		if f.Stats().Bytes > leastDictionaryRoom+1<<10 || err != nil && (!err.Is(op.ErrOutOfMemory) || tenant < 10) {
			t.Fatalf("dictionary %d: %d bytes, error %v", tenant, f.Stats().Bytes, err)
		}
		if err != nil {
			return
		}
	}
}

func TestOnlyALeaderCompresses(t *testing.T) {
	t.Parallel()
	key, value := []byte("k"), cachevalue.Model(0).Value(1000, 5000)
	plain := op.Set{Key: key, Value: value}
	limits := op.Limits{MaxValue: 1 << 20}
	for _, o := range []op.Write{
		plain, op.MSet{Pairs: []op.Pair{{Key: key, Value: value}}}, txnop.Series{Ops: []op.Op{plain}}, txnop.Txn{Then: []op.Op{plain}},
		txnop.Fenced{Name: key, Token: 1, Op: plain}, op.Replace{Key: key, Image: op.ImageOf(op.Loose{}, key, op.Record{Value: value})},
		txnop.Once{Key: []byte("once"), Mark: make([]byte, txnop.MarkSize), TTL: 1, Txn: txnop.Txn{Else: []op.Op{plain}}},
	} {
		encoded := op.Append(nil, CompressWith(nil, o))
		sent, err := opcodec.Decode(encoded)
		if err != nil || len(encoded) > len(value)/2 {
			t.Fatalf("%s has %d bytes in the log, error %v", o.Code(), len(encoded), err)
		}
		if before, after := op.Check(o, limits), op.Check(sent, limits); before != nil || after == nil {
			t.Errorf("%s: the plain one gets %v, and the compressed one %v", o.Code(), before, after)
		}
	}
}

// damage breaks the frame of a compressed value in memory.
func damage(f *raftfsm.FSM, key string) {
	cache := CacheOf(f.State())
	it, _ := cache.Get(op.XXHash.SlotOf([]byte(key)), []byte(key))
	it.Value = bytes.Clone(it.Value[:len(it.Value)-3])
	cache.Put(op.XXHash.SlotOf([]byte(key)), []byte(key), it)
}

func TestADamagedValueIsADamagedReplica(t *testing.T) {
	t.Parallel()
	for _, length := range []int{2000, 20_000, 200_000} {
		reports := 0
		f := raftfsm.New(raftfsm.Config{Settings: CurrentSettings(1 << 30), OnCorrupt: func(error) { reports++ }})
		Do(t, f, 1, CompressedSet(nil, "k", length))
		damage(f, "k")
		key := []byte("k")
		for _, o := range []op.Read{op.Stat{Key: key}, op.MStat{Keys: [][]byte{key}}, op.Scan{Cursor: op.ScanCursor(0, nil), Last: op.Slots - 1, Limit: 9}} {
			if res := Read(f, o, 1, nil); res.Err != nil || reports > 0 {
				t.Fatalf("%s decodes the value: %v", o.Code(), res.Err)
			}
		}
		Do(t, f, 1, op.Expire{Key: key, TTL: 1000}, op.Set{Key: key, Cond: op.Cond{Kind: op.CondAbsent}})

		var lookups raftfsm.Lookups
		lookups.Add(f, &op.Lookup{Slot: op.XXHash.SlotOf(key), Key: key}, nil)
		answered := lookups.Read(1, func(int, *op.Result) bool { return true })
		shown, _ := f.Reads().View(key, 1, nil, func(v op.GroupView) { v.Lookup(key) })
		if res := Get(f, "k", 1); !res.Err.Is(op.ErrUnavailable) || answered > 0 || shown || reports != 2 {
			t.Errorf("%d bytes: a GET has %v, a burst %d answers, a view is shown: %t, %d reports", length, res.Err, answered, shown, reports)
		}
		answer := f.Apply(CommandLog(f.Applied()+1, EntryOf(1, nil, op.Splice{Key: key, At: op.AtEnd, Part: key, Max: 1 << 20})))
		if _, halted := answer.(error); !halted {
			t.Errorf("%d bytes: an APPEND gives %+v, want a halt", length, answer)
		}
	}
}

func TestASnapshotWithoutItsDictionaryIsRefused(t *testing.T) {
	t.Parallel()
	f, d := NewFSM(), TestDictionaries()[0]
	Do(t, f, 1, StoreDictionary(d), CompressedSet(d, "k", 500), op.Delete{Key: groupop.DictionaryKey(d.ID())})
	snapshot := Persist(t, TakeSnapshot(t, f))
	_, backupErr := raftfsm.Read(bytes.NewReader(snapshot), nil)
	for _, err := range []error{Restore(NewFSM(), snapshot), backupErr} {
		if err == nil || !strings.Contains(err.Error(), "dictionary") {
			t.Errorf("the error is %v, want one that names the dictionary", err)
		}
	}
}

func TestALongValueIsDecodedOnceForManyReadsOfItsParts(t *testing.T) {
	t.Parallel()
	f := NewFSM()
	Do(t, f, 1, CompressedSet(nil, "k", 1<<20))
	decoded := func() any {
		Read(f, op.GetRange{Key: []byte("k"), Start: 0, End: 20_000}, 1, nil)
		return records.LastLong(f.State().Records())
	}
	for range 10 { // a collection in between drops the value
		if first, second := decoded(), decoded(); first != nil && first == second {
			return
		}
	}
	t.Error("each read decodes the value")
}
