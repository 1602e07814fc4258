package raftfsm

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/rule"
)

// draft stores a value in parts, and returns the transaction that gives it to key.
func draft(t *testing.T, f *FSM, now int64, key string, value []byte) op.Txn {
	t.Helper()
	o := op.DraftString{OnSlot: op.SlotOf([]byte(key)), Length: int64(len(value))}
	for part := range slices.Chunk(value, 3*stringPage) {
		o.Part = part
		res := do(t, f, now, o)[0]
		if res.Err != nil || res.Unmet {
			t.Fatalf("the part at %d: %+v", o.At, res)
		}
		o.ID = uint64(res.Number)
		o.Base = res.Version
		o.At += int64(len(part))
	}
	return op.Txn{
		Compares: []op.Compare{{Key: op.DraftKey(o.OnSlot, o.ID), Cond: op.Cond{Kind: op.CondVersion, Version: o.Base}}},
		Then:     []op.Op{op.CommitString{Key: []byte(key), ID: o.ID}},
	}
}

func TestADraftEvictsOnlyWhenItIsCommitted(t *testing.T) {
	t.Parallel()
	const limit = 300_000
	f := withPagedStrings(limit, rule.StringsLRU)
	for i := range 270 {
		do(t, f, 1, kilo("small", i))
	}
	value := append(ones(200_000), make([]byte, 50_000)...)
	commit := draft(t, f, 1, "k", value)
	if s := f.Stats(); s.Evicted != 0 || get(f, "k", 1).Found {
		t.Fatalf("before the commit: %+v", s)
	}
	f = restored(t, persist(t, takeSnapshot(t, f)))
	if res := do(t, f, 2, commit)[0]; res.Err != nil || res.Unmet {
		t.Fatalf("the commit: %+v", res)
	}
	do(t, f, 1_000_000, op.Sweep{Limit: 1000})
	if s := f.Stats(); s.Evicted == 0 || s.Bytes > limit || f.state.evictor.usage().Staged != 0 || !bytes.Equal(get(f, "k", 2).Value, value) {
		t.Errorf("after the commit: %+v, %d pending bytes, and a value of %d", s, f.state.evictor.usage().Staged, len(get(f, "k", 2).Value))
	}
}

func TestADraftWithoutACommitLeavesNothing(t *testing.T) {
	t.Parallel()
	for _, discarded := range []bool{false, true} {
		f := withPagedStrings(1<<20, rule.NoEviction)
		commit := draft(t, f, 1, "k", ones(200_000))
		now := int64(100_000)
		if discarded {
			now = 2
			do(t, f, now, op.DraftString{OnSlot: op.SlotOf([]byte("k")), ID: commit.Then[0].(op.CommitString).ID, Discard: true})
		}
		if res := do(t, f, now, commit)[0]; !res.Unmet {
			t.Errorf("discarded %t: the commit has %+v", discarded, res)
		}
		wantEmpty(t, f, now)
		if f.state.evictor.usage().Staged != 0 {
			t.Errorf("discarded %t: %d bytes are pending", discarded, f.state.evictor.usage().Staged)
		}
	}
}

func TestADraftStaysWithinTheLimits(t *testing.T) {
	t.Parallel()
	f := withPagedStrings(1<<20, rule.NoEviction, rule.Rule{Prefix: "small:", MaxBytes: 100_000})
	if res := do(t, f, 1, op.DraftString{Length: 100 << 20, Part: ones(1), Rest: 99 << 20})[0]; !res.Err.Is(op.ErrOutOfMemory) {
		t.Errorf("the first part of far too many: %+v", res)
	}
	for key, size := range map[string]int{"k": 1 << 20, "small:k": 200_000} {
		if res := do(t, f, 1, draft(t, f, 1, key, ones(size)))[0]; !res.Err.Is(op.ErrOutOfMemory) {
			t.Errorf("%d bytes at %s: %+v", size, key, res)
		}
	}
	wantEmpty(t, f, 100_000)
}

func TestAPreparedDraftOutlastsItsDeadline(t *testing.T) {
	t.Parallel()
	for _, swept := range []bool{false, true} {
		t.Run(fmt.Sprint("swept ", swept), func(t *testing.T) {
			f := withPagedStrings(1<<20, rule.StringsLRU)
			value := ones(200_000)
			commit := draft(t, f, txnDeadline-100, "k", value)
			attempt := attemptOf(1, 1)
			if res := do(t, f, txnDeadline-100, op.Prepare{Attempt: attempt, Compares: commit.Compares, Ops: commit.Then})[0]; res.Err != nil || res.Unmet {
				t.Fatalf("prepare: %+v", res)
			}
			now := int64(txnDeadline + 100_000)
			if swept {
				do(t, f, now, op.Sweep{Limit: 1000})
			}
			do(t, f, now+5000, op.Finish{Attempt: attempt, Commit: true, Forget: true}, op.Sweep{Limit: 1000})
			if got := get(f, "k", now).Value; !bytes.Equal(got, value) {
				t.Errorf("the value has %d bytes, and %d are set", len(got), bytes.Count(got, ones(1)))
			}
			do(t, f, now+5000, op.Delete{Key: []byte("k")})
			wantEmpty(t, f, now+5000)
		})
	}
}
