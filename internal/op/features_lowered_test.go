package op_test

import (
	"reflect"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
)

// TestOlderNodesGetLocksAsTheyKnowThem: what they would not read, or do otherwise, is written as before.
func TestOlderNodesGetLocksAsTheyKnowThem(t *testing.T) {
	t.Parallel()
	key := []byte("l")
	withEnd, early := op.Set{Key: key, TTL: 9, Lock: true}, op.Set{Key: key, Lock: true}
	expire := op.Expire{Key: key, TTL: 9, Lock: true}
	for _, test := range []struct {
		level    uint64
		op, want op.Op
	}{
		{op.EarlyLocks, early, early},
		{op.EarlyLocks - 1, early, op.Set{Key: key, Sticky: true}},
		{op.ClientLocks, withEnd, withEnd},
		{op.ClientLocks - 1, withEnd, op.Set{Key: key, TTL: 9, Sticky: true}},
		{op.ExpireLocks, expire, expire},
		{op.ExpireLocks - 1, expire, op.Expire{Key: key, TTL: 9}},
	} {
		if got := op.Lowered(test.op, test.level); !reflect.DeepEqual(got, test.want) {
			t.Errorf("level %d: %+v, want %+v", test.level, got, test.want)
		}
	}
}
