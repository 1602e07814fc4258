package op

import (
	"fmt"
	"testing"
)

// TestKeysOfLongFencedOperationsTakeLittle: they are asked for several times on the way of a request.
func TestKeysOfLongFencedOperationsTakeLittle(t *testing.T) {
	o := Fenced{Name: []byte("lock"), Token: 1}
	var inner MDelete
	for i := range MaxKeys {
		inner.Keys = append(inner.Keys, fmt.Append(nil, i))
	}
	o.Op = inner
	guards := map[string]bool{}
	for _, key := range o.guards(XXHash) {
		guards[string(key)] = true
	}
	keys := XXHash.Keys(o)
	for _, key := range keys {
		delete(guards, string(key))
	}
	if len(guards) > 0 {
		t.Errorf("%d guards are missing", len(guards))
	}
	if n := testing.AllocsPerRun(1, func() { XXHash.Keys(o); _ = CheckClient(o) }); n > 10*MaxKeys {
		t.Errorf("%.0f allocations for %d keys", n, len(keys))
	}
}
