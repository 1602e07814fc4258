package state_test

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

// TestPreparedKeysAreLocked from Prepare to Finish, whether compared, read or written,
// and hidden from whole reads if they may change.
func TestPreparedKeysAreLocked(t *testing.T) {
	t.Parallel()
	for _, commit := range []bool{false, true} {
		f := Limited(1 << 20)
		Do(t, f, 1, Set("compared", "c"), Set("written", "old"), Set("deleted", "d"), Set("free", "1"))
		session := Open(t, f, 1)
		a := AttemptOf(1, 1)
		prepare := txnop.Prepare{
			Attempt:  a,
			Compares: []op.Compare{{Key: []byte("compared"), Cond: op.Cond{Kind: op.CondPresent}}},
			Ops:      []op.Op{op.Get{Key: []byte("read")}, op.Set{Key: []byte("written"), Value: []byte("new"), TTL: 900}, op.Delete{Key: []byte("deleted")}, Add("added")},
		}
		res := Do(t, f, 2, prepare)[0]
		if res.Err != nil || len(res.Results) != 4 || !res.Results[2].Found || res.Results[3].Number != 1 {
			t.Fatalf("prepared: %+v", res)
		}
		before := f.Stats()
		if before.Locks != 5 || f.State().Txns().Bytes() == 0 || Get(f, "written", 0).Found != true || string(Get(f, "written", 0).Value) != "old" {
			t.Errorf("%+v", before)
		}
		locked := map[string]op.Write{
			"set": Set("written", "x"), "delete": op.Delete{Key: []byte("compared")}, "expire": op.Expire{Key: []byte("read")}, "add": Add("added"),
			"mset":          op.MSet{Pairs: []op.Pair{{Key: []byte("free")}, {Key: []byte("read")}}},
			"mdelete":       op.MDelete{Keys: [][]byte{[]byte("free"), []byte("written")}},
			"txn":           txnop.Txn{Compares: []op.Compare{{Key: []byte("deleted"), Cond: op.Cond{Kind: op.CondAbsent}}}, Else: []op.Op{Set("free", "2")}},
			"txn that sees": txnop.Txn{Then: []op.Op{op.Get{Key: []byte("written")}}},
			"prepare":       txnop.Prepare{Attempt: AttemptOf(2, 1), Ops: []op.Op{Add("added")}},
			"decide":        txnop.Decide{Attempt: AttemptOf(3, 1), Commit: true, Ops: []op.Op{Add("free"), Add("read")}},
		}
		for name, o := range locked {
			if res := Do(t, f, 3, o)[0]; KindOf(res) != op.KindLocked || !errors.Is(res.Err, op.ErrUnavailable) {
				t.Errorf("%s: %+v, want locked", name, res)
			}
		}
		numbered := op.Command{Session: session, Sequence: 1, Op: Set("written", "later")}
		if res := Run(t, f, 3, numbered); KindOf(res) != op.KindLocked {
			t.Errorf("in a session: %+v", res)
		}
		hidden := []op.Read{
			op.Get{Key: []byte("written")}, op.Stat{Key: []byte("added")}, op.MGet{Keys: [][]byte{[]byte("free"), []byte("deleted")}},
			op.Scan{Prefix: []byte("w"), Cursor: op.ScanCursor(0, nil), Last: op.Slots - 1, Limit: 9},
		}
		var released []<-chan struct{}
		for _, o := range hidden {
			_, _, wait := f.Reads().ReadFinished(nil, o, raftfsm.AllPrepared, raftfsm.Reading{})
			if wait == nil {
				t.Fatalf("%s does not wait", o.Code())
			}
			released = append(released, wait)
		}
		for _, o := range []op.Read{
			op.Get{Key: []byte("compared")}, op.Get{Key: []byte("read")}, op.Get{Key: []byte("free")},
			op.Scan{Prefix: []byte("f"), Cursor: op.ScanCursor(0, nil), Last: op.Slots - 1, Limit: 9},
		} {
			if _, _, wait := f.Reads().ReadFinished(nil, o, raftfsm.AllPrepared, raftfsm.Reading{}); wait != nil {
				t.Errorf("%s waits for what does not change", o.Code())
			}
		}
		res = Do(t, f, 4, txnop.Finish{Attempt: a, Commit: commit})[0]
		if versions := len(res.Items); commit && versions != 3 || !commit && versions != 0 {
			t.Errorf("finished: %+v", res)
		}
		for _, wait := range released {
			<-wait
		}
		if got := f.Stats(); got.Locks != 0 || f.State().Txns().NumParts()+f.State().Txns().NumDecisions() != 1 {
			t.Errorf("after: %+v", got)
		}
		if written := Get(f, "written", 0); commit != (string(written.Value) == "new" && written.TTL == 898) || Get(f, "deleted", 0).Found == commit || Get(f, "added", 0).Found != commit {
			t.Errorf("commit %v: written %+v", commit, written)
		}
		if res := Run(t, f, 5, numbered); res.Err != nil {
			t.Errorf("the write refused before: %+v", res)
		}
		if again := Do(t, f, 5, txnop.Finish{Attempt: a, Commit: !commit})[0]; len(again.Items) != len(res.Items) {
			t.Errorf("finished again: %+v, want %+v", again, res)
		}
		if res := Do(t, f, 5, prepare)[0]; !errors.Is(res.Err, op.ErrUnavailable) || f.Stats().Locks != 0 {
			t.Errorf("prepared after it has finished: %+v", res)
		}
	}
}

// TestNothingIsKeptOfWhatCannotBePrepared.
func TestNothingIsKeptOfWhatCannotBePrepared(t *testing.T) {
	t.Parallel()
	f := Limited(20_000)
	Do(t, f, 1000, Set("a", "1"), Set("text", "x"))
	before := f.Mark().Digest
	early, late := AttemptOf(1, 1), AttemptOf(1, 1)
	early.Deadline, late.Deadline = 999, 1001+op.MaxTxnSkew
	ops := []op.Op{Set("b", "2")}
	for name, tc := range map[string]struct {
		o    op.Write
		kind op.Kind // 0: unmet
	}{
		"a compare that does not hold": {txnop.Prepare{Attempt: AttemptOf(1, 1), Compares: []op.Compare{{Key: []byte("a"), Cond: op.Cond{Kind: op.CondAbsent}}}, Ops: ops}, 0},
		"a condition":                  {txnop.Prepare{Attempt: AttemptOf(1, 1), Ops: []op.Op{op.Set{Key: []byte("a"), Cond: op.Cond{Kind: op.CondAbsent}}}}, op.KindConflict},
		"no number":                    {txnop.Prepare{Attempt: AttemptOf(1, 1), Ops: []op.Op{Add("text")}}, op.KindConflict},
		"too late":                     {txnop.Prepare{Attempt: early, Ops: ops}, op.KindUnavailable},
		"a deadline far ahead":         {txnop.Prepare{Attempt: late, Ops: ops}, op.KindUnavailable},
		"no room":                      {txnop.Prepare{Attempt: AttemptOf(1, 1), Ops: []op.Op{Set("b", string(make([]byte, 20_000)))}}, op.KindOutOfMemory},
		"nothing to prepare":           {txnop.Prepare{Attempt: AttemptOf(1, 1)}, op.KindInvalid},
		"no id":                        {txnop.Prepare{Attempt: op.Attempt{Deadline: 2000}, Ops: ops}, op.KindInvalid},
		"deciding, a compare":          {txnop.Decide{Attempt: AttemptOf(1, 1), Commit: true, Compares: []op.Compare{{Key: []byte("a"), Cond: op.Cond{Kind: op.CondAbsent}}}}, 0},
		"deciding, a condition":        {txnop.Decide{Attempt: AttemptOf(1, 1), Commit: true, Ops: []op.Op{Add("text")}}, op.KindConflict},
		"deciding, no room":            {txnop.Decide{Attempt: AttemptOf(1, 1), Commit: true, Ops: []op.Op{op.Set{Key: []byte("b"), Value: make([]byte, 19_000), Protect: true}}}, op.KindOutOfMemory},
		"deciding, a large answer":     {txnop.Decide{Attempt: AttemptOf(1, 1), Commit: true, Ops: []op.Op{op.Get{Key: []byte("a")}}, Payload: op.MaxPayload}, op.KindInvalid},
		"aborting far ahead":           {txnop.Decide{Attempt: late}, op.KindUnavailable},
		"forgetting what is unknown":   {txnop.Forget{Attempt: AttemptOf(9, 9)}, 99},
		"finishing what is unknown":    {txnop.Finish{Attempt: AttemptOf(9, 9), Commit: true}, 99},
	} {
		res := Do(t, f, 1000, tc.o)[0]
		switch {
		case tc.kind == 99:
			if res.Err != nil {
				t.Errorf("%s: %v", name, res.Err)
			}
		case KindOf(res) != tc.kind || tc.kind == 0 && !(res.Unmet && len(res.Items) == 1 && res.Items[0].Version == 1):
			t.Errorf("%s: %+v", name, res)
		}
		if f.Mark().Digest != before {
			t.Fatalf("%s: the state has changed", name)
		}
	}
}

// TestWhatIsLeftOfTransactionsEnds: finished parts with the deadline, decisions after
// an hour, and never what is not carried out.
func TestWhatIsLeftOfTransactionsEnds(t *testing.T) {
	t.Parallel()
	f := Limited(1 << 20)
	prepared, finished, pending, done := AttemptOf(1, 1), AttemptOf(2, 1), AttemptOf(3, 1), AttemptOf(4, 1)
	Do(t, f, 10, txnop.Prepare{Attempt: prepared, Ops: []op.Op{Add("a")}}, txnop.Prepare{Attempt: finished, Ops: []op.Op{Add("b")}},
		txnop.Finish{Attempt: finished, Commit: true}, txnop.Decide{Attempt: pending, Commit: true, Ops: []op.Op{Add("c")}, Participants: []uint16{9, 12}},
		txnop.Decide{Attempt: done, Commit: true, Ops: []op.Op{Add("d")}, Participants: []uint16{9}}, txnop.Forget{Attempt: done}, txnop.Decide{Attempt: AttemptOf(5, 1)})
	if f.Usage().SweepDue(TxnDeadline) || len(f.Txns().Abandoned(TxnDeadline, 9, nil)) != 0 {
		t.Error("something is due at the deadline")
	}
	left := f.Txns().Abandoned(TxnDeadline+1, 9, nil)
	if len(left) != 2 || len(f.Txns().Abandoned(TxnDeadline+1, 1, nil)) != 1 {
		t.Fatalf("unresolved: %+v", left)
	}
	for _, u := range left {
		if u.Part != (u.Attempt.ID[0] == 1) || u.Part && u.Slot != op.XXHash.SlotOf([]byte("a")) || !u.Part && !slices.Equal(u.Participants, []uint16{9, 12}) {
			t.Errorf("unresolved: %+v", u)
		}
	}
	if !f.Usage().SweepDue(TxnDeadline+1) || Do(t, f, TxnDeadline+1, groupop.Sweep{Limit: 9})[0].Number != 1 || f.Usage().SweepDue(TxnDeadline+1) {
		t.Error("the finished part does not end after the deadline")
	}
	hour := int64(TxnDeadline + op.DecisionTTL)
	if f.Usage().SweepDue(hour-1) || Do(t, f, hour, groupop.Sweep{Limit: 9})[0].Number != 2 || f.State().Txns().NumParts()+f.State().Txns().NumDecisions() != 2 {
		t.Errorf("after an hour: %+v", f.Stats())
	}
	for id, want := range map[byte]op.Outcome{3: op.Committed, 4: op.Undecided, 5: op.Undecided, 6: op.Undecided} {
		if res := Read(f, txnop.GetTxn{ID: AttemptOf(id, 1).ID, Home: 7}, 0, nil); res.Err != nil || op.Outcome(res.Number) != want {
			t.Errorf("after an hour transaction %d is %v (%v), want %v", id, op.Outcome(res.Number), res.Err, want)
		}
	}
}

// TestRoomIsKeptForWhatIsPrepared: nothing that happens meanwhile makes Finish fail.
func TestRoomIsKeptForWhatIsPrepared(t *testing.T) {
	t.Parallel()
	f := Limited(4000)
	a := AttemptOf(1, 1)
	large := op.Set{Key: []byte("a"), Value: make([]byte, 700), Protect: true}
	if res := Do(t, f, 1, txnop.Prepare{Attempt: a, Ops: []op.Op{large}})[0]; res.Err != nil {
		t.Fatal(res.Err)
	}
	filler := op.Set{Value: make([]byte, 200), Protect: true}
	for i := range 30 {
		filler.Key = fmt.Appendf(nil, "filler-%d", i)
		if res := Do(t, f, 2, filler)[0]; res.Err != nil && !errors.Is(res.Err, op.ErrOutOfMemory) {
			t.Fatal(res.Err)
		}
	}
	if got := f.Stats(); got.Bytes > 4000 || got.Keys == 30 {
		t.Fatalf("%+v", got)
	}
	Do(t, f, 3, groupop.Configure{Settings: Current(op.GroupSettings{MaxBytes: 500})}, txnop.Finish{Attempt: a, Commit: true})
	if got := Get(f, "a", 0); len(got.Value) != 700 {
		t.Errorf("a: %+v", got)
	}
}

// TestDecisionsMakeRoomForRecords once no attempt can miss them.
func TestDecisionsMakeRoomForRecords(t *testing.T) {
	t.Parallel()
	f := Limited(10_000)
	Do(t, f, 1, txnop.Decide{Attempt: AttemptOf(1, 1), Commit: true, Ops: []op.Op{Add("a")}})
	large := op.Set{Key: []byte("b"), Value: make([]byte, 9800), Protect: true}
	if res := Do(t, f, TxnDeadline+op.TxnLateness, large)[0]; !errors.Is(res.Err, op.ErrOutOfMemory) {
		t.Errorf("while it may be asked for: %+v", res)
	}
	if res := Do(t, f, TxnDeadline+op.TxnLateness+1, large)[0]; res.Err != nil || f.State().Txns().NumParts()+f.State().Txns().NumDecisions() != 0 {
		t.Errorf("after it: %+v, %+v", res, f.Stats())
	}
}

// TestCountsOfTransactionsAreBounded.
func TestCountsOfTransactionsAreBounded(t *testing.T) {
	t.Parallel()
	f := NewFSM()
	id := func(i int) op.Attempt {
		a := AttemptOf(0, 1)
		copy(a.ID, fmt.Sprintf("%08d", i))
		return a
	}
	fill := func(limit int, o func(i int) op.Write) {
		for i := 0; i < limit; {
			var ops []op.Write
			for ; i < limit && len(ops) < 512; i++ {
				ops = append(ops, o(i))
			}
			for _, res := range Do(t, f, 1, ops...) {
				if res.Err != nil {
					t.Fatal(res.Err)
				}
			}
		}
		if res := Do(t, f, 1, o(limit))[0]; KindOf(res) != op.KindUnavailable {
			t.Errorf("one more: %+v", res)
		}
	}
	prepare := func(i int) op.Write { return txnop.Prepare{Attempt: id(i), Ops: []op.Op{Add(strconv.Itoa(i))}} }
	decide := func(i int) op.Write { return txnop.Decide{Attempt: id(i), Commit: i%2 == 0} }
	fill(op.MaxParts, prepare)
	fill(op.MaxDecisions, decide)
	last := id(1 << 20)
	last.Deadline = TxnDeadline + op.TxnLateness + 99
	Do(t, f, 1, txnop.Finish{Attempt: id(0)})
	for _, o := range []op.Write{txnop.Decide{Attempt: last}, txnop.Prepare{Attempt: last, Ops: []op.Op{Add("one more")}}} {
		if res := Do(t, f, TxnDeadline+op.TxnLateness+1, o)[0]; res.Err != nil {
			t.Errorf("%s, with room made by time: %+v", o.Code(), res)
		}
	}
}

// txnModel is what a group that is home and participant at once must show of counters
// that transactions raise.
type txnModel struct {
	now       int64
	values    map[string]int
	prepared  map[string][]string // keys, by attempt
	finished  map[string]bool
	decisions map[string]string // "2" for an abort, "ended" for a commit that all groups have finished, else the attempt
}

func (m *txnModel) locked(keys []string) bool {
	for _, held := range m.prepared {
		for _, key := range keys {
			if slices.Contains(held, key) {
				return true
			}
		}
	}
	return false
}

// step returns the kind of error, or the number, to expect of o.
func (m *txnModel) step(o op.Write, keys []string) (kind op.Kind, number int64) {
	raise := func(keys []string) {
		for _, key := range keys {
			m.values[key]++
		}
	}
	switch o := o.(type) {
	case op.Add:
		if m.locked(keys) {
			return op.KindLocked, 0
		}
		raise(keys)
		return 0, int64(m.values[keys[0]])
	case txnop.Prepare:
		a := fmt.Sprint(o.Attempt)
		switch {
		case m.prepared[a] != nil:
			return 0, 0
		case m.finished[a] || m.now > o.Attempt.Deadline:
			return op.KindUnavailable, 0
		case m.locked(keys):
			return op.KindLocked, 0
		}
		m.prepared[a] = keys
	case txnop.Decide:
		a, id := fmt.Sprint(o.Attempt), string(o.Attempt.ID)
		switch d := m.decisions[id]; {
		case d == a:
			return 0, int64(op.Committed)
		case d != "":
			return 0, int64(op.Aborted)
		case !o.Commit:
			m.decisions[id] = "2"
			return 0, int64(op.Aborted)
		case m.now > o.Attempt.Deadline:
			return 0, int64(op.Aborted)
		case m.locked(keys):
			return op.KindLocked, 0
		}
		m.decisions[id] = a
		raise(keys)
		return 0, int64(op.Committed)
	case txnop.Finish:
		a := fmt.Sprint(o.Attempt)
		if m.prepared[a] != nil {
			if o.Commit {
				raise(m.prepared[a])
			}
			delete(m.prepared, a)
			m.finished[a] = !o.Forget
		}
	case op.EndTxns:
		id := string(o.Txns[0].ID)
		switch d := m.decisions[id]; {
		case d == "" && o.Txns[0].Outcome == op.Aborted:
			m.decisions[id] = "2"
		case d != "" && d != "2" && o.Txns[0].Outcome == op.Committed:
			m.decisions[id] = "ended" // the attempt is forgotten
		}
	}
	return 0, 0
}

// TestTransactionsInAnyOrder: requests come in any order, late and again, snapshots are
// restored in between, and each part is done as often as it should be, all replicas
// agreeing.
func TestTransactionsInAnyOrder(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		m := &txnModel{values: map[string]int{}, prepared: map[string][]string{}, finished: map[string]bool{}, decisions: map[string]string{}}
		f := Limited(1 << 20)
		step := func(t *rapid.T) {
			a := AttemptOf(byte(rapid.IntRange(1, 3).Draw(t, "id")), uint64(rapid.IntRange(1, 2).Draw(t, "number")))
			a.Deadline = 1000 * int64(a.Number) * int64(a.ID[0])
			keys := rapid.SliceOfNDistinct(rapid.SampledFrom([]string{"a", "b", "c", "d", "e"}), 1, 3, rapid.ID).Draw(t, "keys")
			var ops []op.Op
			for _, key := range keys {
				ops = append(ops, Add(key))
			}
			var o op.Write
			switch rapid.IntRange(0, 10).Draw(t, "kind") {
			case 0, 1:
				o, keys = Add(keys[0]), keys[:1]
			case 2, 3, 4:
				o = txnop.Prepare{Attempt: a, Ops: ops}
			case 5:
				o = txnop.Decide{Attempt: a, Commit: true, Ops: ops, Participants: []uint16{1}}
			case 6:
				o = txnop.Decide{Attempt: a}
			case 7, 8:
				o = txnop.Finish{Attempt: a, Commit: rapid.Bool().Draw(t, "commit"), Forget: rapid.Bool().Draw(t, "forget")}
			case 9:
				o = op.EndTxns{Txns: []op.EndedTxn{{ID: a.ID, Home: a.Home, Outcome: rapid.SampledFrom([]op.Outcome{op.Committed, op.Aborted}).Draw(t, "outcome")}}}
			default:
				o = txnop.Forget{Attempt: a}
			}
			m.now += rapid.Int64Range(0, 200).Draw(t, "time")
			res := Do(t, f, m.now, o)[0]
			kind, number := m.step(o, keys)
			if KindOf(res) != kind || res.Number != number {
				t.Fatalf("%+v = %+v, want the error %d, or %d", o, res, kind, number)
			}
		}
		t.Repeat(map[string]func(*rapid.T){
			"step": step, "step2": step, "step3": step,
			"sweep": func(t *rapid.T) { Do(t, f, m.now, groupop.Sweep{Limit: 3}) },
			"restore": func(t *rapid.T) {
				next := Restored(t, Persist(t, TakeSnapshot(t, f)))
				if got, want := Dump(next), Dump(f); got != want {
					t.Fatalf("restored:\n%swant:\n%s", got, want)
				}
				f = next
			},
			"": func(t *rapid.T) {
				for key, n := range m.values {
					if got := string(Get(f, key, 0).Value); got != strconv.Itoa(n) {
						t.Fatalf("%s is %s, want %d", key, got, n)
					}
				}
				for id := range byte(4) {
					want := map[string]op.Outcome{"": op.Undecided, "2": op.Aborted}
					outcome, ok := want[m.decisions[string(AttemptOf(id, 1).ID)]]
					if !ok {
						outcome = op.Committed
					}
					if got := Read(f, txnop.GetTxn{ID: AttemptOf(id, 1).ID, Home: 7}, 0, nil); got.Number != int64(outcome) {
						t.Fatalf("transaction %d is %v, want %v", id, op.Outcome(got.Number), outcome)
					}
				}
				locks := 0
				for _, keys := range m.prepared {
					locks += len(keys)
				}
				if got := f.Stats().Locks; got != int64(locks) {
					t.Fatalf("%d locks, want those of %v", got, slices.Collect(maps.Values(m.prepared)))
				}
				if got, want := f.Mark().Digest, Recount(t, f); got != want {
					t.Fatalf("digest %016x, from the blocks %016x", got, want)
				}
			},
		})
	})
}
