package records_test

import (
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

func TestKeysAreCountedByDatabase(t *testing.T) {
	t.Parallel()
	f := Limited(1 << 20)
	for _, key := range []string{"a", "@db", "@db1", "@db0:a", "@db01:a", "@db16:a", "@db1:", "@db1:a", "@db1:a", "@db9:a", "@db10:a", "@db15:@db2:a"} {
		Do(t, f, 1000, Set(key, "v"))
	}
	Do(t, f, 1000, op.Expire{Key: []byte("@db1:a"), TTL: 5000}, op.Delete{Key: []byte("@db9:a")})
	want := clusterop.DatabaseCounts{0: {Keys: 6}, 1: {Keys: 2, Expiring: 1}, 10: {Keys: 1}, 15: {Keys: 1}}
	for name, f := range map[string]*raftfsm.FSM{"as applied": f, "from a snapshot": Restored(t, Persist(t, TakeSnapshot(t, f)))} {
		if got := f.Stats().Databases; got != want {
			t.Errorf("%s: %v, want %v", name, got, want)
		}
	}
}
