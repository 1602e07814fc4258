package raftfsm

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/data/recency"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/rule"
)

// checkRecency fails if a record was counted in one period, and taken from another.
func checkRecency(t failer, f *FSM) {
	t.Helper()
	var evictable int64
	p := &f.state.records.partitions
	for i := range p.Partitions() {
		evictable += p.At(i).Bytes - p.At(i).Unevictable
	}
	report := f.Recency()
	if got := report.Group.Bytes(); got != evictable {
		t.Fatalf("the uses have %d bytes, and %d can be evicted", got, evictable)
	}
	for _, s := range append(slices.Collect(maps.Values(report.Quotas)), report.Group) {
		if slices.ContainsFunc(s.Latest(), func(u recency.Use) bool { return u.Bytes < 0 }) {
			t.Fatalf("the uses are %v", s)
		}
	}
}

func TestAllBytesOfACollectionFollowItsUse(t *testing.T) {
	t.Parallel()
	field := func(name, value string) op.Write {
		return op.Element{Key: []byte("catalog"), Name: []byte("hset"), Args: [][]byte{[]byte(name), []byte(value)}}
	}
	for name, use := range map[string]func(f *FSM, now int64){
		"write": func(f *FSM, now int64) { do(t, f, now, field("0", "new")) },
		"touch": func(f *FSM, now int64) {
			do(t, f, now)
			f.state.records.touch([]byte("catalog"))
		},
	} {
		f := newFSM()
		do(t, f, 1000, op.Configure{Settings: current(op.GroupSettings{MaxBytes: 4 << 20, Eviction: op.Eviction(rule.AllKeysLRU)})})
		for i := range 200 {
			do(t, f, 1000, field(fmt.Sprint(i), strings.Repeat("x", 1000)))
		}
		hash := f.Recency().Group.Bytes()
		for i := range int64(100) {
			do(t, f, 2000+100*i, set(fmt.Sprint("page", i), strings.Repeat("x", 2000)))
		}
		if oldest := f.Recency().Group.Dated[0]; oldest != (recency.Use{Time: 1000, Bytes: hash}) || hash < 200_000 {
			t.Errorf("%s: the oldest use is %v, want the %d bytes of the hash", name, oldest, hash)
		}
		use(f, 20_000)
		uses := f.Recency().Group.Dated
		if newest := uses[len(uses)-1]; newest.Time != 20_000 || newest.Bytes < hash-1000 || uses[0].Time < 2000 {
			t.Errorf("%s: the uses are %v", name, uses)
		}
		f.NoteRead([]byte("catalog"))
		var offered []string
		f.CollectReads(0, 1000, true, func(key []byte) bool {
			offered = append(offered, string(key))
			return true
		})
		uses = f.Recency().Group.Dated
		if newest := uses[len(uses)-1]; newest.Time != recency.Present || newest.Bytes < hash-1000 || !slices.Equal(offered, []string{"catalog"}) {
			t.Errorf("%s: after a read, the uses are %v, and the touches %q", name, uses, offered)
		}
		checkRecency(t, f)
		do(t, f, 21_000, op.Delete{Key: []byte("catalog")})
		checkRecency(t, f)
	}
}

// newFSMWithPages has 2,000 strings without a deadline, written over 20 seconds.
func newFSMWithPages(t *testing.T, policy rule.Policy) *FSM {
	f := newFSM()
	do(t, f, 1000, op.Configure{Settings: current(op.GroupSettings{MaxBytes: 8 << 20, Eviction: op.Eviction(policy)})})
	for i := range int64(2000) {
		do(t, f, 1000+10*i, set(fmt.Sprint("page", i), strings.Repeat("x", 100)))
	}
	return f
}

func TestRecordsOfASnapshotAreUndatedUntilTheirUse(t *testing.T) {
	t.Parallel()
	f := newFSMWithPages(t, rule.AllKeysLRU)
	do(t, f, 30_000)
	bytes := f.Recency().Group.Bytes()
	f = reloaded(t, f)
	if got := f.Recency().Group; got.Undated != (recency.Use{Time: 30_000, Bytes: bytes}) {
		t.Errorf("got %v, want %d undated bytes at the snapshot's time", got, bytes)
	}
	do(t, f, 31_000)
	do(t, f, 40_000, set("page7", strings.Repeat("y", 100)))
	got := f.Recency().Group
	if len(got.Dated) != 1 || got.Dated[0].Time != 40_000 || got.Undated.Time != 31_000 || got.Bytes() != bytes {
		t.Errorf("after a write: %v", got)
	}
}

func TestAChangeOfThePolicyIsNoUse(t *testing.T) {
	t.Parallel()
	f := newFSMWithPages(t, rule.StringsLRU)
	before := f.Recency().Group
	if before.Persistent != before.Bytes() {
		t.Errorf("the default policy spares %d of %d bytes", before.Persistent, before.Bytes())
	}
	do(t, f, 30_000, op.Configure{Settings: current(op.GroupSettings{MaxBytes: 8 << 20, Eviction: op.Eviction(rule.AllKeysLRU)})})
	for f.state.records.partitions.ClassifySome(f.state.records.cache) {
	}
	if got := f.Recency().Group; got.Undated != (recency.Use{Time: 30_000, Bytes: before.Bytes()}) || got.Persistent != 0 {
		t.Errorf("got %v, want %d undated bytes", got, before.Bytes())
	}
}

func TestReadsCountBeforeTheyAreLogged(t *testing.T) {
	t.Parallel()
	f := newFSMWithPages(t, rule.AllKeysLRU)
	pages := f.Recency().Group.Bytes()
	do(t, f, 30_000, set("unused", strings.Repeat("x", 500_000)))
	for i := range 1500 {
		f.NoteRead(fmt.Append(nil, "page", i))
	}
	if read := f.Recency().Group.Read; read < pages*70/100 || read > pages*80/100 {
		t.Errorf("%d bytes count as read, want three quarters of %d", read, pages)
	}
}
