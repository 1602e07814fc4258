package records_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/data/recency"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
	"github.com/ringraft/ringraft/rule"
)

func TestAllBytesOfACollectionFollowItsUse(t *testing.T) {
	t.Parallel()
	field := func(name, value string) op.Write {
		return op.Element{Key: []byte("catalog"), Name: []byte("hset"), Args: [][]byte{[]byte(name), []byte(value)}}
	}
	for name, use := range map[string]func(f *raftfsm.FSM, now int64){
		"write": func(f *raftfsm.FSM, now int64) { Do(t, f, now, field("0", "new")) },
		"touch": func(f *raftfsm.FSM, now int64) {
			Do(t, f, now)
			f.State().Records().Order().Touch([]byte("catalog"))
		},
	} {
		f := NewFSM()
		Do(t, f, 1000, groupop.Configure{Settings: Current(op.GroupSettings{MaxBytes: 4 << 20, Eviction: op.Eviction(rule.AllKeysLRU)})})
		for i := range 200 {
			Do(t, f, 1000, field(fmt.Sprint(i), strings.Repeat("x", 1000)))
		}
		hash := f.Order().Recency().Group.Bytes()
		for i := range int64(100) {
			Do(t, f, 2000+100*i, Set(fmt.Sprint("page", i), strings.Repeat("x", 2000)))
		}
		if oldest := f.Order().Recency().Group.Dated[0]; oldest != (recency.Use{Time: 1000, Bytes: hash}) || hash < 200_000 {
			t.Errorf("%s: the oldest use is %v, want the %d bytes of the hash", name, oldest, hash)
		}
		use(f, 20_000)
		uses := f.Order().Recency().Group.Dated
		if newest := uses[len(uses)-1]; newest.Time != 20_000 || newest.Bytes < hash-1000 || uses[0].Time < 2000 {
			t.Errorf("%s: the uses are %v", name, uses)
		}
		f.Order().NoteRead([]byte("catalog"))
		var offered []string
		f.Order().CollectReads(0, 1000, true, func(key []byte) bool {
			offered = append(offered, string(key))
			return true
		})
		uses = f.Order().Recency().Group.Dated
		if newest := uses[len(uses)-1]; newest.Time != recency.Present || newest.Bytes < hash-1000 || !slices.Equal(offered, []string{"catalog"}) {
			t.Errorf("%s: after a read, the uses are %v, and the touches %q", name, uses, offered)
		}
		CheckRecency(t, f)
		Do(t, f, 21_000, op.Delete{Key: []byte("catalog")})
		CheckRecency(t, f)
	}
}

// newFSMWithPages has 2,000 strings without a deadline, written over 20 seconds.
func newFSMWithPages(t *testing.T, policy rule.Policy) *raftfsm.FSM {
	f := NewFSM()
	Do(t, f, 1000, groupop.Configure{Settings: Current(op.GroupSettings{MaxBytes: 8 << 20, Eviction: op.Eviction(policy)})})
	for i := range int64(2000) {
		Do(t, f, 1000+10*i, Set(fmt.Sprint("page", i), strings.Repeat("x", 100)))
	}
	return f
}

func TestRecordsOfASnapshotAreUndatedUntilTheirUse(t *testing.T) {
	t.Parallel()
	f := newFSMWithPages(t, rule.AllKeysLRU)
	Do(t, f, 30_000)
	bytes := f.Order().Recency().Group.Bytes()
	f = Reloaded(t, f)
	if got := f.Order().Recency().Group; got.Undated != (recency.Use{Time: 30_000, Bytes: bytes}) {
		t.Errorf("got %v, want %d undated bytes at the snapshot's time", got, bytes)
	}
	Do(t, f, 31_000)
	Do(t, f, 40_000, Set("page7", strings.Repeat("y", 100)))
	got := f.Order().Recency().Group
	if len(got.Dated) != 1 || got.Dated[0].Time != 40_000 || got.Undated.Time != 31_000 || got.Bytes() != bytes {
		t.Errorf("after a write: %v", got)
	}
}

func TestAChangeOfThePolicyIsNoUse(t *testing.T) {
	t.Parallel()
	f := newFSMWithPages(t, rule.StringsLRU)
	before := f.Order().Recency().Group
	if before.Persistent != before.Bytes() {
		t.Errorf("the default policy spares %d of %d bytes", before.Persistent, before.Bytes())
	}
	Do(t, f, 30_000, groupop.Configure{Settings: Current(op.GroupSettings{MaxBytes: 8 << 20, Eviction: op.Eviction(rule.AllKeysLRU)})})
	for f.State().Records().Order().ClassifySome() {
	}
	if got := f.Order().Recency().Group; got.Undated != (recency.Use{Time: 30_000, Bytes: before.Bytes()}) || got.Persistent != 0 {
		t.Errorf("got %v, want %d undated bytes", got, before.Bytes())
	}
}

func TestReadsCountBeforeTheyAreLogged(t *testing.T) {
	t.Parallel()
	f := newFSMWithPages(t, rule.AllKeysLRU)
	pages := f.Order().Recency().Group.Bytes()
	Do(t, f, 30_000, Set("unused", strings.Repeat("x", 500_000)))
	for i := range 1500 {
		f.Order().NoteRead(fmt.Append(nil, "page", i))
	}
	if read := f.Order().Recency().Group.Read; read < pages*70/100 || read > pages*80/100 {
		t.Errorf("%d bytes count as read, want three quarters of %d", read, pages)
	}
}
