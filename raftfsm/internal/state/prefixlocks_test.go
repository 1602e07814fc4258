package state_test

import (
	"bytes"
	"testing"

	"github.com/ringraft/ringraft/internal/data/prefixlock"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

func lockOf(id uint64, prefix string) txnop.LockPrefixes {
	return txnop.LockPrefixes{Slots: []uint16{3}, ID: id, Prefixes: [][]byte{[]byte(prefix)}}
}

// lockedShop returns a state in which "shop:" is locked, and the commit that deletes shop:1.
func lockedShop(t *testing.T) (*raftfsm.FSM, txnop.Txn) {
	f := NewFSM()
	lock := lockOf(1, "shop:")
	list := op.Attach{Key: prefixlock.ListKey(lock.Key(), 0), Value: prefixlock.Append(nil, []byte("shop:1"))}
	for _, res := range Do(t, f, 1000, Set("shop:1", "v"), Set("shop:2", "v"), lock, list) {
		if res.Err != nil {
			t.Fatal(res.Err)
		}
	}
	present := op.Cond{Kind: op.CondPresent}
	return Reloaded(t, f), txnop.Txn{
		Compares: []op.Compare{{Key: lock.Key(), Cond: present}, {Key: list.Key, Cond: present}},
		Then:     []op.Op{op.Delete{Key: lock.Key()}, Set("shop:3", "v")},
	}
}

func prepareOf(txn txnop.Txn) txnop.Prepare {
	attempt := op.Attempt{ID: bytes.Repeat([]byte{1}, op.TxnIDSize), Number: 1, Deadline: 5000}
	return txnop.Prepare{Attempt: attempt, Compares: txn.Compares, Ops: txn.Then}
}

func TestAPrefixLockKeepsOutOnlyWritesUnderIt(t *testing.T) {
	t.Parallel()
	read := txnop.Txn{Then: []op.Op{op.Get{Key: []byte("shop:1")}}}
	for name, tc := range map[string]struct {
		write  op.Write
		locked bool
	}{
		"new key":          {Set("shop:9", "v"), true},
		"series":           {txnop.Series{Ops: []op.Op{Set("blog:1", "v"), op.Delete{Key: []byte("shop:2")}}}, true},
		"prepared read":    {prepareOf(read), true},
		"narrower lock":    {lockOf(2, "shop:a"), true},
		"wider lock":       {lockOf(2, ""), true},
		"read":             {read, false},
		"other prefix":     {Set("blog:1", "v"), false},
		"other database":   {Set("@db1:shop:1", "v"), false},
		"lock of another":  {lockOf(2, "@db1:"), false},
		"its own widening": {lockOf(1, ""), false},
	} {
		f, _ := lockedShop(t)
		if err := Do(t, f, 1001, tc.write)[0].Err; (err != nil) != tc.locked || tc.locked && !err.Is(op.ErrLocked) {
			t.Errorf("%s: got %v, want locked: %v", name, err, tc.locked)
		}
	}
}

func TestOnlyItsCommitDeletesTheListedKeys(t *testing.T) {
	t.Parallel()
	renewal := txnop.LockPrefixes{Slots: []uint16{3}, ID: 1, Extend: true}
	for name, tc := range map[string]struct {
		at      int64
		event   op.Write
		commits bool
	}{
		"renewal":           {5999, renewal, true},
		"expiry":            {6000, groupop.Sweep{Limit: 100}, false},
		"release":           {1001, txnop.LockPrefixes{Slots: []uint16{3}, ID: 1, Release: true}, false},
		"split":             {1001, groupop.Split{Change: 9, Child: 2, Slots: []groupop.SlotRun{{First: 1, Last: 1}}}, false},
		"flush":             {1001, op.Flush{Slots: []uint16{3}, Databases: 1}, false},
		"flush of a tenant": {1001, op.Flush{Slots: []uint16{3}, Databases: 2}, true},
	} {
		f, commit := lockedShop(t)
		results := Do(t, f, tc.at, tc.event, renewal, commit, Set("shop:4", "v"))
		deleted := !Get(f, "shop:1", 0).Found && Get(f, "shop:2", 0).Found
		if results[2].Unmet == tc.commits || deleted != tc.commits || results[3].Err != nil {
			t.Errorf("%s: the commit is unmet: %v, deletes: %v, and a later write gets %v", name, results[2].Unmet, deleted, results[3].Err)
		}
	}
}

func TestAPreparedCommitOutlastsItsLockAndLists(t *testing.T) {
	t.Parallel()
	const late = 1_000_000
	for _, commits := range []bool{true, false} {
		f, commit := lockedShop(t)
		prepare := prepareOf(commit)
		Do(t, f, 1001, prepare)
		Do(t, f, late, groupop.Sweep{Limit: 100})
		f = Reloaded(t, f)
		if err := Do(t, f, 2*late, Set("shop:1", "new"))[0].Err; !err.Is(op.ErrLocked) {
			t.Errorf("a write gets %v, want locked", err)
		}
		if !f.Reads().Hides(op.Get{Key: []byte("shop:1")}) || f.Reads().Hides(op.Get{Key: []byte("blog:1")}) {
			t.Error("exactly the reads under the prefix must wait")
		}
		Do(t, f, 3*late, txnop.Finish{Attempt: prepare.Attempt, Commit: commits}, groupop.Sweep{Limit: 100})
		if Get(f, "shop:1", 0).Found == commits || f.State().Records().Census().StagedBytes() != 0 || f.Mark().Digest != Recount(t, f) {
			t.Errorf("after a Finish that commits: %v, the state is\n%s", commits, Dump(f))
		}
	}
}

func TestAPrefixLockReportsEarlierTransactions(t *testing.T) {
	t.Parallel()
	prepare := prepareOf(txnop.Txn{Then: []op.Op{Set("shop:1", "v")}})
	results := Do(t, NewFSM(), 1000, prepare, lockOf(1, "shop:"), txnop.Finish{Attempt: prepare.Attempt, Commit: true}, lockOf(1, "shop:"))
	if !results[1].Found || results[3].Found {
		t.Errorf("found before Finish: %v, and after it: %v", results[1].Found, results[3].Found)
	}
}

func TestALostDecisionRemovesTheListedKeys(t *testing.T) {
	t.Parallel()
	const late = 1_000_000 // the lock and its list are past their deadlines
	for name, tc := range map[string]struct {
		at          int64
		allRemovals bool
	}{
		"at once":            {1002, true},
		"late":               {late, true},
		"as before level 61": {1002, false},
	} {
		f, commit := lockedShop(t)
		prepare := prepareOf(commit)
		Do(t, f, 1001, prepare)
		Do(t, f, tc.at, txnop.Finish{Attempt: prepare.Attempt, Unknown: true, AllRemovals: tc.allRemovals})
		if Get(f, "shop:1", 0).Found == tc.allRemovals || !Get(f, "shop:2", 0).Found || Get(f, "shop:3", 0).Found {
			t.Errorf("%s: the state is\n%s", name, Dump(f))
		}
		if err := Do(t, f, tc.at, Set("shop:4", "v"))[0].Err; (err == nil) != tc.allRemovals || f.Mark().Digest != Recount(t, f) {
			t.Errorf("%s: a later write gets %v, in the state\n%s", name, err, Dump(f))
		}
	}
}
