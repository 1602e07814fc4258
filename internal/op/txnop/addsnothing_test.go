package txnop_test

import (
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

func TestOnlyOperationsWithoutAWriteAddNothing(t *testing.T) {
	t.Parallel()
	key := []byte("k")
	noState := func([]byte, func(op.GroupView)) {}
	for name, tc := range map[string]struct {
		part op.Op
		want bool
	}{
		"a delete":                {op.Delete{Key: key}, true},
		"a read":                  {op.Get{Key: key}, true},
		"hdel":                    {op.Element{Key: key, Name: []byte("hdel")}, true},
		"hset":                    {op.Element{Key: key, Name: []byte("hset")}, false},
		"a set":                   {op.Set{Key: key}, false},
		"a piece":                 {op.Attach{Key: op.AttachedKey(7, op.PieceKind, key)}, false},
		"pages of an unknown key": {op.Rewrite{Key: key}, false},
	} {
		parts := []op.Op{op.Delete{Key: key}, tc.part}
		for _, o := range []op.Op{
			tc.part, txnop.Series{Ops: parts}, txnop.Txn{Then: parts}, txnop.Txn{Else: parts}, txnop.Once{Txn: txnop.Txn{Then: parts}},
			txnop.Fenced{Op: tc.part}, txnop.Prepare{Ops: parts}, txnop.Decide{Commit: true, Ops: parts},
		} {
			if got := txnop.AddsNothing(o, noState); got != tc.want {
				t.Errorf("%s in %T: %t, want %t", name, o, got, tc.want)
			}
		}
	}
}
