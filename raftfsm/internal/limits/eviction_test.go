package limits_test

import (
	"fmt"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

// TestWhatIsReadOnceDisplacesNothingElse, if the setting says so: neither on the replica that had the entries, nor on one that
// was restored from its snapshot.
func TestWhatIsReadOnceDisplacesNothingElse(t *testing.T) {
	t.Parallel()
	const limit, popular = 20_000, 50
	value := string(make([]byte, 100))
	for _, test := range []struct {
		policy op.Eviction
		stay   int
	}{{op.EvictLRU, 0}, {op.EvictS3FIFO, popular}} {
		f := Limited(limit)
		all := []*raftfsm.FSM{f}
		entry := func(touches [][]byte, o op.Write) {
			for _, f := range all {
				ApplyEntry(t, f, EntryOf(1, touches, o))
			}
		}
		entry(nil, groupop.Configure{Settings: Current(op.GroupSettings{MaxBytes: limit, Epoch: 1, Eviction: test.policy})})
		var used [][]byte
		for i := range 2 * popular {
			key := fmt.Sprintf("popular%d", i)
			entry(nil, Set(key, value))
			if i < popular {
				used = append(used, []byte(key))
			}
		}
		entry(used, Set("touched", value))
		follower := Restored(t, Persist(t, TakeSnapshot(t, f)))
		all = append(all, follower)
		for i := range 1000 {
			entry(nil, Set(fmt.Sprintf("once%d", i), value))
		}
		stay := 0
		for _, key := range used {
			if Get(f, string(key), 0).Found {
				stay++
			}
		}
		if stay != test.stay {
			t.Errorf("policy %d: %d records that were used again are left, want %d", test.policy, stay, test.stay)
		}
		if got, want := follower.State().Digest(), f.State().Digest(); got != want {
			t.Errorf("policy %d: the restored replica has digest %016x, want %016x", test.policy, got, want)
		}
		entry(nil, groupop.Configure{Settings: Current(op.GroupSettings{MaxBytes: limit, Epoch: 2})})
		for i := range 1000 {
			entry(nil, Set(fmt.Sprintf("later%d", i), value))
		}
		if Get(f, "popular0", 0).Found {
			t.Errorf("policy %d: with LRU again, a record that is no longer used stays", test.policy)
		}
	}
}

// TestAKeyThatComesBackSoonStays, also on a replica that was restored from a snapshot meanwhile. A key that comes back late is new again.
func TestAKeyThatComesBackSoonStays(t *testing.T) {
	t.Parallel()
	const limit, records = 50_000, 280 // more than one list has
	f, value, next := Limited(limit), string(make([]byte, 100)), 0
	store := func(key string) { ApplyEntry(t, f, EntryOf(1, nil, Set("{slot}"+key, value))) }
	has := func(key string) bool { return Get(f, "{slot}"+key, 0).Found }
	crawl := func(keys int) {
		for range keys {
			next++
			store(fmt.Sprint("once", next))
		}
	}
	ApplyEntry(t, f, EntryOf(1, nil, groupop.Configure{Settings: Current(op.GroupSettings{MaxBytes: limit, Epoch: 1, Eviction: op.EvictS3FIFO})}))
	store("late")
	crawl(3 * records)
	store("soon")
	if crawl(records + 50); has("soon") {
		t.Fatal("the key was not evicted")
	}
	f = Restored(t, Persist(t, TakeSnapshot(t, f)))
	store("soon")
	store("late")
	if crawl(3 * records); !has("soon") || has("late") {
		t.Errorf("the key that came back soon is there: %v; the late one: %v", has("soon"), has("late"))
	}
	if lists := f.State().Records().Census().FreeBytes(); lists > 4*records {
		t.Errorf("the lists of evicted keys have %d bytes beside %d records", lists, records)
	}
}
