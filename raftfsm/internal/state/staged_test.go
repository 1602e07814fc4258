package state_test

import (
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

// TestAStagedTransactionIsAppliedWholeOrNotAtAll, also from pieces in a snapshot. No piece stays.
func TestAStagedTransactionIsAppliedWholeOrNotAtAll(t *testing.T) {
	value := strings.Repeat("x", op.DefaultMaxValue)
	pieces, last, err := txnop.Stage(txnop.Txn{Then: []op.Op{Set("a", value), Set("b", value)}}, 7, op.Limits{MaxValue: op.DefaultMaxValue})
	if err != nil {
		t.Fatal(err)
	}
	for missing := -1; missing < len(pieces); missing++ {
		f := NewFSM()
		for i, piece := range pieces {
			if i != missing {
				Do(t, f, 1, piece)
			}
		}
		f = Restored(t, Persist(t, TakeSnapshot(t, f)))
		res, malformed := op.DecodeResult(Do(t, f, 2, last)[0].Value)
		whole, want := missing < 0, int64(0)
		if whole {
			want = 2 * Cost("a", value)
		}
		if malformed != nil || (res.Err == nil) != whole || Get(f, "b", 2).Found != whole || f.Stats().Bytes != want {
			t.Errorf("without piece %d: %v, %v, %d bytes; want %d", missing, malformed, res.Err, f.Stats().Bytes, want)
		}
	}
}

func TestARewriteThatDoesNotFitChangesNothing(t *testing.T) {
	f, key := NewFSM(), []byte("k")
	base := Do(t, f, 1, op.Element{Key: key, Name: []byte("rpush"), Args: [][]byte{[]byte("x")}})[0].Version
	root, page := op.Patch{Middle: Read(f, op.Get{Key: key, Inspect: true}, 1, nil).Value}, op.Patch{Number: 9, Middle: []byte("page")}
	before := f.Mark().Digest
	for name, o := range map[string]op.Rewrite{
		"another version":       {Key: key, Base: base + 1, Root: root},
		"a patch beyond a root": {Key: key, Base: base, Root: op.Patch{Head: 1 << 63, Tail: 1 << 63}},
		"a patch of no page":    {Key: key, Base: base, Root: root, Pages: []op.Patch{page, {Number: 10, Head: 1}}},
		"a page twice":          {Key: key, Base: base, Root: root, Pages: []op.Patch{page, page}},
	} {
		if res := Do(t, f, 1, o)[0]; !res.Err.Is(op.ErrRefused) || f.Mark().Digest != before {
			t.Errorf("%s: %v; the state has changed: %v", name, res.Err, f.Mark().Digest != before)
		}
	}
	if res := Do(t, f, 1, op.Rewrite{Key: key, Base: base, Root: root})[0]; res.Version <= base {
		t.Errorf("a rewrite that fits: %+v", res)
	}
}
