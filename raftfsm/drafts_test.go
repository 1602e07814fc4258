package raftfsm_test

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
	"github.com/ringraft/ringraft/rule"
)

func TestADraftEvictsOnlyWhenItIsCommitted(t *testing.T) {
	t.Parallel()
	const limit = 300_000
	f := WithPagedStrings(limit, rule.StringsLRU)
	for i := range 270 {
		Do(t, f, 1, Kilo("small", i))
	}
	value := append(Ones(200_000), make([]byte, 50_000)...)
	commit := Draft(t, f, 1, "k", value)
	if s := f.Stats(); s.Evicted != 0 || Get(f, "k", 1).Found {
		t.Fatalf("before the commit: %+v", s)
	}
	f = Restored(t, Persist(t, TakeSnapshot(t, f)))
	if res := Do(t, f, 2, commit)[0]; res.Err != nil || res.Unmet {
		t.Fatalf("the commit: %+v", res)
	}
	Do(t, f, 1_000_000, groupop.Sweep{Limit: 1000})
	if s := f.Stats(); s.Evicted == 0 || s.Bytes > limit || f.State().Meter().Usage().Staged != 0 || !bytes.Equal(Get(f, "k", 2).Value, value) {
		t.Errorf("after the commit: %+v, %d pending bytes, and a value of %d", s, f.State().Meter().Usage().Staged, len(Get(f, "k", 2).Value))
	}
}

func TestADraftWithoutACommitLeavesNothing(t *testing.T) {
	t.Parallel()
	for _, discarded := range []bool{false, true} {
		f := WithPagedStrings(1<<20, rule.NoEviction)
		commit := Draft(t, f, 1, "k", Ones(200_000))
		now := int64(100_000)
		if discarded {
			now = 2
			Do(t, f, now, op.DraftString{OnSlot: op.XXHash.SlotOf([]byte("k")), ID: commit.Then[0].(op.CommitString).ID, Discard: true})
		}
		if res := Do(t, f, now, commit)[0]; !res.Unmet {
			t.Errorf("discarded %t: the commit has %+v", discarded, res)
		}
		wantEmpty(t, f, now)
		if f.State().Meter().Usage().Staged != 0 {
			t.Errorf("discarded %t: %d bytes are pending", discarded, f.State().Meter().Usage().Staged)
		}
	}
}

func TestADraftStaysWithinTheLimits(t *testing.T) {
	t.Parallel()
	f := WithPagedStrings(1<<20, rule.NoEviction, rule.Rule{Prefix: "small:", MaxBytes: 100_000})
	if res := Do(t, f, 1, op.DraftString{Length: 100 << 20, Part: Ones(1), Rest: 99 << 20})[0]; !res.Err.Is(op.ErrOutOfMemory) {
		t.Errorf("the first part of far too many: %+v", res)
	}
	for key, size := range map[string]int{"k": 1 << 20, "small:k": 200_000} {
		if res := Do(t, f, 1, Draft(t, f, 1, key, Ones(size)))[0]; !res.Err.Is(op.ErrOutOfMemory) {
			t.Errorf("%d bytes at %s: %+v", size, key, res)
		}
	}
	wantEmpty(t, f, 100_000)
}

func TestAPreparedDraftOutlastsItsDeadline(t *testing.T) {
	t.Parallel()
	for _, swept := range []bool{false, true} {
		t.Run(fmt.Sprint("swept ", swept), func(t *testing.T) {
			f := WithPagedStrings(1<<20, rule.StringsLRU)
			value := Ones(200_000)
			commit := Draft(t, f, TxnDeadline-100, "k", value)
			attempt := AttemptOf(1, 1)
			if res := Do(t, f, TxnDeadline-100, txnop.Prepare{Attempt: attempt, Compares: commit.Compares, Ops: commit.Then})[0]; res.Err != nil || res.Unmet {
				t.Fatalf("prepare: %+v", res)
			}
			now := int64(TxnDeadline + 100_000)
			if swept {
				Do(t, f, now, groupop.Sweep{Limit: 1000})
			}
			Do(t, f, now+5000, txnop.Finish{Attempt: attempt, Commit: true, Forget: true}, groupop.Sweep{Limit: 1000})
			if got := Get(f, "k", now).Value; !bytes.Equal(got, value) {
				t.Errorf("the value has %d bytes, and %d are set", len(got), bytes.Count(got, Ones(1)))
			}
			Do(t, f, now+5000, op.Delete{Key: []byte("k")})
			wantEmpty(t, f, now+5000)
		})
	}
}
