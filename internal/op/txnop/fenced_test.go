package txnop_test

import (
	"fmt"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// TestKeysOfLongFencedOperationsTakeLittle: they are asked for several times on the way of a request.
func TestKeysOfLongFencedOperationsTakeLittle(t *testing.T) {
	o := txnop.Fenced{Name: []byte("lock"), Token: 1}
	var inner op.MDelete
	for i := range op.MaxKeys {
		inner.Keys = append(inner.Keys, fmt.Append(nil, i))
	}
	o.Op = inner
	guards := map[string]bool{}
	for _, key := range txnop.Guards(o, op.XXHash) {
		guards[string(key)] = true
	}
	keys := op.XXHash.Keys(o)
	for _, key := range keys {
		delete(guards, string(key))
	}
	if len(guards) > 0 {
		t.Errorf("%d guards are missing", len(guards))
	}
	if n := testing.AllocsPerRun(1, func() { op.XXHash.Keys(o); _ = opcodec.CheckClient(o) }); n > 10*op.MaxKeys {
		t.Errorf("%.0f allocations for %d keys", n, len(keys))
	}
}
