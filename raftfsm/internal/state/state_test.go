package state_test

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/compat"
	"github.com/ringraft/ringraft/internal/op/txnop"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
	"github.com/ringraft/ringraft/raftfsm/internal/records"
	"github.com/ringraft/ringraft/raftfsm/internal/state"
)

func TestValuesDoNotAliasTheLog(t *testing.T) {
	t.Parallel()
	f := NewFSM()
	data := EntryOf(0, nil, Set("key", "value"))
	ApplyEntry(t, f, data)
	clear(data)
	if res := Get(f, "key", 0); string(res.Value) != "value" {
		t.Errorf("value %q after the log's memory was reused, want %q", res.Value, "value")
	}
}

func TestEmptyValueIsAValue(t *testing.T) {
	t.Parallel()
	f := NewFSM()
	Do(t, f, 0, Set("k", ""))
	f = Restored(t, Persist(t, TakeSnapshot(t, f)))
	if res := Get(f, "k", 0); !res.Found || len(res.Value) != 0 || res.Version != 1 {
		t.Errorf("%+v, want an empty value of version 1", res)
	}
}

func TestScanSkipsRecordsPastTheirDeadline(t *testing.T) {
	t.Parallel()
	f := NewFSM()
	var want []string
	for i := range 500 {
		o := op.Set{Key: fmt.Appendf(nil, "{s}%03d", i), TTL: 1}
		if i%100 == 99 {
			o.TTL = 0
			want = append(want, string(o.Key))
		}
		Do(t, f, 0, o)
	}
	slot := op.XXHash.SlotOf([]byte("{s}"))
	for _, limit := range []int{1, 2, 5, 6, 1000} {
		var got []string
		pages := 0
		for cursor := op.ScanCursor(slot, nil); len(cursor) > 0; pages++ {
			res := Read(f, op.Scan{Cursor: cursor, Last: slot, Limit: limit}, 1, nil)
			for _, item := range res.Items {
				got = append(got, string(item.Key))
			}
			cursor = res.Next
		}
		slices.Sort(got)
		if wantPages := (len(want) + limit - 1) / limit; !slices.Equal(got, want) || pages != wantPages {
			t.Errorf("limit %d: keys %q in %d pages, want %q in %d", limit, got, pages, want, wantPages)
		}
	}
}

func TestTheFirstUseOfAKeyGivesAHint(t *testing.T) {
	t.Parallel()
	f := NewFSM()
	// k3 is in the young quarter.
	Do(t, f, 0, Set("k0", ""), Set("k1", ""), Set("k2", ""), Set("k3", ""), op.Set{Key: []byte("p"), Protect: true})
	var hints []string
	read := func(o op.Read, clock int64) []string {
		hints = nil
		Read(f, o, clock, func(key []byte) { hints = append(hints, string(key)) })
		return hints
	}
	keys := func(names ...string) (keys [][]byte) {
		for _, n := range names {
			keys = append(keys, []byte(n))
		}
		return keys
	}
	all := op.MGet{Keys: keys("k0", "k1", "k2", "k3", "p", "absent")}
	scan := op.Scan{Cursor: op.ScanCursor(0, nil), Last: op.Slots - 1, Limit: 10}
	for _, o := range []op.Read{scan, op.MStat(all), op.Stat{Key: all.Keys[0]}, op.Get{Key: all.Keys[0], Inspect: true}} {
		if got := read(o, 1000); len(got) != 0 {
			t.Errorf("hints %q from %s, want none", got, o.Code())
		}
	}
	Do(t, f, 0, txnop.Txn{Then: []op.Op{op.Stat{Key: all.Keys[0]}, op.Get{Key: all.Keys[1]}}}, op.Set{Key: all.Keys[2], Cond: op.Cond{Kind: op.CondAbsent}})
	if got, want := read(all, 1000), []string{"k0", "k3", "p"}; !slices.Equal(got, want) {
		t.Errorf("hints %q, want %q: the log has used the others", got, want)
	}
	if got := read(all, 60_000); len(got) != 0 {
		t.Errorf("hints %q from a second read, want none", got)
	}
	if !f.Order().Old([]byte("k0")) || f.Order().Old([]byte("k3")) || f.Order().Old([]byte("absent")) {
		t.Error("want k0 old, k3 and an absent key not")
	}
	ApplyEntry(t, f, EntryOf(0, keys("k0", "absent", "p")))
	if f.Order().Old([]byte("k0")) || !f.Order().Old([]byte("k3")) {
		t.Error("want k0 young after a touch, and k3 old")
	}
	if got, want := read(all, 60_000), []string{"k0", "p"}; !slices.Equal(got, want) {
		t.Errorf("hints %q after their touches, want %q", got, want)
	}
}

func TestStateShowsEachSwitchOfItsSettings(t *testing.T) {
	t.Parallel()
	for field := range reflect.TypeFor[compat.Switches]().Fields() {
		var settings op.GroupSettings
		var want compat.Switches
		reflect.ValueOf(&settings).Elem().FieldByName(field.Name).SetBool(true)
		reflect.ValueOf(&want).Elem().FieldByName(field.Name).SetBool(true)
		if got := state.New(records.Config{Settings: settings}).Switches(); got != want {
			t.Errorf("with the setting %s: got %+v, want %+v", field.Name, got, want)
		}
	}
}
