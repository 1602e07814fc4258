package records_test

import (
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

// TestAWatchEndsWhenSomethingIsCreated at its key, in whatever way, and with nothing else.
func TestAWatchEndsWhenSomethingIsCreated(t *testing.T) {
	t.Parallel()
	key, watch := []byte("{tag}key"), op.XXHash.WatchKey([]byte("{tag}key"))
	for _, tc := range []struct {
		behaviour string
		ops       []op.Write
		stands    bool
	}{
		{"set and deleted", []op.Write{Set(string(key), "v"), op.Delete{Key: key}}, false},
		{"created by an addition", []op.Write{op.Add{Key: key, Delta: 1}}, false},
		{"created in a transaction", []op.Write{txnop.Txn{Then: []op.Op{Set(string(key), "v")}}}, false},
		{"deleted where nothing stands", []op.Write{op.Delete{Key: key}}, true},
		{"another key of the slot", []op.Write{Set("{tag}other", "v"), op.Delete{Key: []byte("{tag}other")}}, true},
	} {
		f := Limited(10_000)
		Do(t, f, 1, op.Set{Key: watch, TTL: 100})
		replica := Restored(t, Persist(t, TakeSnapshot(t, f)))
		for _, o := range tc.ops {
			Do(t, f, 2, o)
			Do(t, replica, 2, o)
		}
		if _, stands := f.State().Lookup(watch); stands != tc.stands {
			t.Errorf("%s: the watch stands %v, want %v", tc.behaviour, stands, tc.stands)
		}
		if f.Mark() != replica.Mark() {
			t.Errorf("%s: a replica restored from a snapshot differs", tc.behaviour)
		}
	}
}
