package raftfsm_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
	"github.com/ringraft/ringraft/rule"
)

func setRange(key string, at int, part []byte) op.Splice {
	return op.Splice{Key: []byte(key), At: int64(at), Part: part, Max: 64 << 20}
}

func onText(key, line string) op.Op {
	words := bytes.Fields([]byte(line))
	o, _ := op.OnElements([]byte(key), string(words[0]), words[1:], 0)
	return o
}

func isPaged(f *raftfsm.FSM, key string) bool {
	rec, _ := f.State().Peek([]byte(key))
	return rec.IsPagedString()
}

// wantEmpty sweeps, and fails if anything is left.
func wantEmpty(t *testing.T, f *raftfsm.FSM, now int64) {
	t.Helper()
	Do(t, f, now, groupop.Sweep{Limit: 100_000})
	if s := f.State(); s.Meter().Usage().Total() != 0 || HasLeftoverCounts(s) {
		t.Errorf("%d bytes are left: %+v", s.Meter().Usage().Total(), s.Records().Partitions())
	}
}

// randomStringOp returns a function that makes the operation for a replica, given the present state of the key there.
func randomStringOp(random *rand.Rand, key string) func(now op.Result) op.Op {
	k := []byte(key)
	position := func() int { return max(0, StringPage*random.IntN(16)+random.IntN(19)-9) }
	at, to := position(), position()
	part := bytes.Repeat([]byte{[]byte{0, 0xff, byte(random.Uint32())}[random.IntN(3)]}, []int{0, 1, 20, StringPage, 20_000}[random.IntN(5)])
	bit := 8*at + random.IntN(8)
	fixed := []op.Op{
		setRange(key, at, part), setRange(key, at, part), setRange(key, op.AtEnd, part),
		op.Splice{Key: k, At: int64(at), Part: []byte{byte(to)}, Mask: []byte{0x18}, Max: 100_000},
		onText(key, fmt.Sprintf("bitfield incrby i64 %d %d get u9 %d overflow fail incrby u2 %d 3", bit, random.Int64(), bit+3, 8*to)),
		onText(key, fmt.Sprintf("bitfield set u8 %d 0", bit)), onText(key, fmt.Sprintf("bitfield get u8 %d", bit)),
		onText(key, fmt.Sprintf("bitfield_ro get i33 %d", bit)),
		onText(key, "bitcount"), onText(key, fmt.Sprintf("bitcount %d %d bit", bit, 8*to+3)), onText(key, fmt.Sprintf("bitcount %d %d", -at, -to)),
		onText(key, fmt.Sprintf("bitpos %d %d", at%2, to)), onText(key, fmt.Sprintf("bitpos %d %d %d bit", to%2, bit, 8*to+5)),
		onText(key, "pfadd x"), onText(key, "pfcount"), onText(key, "llen"), onText(key, "lpop"), op.Add{Key: k, Delta: 1},
		op.GetRange{Key: k, Start: int64(at), End: int64(to)}, op.GetRange{Key: k, Start: int64(-at), End: -1},
		op.Stat{Key: k}, op.Expire{Key: k, TTL: random.Int64N(60), Lock: true},
		op.Delete{Key: k, Cond: op.Cond{Kind: op.CondAbsent, Show: true}},
		[]op.Op{op.Delete{Key: k}, op.Set{Key: k, Value: Ones(at), Sticky: to%2 == 0, Protect: to%2 == 1 && at%3 == 0}}[random.IntN(2)],
	}
	choice := random.IntN(len(fixed) + 4)
	return func(now op.Result) op.Op {
		edit := op.Edit{Key: k, Length: int64(max(at, to) + len(part)), KeepTTL: to%2 == 0, Extents: []op.Extent{{At: int64(at), Bytes: part}, {At: int64(to), Bytes: part[:len(part)/2]}}}
		switch choice - len(fixed) {
		case 0:
			return edit
		case 1, 2:
			edit.Base = now.Version
			edit.Length = max(edit.Length, int64(len(now.Value)))
			return edit
		case 3:
			expected := bytes.Clone(now.Value)
			if at < len(expected) {
				expected[at]++
			}
			return op.Expire{Key: k, TTL: 90, Cond: op.Cond{Kind: op.CondValue, Value: expected}}
		}
		return fixed[choice]
	}
}

// withoutVersions removes what differs if pages take versions.
func withoutVersions(res op.Result) op.Result {
	res.Version = 0
	res.Index = 0
	res.Value = append([]byte{}, res.Value...)
	for i := range res.Items {
		res.Items[i].Version = 0
		res.Items[i].Value = append([]byte{}, res.Items[i].Value...)
	}
	for i := range res.Results {
		res.Results[i] = withoutVersions(res.Results[i])
	}
	return res
}

// TestPagedStringsAnswerAsFlatOnes runs the same operations with and without the setting Compact.
func TestPagedStringsAnswerAsFlatOnes(t *testing.T) {
	t.Parallel()
	settings := WithRules(64<<20, rule.NoEviction).Settings
	paged := raftfsm.New(raftfsm.Config{Settings: settings})
	settings.Compact = false
	flat := raftfsm.New(raftfsm.Config{Settings: settings})
	random, keys, pagedSteps := rand.New(rand.NewPCG(1, 2)), []string{"{s}a", "{s}b"}, 0
	slot := op.XXHash.SlotOf([]byte(keys[0]))
	const steps = 800
	for now := int64(1); now <= steps; now++ {
		key := keys[random.IntN(len(keys))]
		opFor, form := randomStringOp(random, key), random.IntN(4)
		step := func(f *raftfsm.FSM) (results []op.Result) {
			o := opFor(Get(f, key, now))
			switch write, writes := o.(op.Write); {
			case form == 0:
				results = Do(t, f, now, txnop.Txn{Then: []op.Op{o, op.Get{Key: []byte(key)}}})
			case form == 1:
				attempt := AttemptOf(1, uint64(now))
				results = Do(t, f, now, txnop.Prepare{Attempt: attempt, Ops: []op.Op{o}}, txnop.Finish{Attempt: attempt, Commit: true, Forget: true})[:1]
			case writes:
				results = Do(t, f, now, write)
			default:
				results = append(results, Read(f, o.(op.Read), now, nil))
			}
			results = append(results, Get(f, key, now), Read(f, op.MGet{Keys: [][]byte{[]byte(key)}}, now, nil),
				Read(f, op.Scan{Prefix: []byte(key), Cursor: op.ScanCursor(slot, nil), Last: slot, Limit: 9, Values: now%2 == 0}, now, nil))
			return append(results, Do(t, f, now, txnop.Txn{Compares: []op.Compare{{Key: []byte(key), Cond: op.Cond{Kind: op.CondAbsent, Show: true}}}})...)
		}
		got, want := step(paged), step(flat)
		for i := range got {
			if !reflect.DeepEqual(withoutVersions(got[i]), withoutVersions(want[i])) {
				t.Fatalf("step %d, %.200s in form %d, result %d: %.300s, want %.300s", now, fmt.Sprintf("%+v", opFor(op.Result{})), form, i, fmt.Sprint(got[i]), fmt.Sprint(want[i]))
			}
		}
		if isPaged(flat, key) {
			t.Fatalf("step %d: a string has pages without the setting", now)
		}
		if isPaged(paged, key) {
			pagedSteps++
		}
		if now%100 == 0 {
			paged = Restored(t, Persist(t, TakeSnapshot(t, paged)))
		}
	}
	if pagedSteps < steps/3 {
		t.Errorf("only %d of %d steps have left a string in pages", pagedSteps, steps)
	}
	Do(t, paged, steps, op.Delete{Key: []byte(keys[0])}, op.Delete{Key: []byte(keys[1])})
	wantEmpty(t, paged, steps)
}

// TestPagedStringsStayWholeInAFullGroup under changing rules: a string is evicted with all its pages, or keeps all of them.
func TestPagedStringsStayWholeInAFullGroup(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	const keys, limit = 10, 3 << 19
	random, f := rand.New(rand.NewPCG(3, 4)), WithPagedStrings(limit, rule.StringsLRU)
	other, model, refusals := Restored(t, Persist(t, TakeSnapshot(t, f))), map[string][]byte{}, 0
	key := func(i int) string { return fmt.Sprint([]string{"a:", "b:"}[i%2], i%keys) }
	policy := func() rule.Policy { return rule.Policy(random.IntN(int(rule.NoEviction) + 1)) }
	both := func(now int64, ops ...op.Write) []op.Result {
		results := Do(t, f, now, ops...)
		if !SameResults(results, Do(t, other, now, ops...)) || f.Mark() != other.Mark() {
			t.Fatalf("the replicas differ at step %d", now)
		}
		return results
	}
	for now := int64(1); now <= 300; now++ {
		if now%25 == 0 {
			other = Restored(t, Persist(t, TakeSnapshot(t, f)))
			settings := WithRules(limit, policy(), rule.Rule{Prefix: "a:", Evict: policy().String(), MaxBytes: random.Int64N(2) << 20}).Settings
			both(now, groupop.Configure{Settings: []op.GroupSettings{settings, WithRules(limit, rule.Policy(now/25%2)).Settings}[random.IntN(2)]})
		}
		i := random.IntN(keys)
		both(now, []op.Write{groupop.Sweep{Limit: 2}, op.Expire{Key: []byte(key(i)), TTL: 1 + random.Int64N(40)}, op.Delete{Key: []byte(key(i + 3))}}[random.IntN(3)])
		var writes []op.Op
		for n := range 1 + random.IntN(3) {
			writes = append(writes, setRange(key(i+n), random.IntN(400_000), bytes.Repeat([]byte{byte(now)}, random.IntN(200_000))))
		}
		for name := range model {
			if !Get(f, name, now).Found {
				delete(model, name)
			}
		}
		attempt := AttemptOf(1, uint64(now))
		var res op.Result
		switch {
		case len(writes) == 1:
			res = both(now, writes[0].(op.Write))[0]
		case now%2 == 0:
			res = both(now, txnop.Txn{Then: writes})[0]
		default:
			res = both(now, txnop.Prepare{Attempt: attempt, Ops: writes}, Kilo("other", 0), op.Delete{Key: Kilo("other", 0).Key}, txnop.Finish{Attempt: attempt, Commit: true, Forget: true})[0]
		}
		if res.Err != nil {
			refusals++
			writes = nil
		}
		for _, o := range writes {
			s := o.(op.Splice)
			old := model[string(s.Key)]
			value := append(old, make([]byte, max(0, int(s.At)+len(s.Part)-len(old)))...)
			copy(value[s.At:], s.Part)
			model[string(s.Key)] = value
		}
		for name, want := range model {
			if got := Get(f, name, now); got.Found && !bytes.Equal(got.Value, want) {
				t.Fatalf("step %d: %s differs from the model", now, name)
			}
		}
		if used := f.State().Meter().Usage().Total(); used > f.State().Meter().Limits().Max()+f.State().Meter().Limits().Margin() {
			t.Fatalf("step %d: the group has %d bytes, want at most %d", now, used, limit)
		}
	}
	if f.State().Records().Observers().Counts().Evicted == 0 || refusals == 0 {
		t.Errorf("%d evictions and %d refusals, want some of each", f.State().Records().Observers().Counts().Evicted, refusals)
	}
	for i := range keys {
		Do(t, f, 1000, op.Delete{Key: []byte(key(i))})
	}
	wantEmpty(t, f, 1000)
}

func TestAPagedStringIsEvictedWheneverAFlatOneIs(t *testing.T) {
	t.Parallel()
	for policy := range rule.NoEviction + 1 {
		for _, ttl := range []int64{0, 1000} {
			f := WithPagedStrings(1<<20, policy)
			Do(t, f, 1, setRange("k", 0, Ones(600_000)), op.Expire{Key: []byte("k"), TTL: ttl})
			res := Do(t, f, 1, op.Set{Key: []byte("next"), Value: Ones(600_000)})[0]
			want := policy.Evicts(false, ttl != 0)
			if evicted := !Get(f, "k", 1).Found; evicted != want || (res.Err == nil) != want {
				t.Errorf("%v, ttl %d: evicted: %v, the next write: %v; want evicted: %v", policy, ttl, evicted, res.Err, want)
			}
		}
	}
}

func TestAPagedStringCannotOutgrowItsGroup(t *testing.T) {
	t.Parallel()
	for _, policy := range []rule.Policy{rule.StringsLRU, rule.NoEviction} {
		f := WithPagedStrings(1<<20, policy)
		results := Do(t, f, 1, setRange("k", 0, Ones(900_000)), setRange("k", op.AtEnd, Ones(200_000)), setRange("k", 5, make([]byte, 500_000)))
		if !results[1].Err.Is(op.ErrOutOfMemory) || results[2].Err != nil || results[2].Number != 900_000 {
			t.Errorf("%v: growing: %v, then changing: %+v; want no room, then 900000 bytes", policy, results[1].Err, results[2])
		}
	}
}

func TestAWriteToAPagedStringTouchesFewRecords(t *testing.T) {
	t.Parallel()
	f, key := WithPagedStrings(8<<20, rule.StringsLRU), []byte("k")
	Do(t, f, 1, op.Set{Key: key, Value: Ones(2 << 20)}, setRange("k", 0, []byte{1}))
	for _, it := range Items(CacheOf(f.State()), op.XXHash.SlotOf(key)) {
		if len(it.Value) > StringPage {
			t.Fatalf("a record has %d bytes, want at most %d", len(it.Value), StringPage)
		}
	}
	var touched atomic.Int64
	f.Usage().CountRecords(&touched)
	for _, o := range []op.Op{
		setRange("k", 1<<20, []byte("part")), setRange("k", op.AtEnd, []byte("tail")), setRange("k", 60<<20, []byte("far")),
		onText("k", "bitfield incrby u8 0 1 incrby u8 8000000 1"), onText("k", "bitcount 5 9"), onText("k", "bitpos 1"),
		op.GetRange{Key: key, Start: 1 << 20, End: 1<<20 + 9}, op.Stat{Key: key}, op.Expire{Key: key, TTL: 1000}, op.Delete{Key: key},
	} {
		touched.Store(0)
		if res := Do(t, f, 1, txnop.Series{Ops: []op.Op{o}})[0].Results[0]; res.Err != nil || touched.Load() > 25 {
			t.Errorf("%.80s: %v, %d records; want at most 25", fmt.Sprint(o), res.Err, touched.Load())
		}
	}
	wantEmpty(t, f, 2)
}

func TestAStringBeyondAMessageIsReadOnlyInParts(t *testing.T) {
	t.Parallel()
	f, key := WithPagedStrings(1<<20, rule.StringsLRU), []byte("k")
	if res := Do(t, f, 1, setRange("k", 64<<20-1, []byte("z")), setRange("k", op.AtEnd, []byte("z"))); res[0].Err != nil || !res[1].Err.Is(op.ErrRefused) {
		t.Fatalf("the last byte: %v, one more: %v; want only that refused", res[0].Err, res[1].Err)
	}
	for _, o := range []op.Read{op.Get{Key: key}, op.MGet{Keys: [][]byte{key}}, op.GetRange{Key: key, End: op.MaxValueLimit}} {
		if res := Read(f, o, 1, nil); !res.Err.AnswerTooLarge() {
			t.Errorf("%s: %v, want too large an answer", o.Code(), res.Err)
		}
	}
	scan := op.Scan{Cursor: op.ScanCursor(0, nil), Last: op.Slots - 1, Limit: 9, Values: true}
	if res := Read(f, scan, 1, nil); res.Err == nil || !strings.Contains(res.Err.Message, `key "k"`) {
		t.Errorf("a scan with values: %v, want a refusal that names the key", res.Err)
	}
	if res := Read(f, op.GetRange{Key: key, Start: -2, End: -1}, 1, nil); string(res.Value) != "\x00z" {
		t.Errorf("the end: %q, %v", res.Value, res.Err)
	}
}

func TestAProtectedStringStaysFlat(t *testing.T) {
	t.Parallel()
	f := WithPagedStrings(64<<20, rule.StringsLRU)
	results := Do(t, f, 1, op.Set{Key: []byte("k"), Protect: true}, setRange("k", 100_000, Ones(1)), setRange("k", op.MaxValueLimit, Ones(1)))
	if rec, _ := f.State().Peek([]byte("k")); !rec.Protected || len(rec.Value) != 100_001 || !results[2].Err.Is(op.ErrRefused) {
		t.Errorf("protected: %v, %d bytes, beyond the limit: %v", rec.Protected, len(rec.Value), results[2].Err)
	}
}

func TestALockedPagedStringIsNeitherEvictedNorExpired(t *testing.T) {
	t.Parallel()
	f, key := WithPagedStrings(1<<20, rule.StringsLRU), []byte("k")
	Do(t, f, 1, setRange("k", 0, Ones(100_000)), op.Expire{Key: key, TTL: 100})
	edit := op.Edit{Key: key, Base: Get(f, "k", 1).Version, Length: 100_001, Extents: []op.Extent{{At: 100_000, Bytes: Ones(1)}}}
	prepare := txnop.Prepare{Attempt: AttemptOf(1, 1), Ops: []op.Op{edit}}
	Do(t, f, 2, prepare)
	for i := range 3 {
		Do(t, f, 3, op.Set{Key: fmt.Append(nil, i), Value: Ones(400_000)})
	}
	Do(t, f, 500, groupop.Sweep{Limit: 100})
	Do(t, f, 501, txnop.Finish{Attempt: prepare.Attempt, Commit: true}, groupop.Sweep{Limit: 100})
	if rec, _ := f.State().Peek(key); rec.Protected || !bytes.Equal(Get(f, "k", 501).Value, Ones(100_001)) {
		t.Errorf("the string has lost bytes, or has become protected: %v", rec.Protected)
	}
}

func TestABackupOfAPagedString(t *testing.T) {
	t.Parallel()
	f, key := WithPagedStrings(1<<20, rule.StringsLRU), []byte("k")
	Do(t, f, 1, setRange("k", 70_000, Ones(20_000)), op.Expire{Key: key, TTL: 100})
	var adopt groupop.Adopt
	_, err := raftfsm.Read(bytes.NewReader(Persist(t, TakeSnapshot(t, f))), func(slot uint16, records []op.Adopted) error {
		adopt.OnSlot = slot
		for _, r := range records {
			r.Key = bytes.Clone(r.Key)
			r.Value = bytes.Clone(r.Value)
			adopt.Records = append(adopt.Records, r)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	early, late := WithPagedStrings(1<<20, rule.StringsLRU), WithPagedStrings(1<<20, rule.StringsLRU)
	Do(t, early, 50, adopt)
	if !bytes.Equal(Get(early, "k", 50).Value, Get(f, "k", 50).Value) {
		t.Error("the restored string differs")
	}
	Do(t, late, 500, adopt)
	wantEmpty(t, late, 500)
}
