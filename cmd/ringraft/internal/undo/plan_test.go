package undo

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/testhash"
	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/lockop"
	"github.com/ringraft/ringraft/internal/op/media"
	"github.com/ringraft/ringraft/server"
)

func TestScopeSelectsKeys(t *testing.T) {
	c := newCluster(t, server.LocalConfig{})
	c.do("MSET", "", 1, "a", 1, "b", 1, "@db1:", 1, "@db1:a", 1, "@db12:a", 1)
	past := c.save()
	c.do("MSET", "", 2, "a", 2, "b", 2, "@db1:", 2, "@db1:a", 2, "@db12:a", 2)
	for want, scope := range map[string]Scope{
		"[0/ 0/a 0/b]":   {},
		"[1/ 1/a]":       {Database: 1},
		"[12/a]":         {Database: 12, Prefix: []byte("a")},
		"[0/a 1/a 12/a]": {Database: AllDatabases, Prefix: []byte("a")},
		"[]":             {Database: AllDatabases, Prefix: []byte("@")},
	} {
		plan := c.plan(scope, past)
		var got []string
		for _, change := range plan.Samples {
			got = append(got, fmt.Sprintf("%d/%s", change.Database, change.Key))
		}
		slices.Sort(got)
		if fmt.Sprint(got) != want {
			t.Errorf("%+v changes %v, want %s", scope, got, want)
		}
		c.expectCounts(plan.Counts, Counts{Reverted: int64(len(got))})
	}
}

func TestPlanComparesContents(t *testing.T) {
	c := newCluster(t, server.LocalConfig{})
	c.do("MSET", "{t}same", 1, "{t}changed", 1)
	c.do("SADD", "{t}gone", 1)
	past := c.save()
	c.do("MSET", "{t}same", 1, "{t}changed", 2)
	c.do("RENAME", "{t}gone", "{t}new")
	plan := c.plan(everything, past)
	c.expectCounts(plan.Counts, Counts{Restored: 1, Reverted: 1, Deleted: 1, Unchanged: 1})
	want := []Change{{Revert, 0, []byte("{t}changed"), "string"}, {Restore, 0, []byte("{t}gone"), "set"}, {Delete, 0, []byte("{t}new"), "set"}}
	if !reflect.DeepEqual(plan.Samples, want) {
		t.Errorf("samples = %v, want %v", plan.Samples, want)
	}
	c.expect("2", "GET", "{t}changed")
}

func TestRecordsOfOtherGroupsDoNotEmptySlotZero(t *testing.T) {
	c := newCluster(t, server.LocalConfig{Groups: 4})
	number := 0
	for testhash.Hash().SlotOf(fmt.Append(nil, number)) != 0 {
		number++
	}
	c.do("SET", number, 1)
	past := c.save()
	for range 2 {
		c.expectCounts(c.plan(everything, past).Counts, Counts{Unchanged: 1})
		slices.Reverse(past.groups)
	}
}

func TestMissingOnlyIsCheckedWithTheWrite(t *testing.T) {
	c := newCluster(t, server.LocalConfig{})
	c.do("MSET", "missing", 1, "changed", 1, "late", 1)
	past := c.save()
	c.do("FLUSHALL")
	c.do("MSET", "changed", 2, "new", 2)
	plan := c.plan(Scope{MissingOnly: true}, past)
	c.do("SET", "late", 2)
	c.apply(plan, Counts{Restored: 1, Kept: 3})
	c.expect("[1 2 2 2]", "MGET", "missing", "changed", "late", "new")
}

func TestExpiredKeysCountAsAbsent(t *testing.T) {
	c := newCluster(t, server.LocalConfig{})
	c.do("SET", "gone", 1, "EX", 100)
	c.do("SET", "persisted", 1, "EX", 100)
	c.do("SET", "late", 1, "EX", 300)
	past := c.save()
	c.do("PERSIST", "persisted")
	c.do("DEL", "late")
	c.ahead.Add(200_000)
	plan := c.plan(everything, past)
	c.expectCounts(plan.Counts, Counts{Restored: 1, Deleted: 1, Expired: 1})
	c.ahead.Add(200_000)
	c.apply(plan, Counts{Deleted: 1, Expired: 2})
	c.expect("[]", "KEYS", "*")
}

func TestLocksAreLeftAlone(t *testing.T) {
	c := newCluster(t, server.LocalConfig{})
	lock := func(key string) { c.expect("OK", "SET", key, "token", "NX", "PX", 600_000) }
	lock("released")
	c.do("MSET", "taken", 1, "late", 1)
	grant, err := c.client.Acquire(t.Context(), "native")
	c.must(err)
	past := c.save()
	c.must(c.client.Release(t.Context(), "native", grant.Token))
	c.do("DEL", "released", "taken", "late")
	lock("taken")
	lock("new")
	c.do("SET", "doomed", 1)
	plan := c.plan(everything, past)
	c.expectCounts(plan.Counts, Counts{Restored: 1, Deleted: 1, Locks: 3, Native: 1})
	c.do("DEL", "doomed")
	lock("doomed")
	lock("late")
	c.apply(plan, Counts{Locks: 5, Native: 1})
	if spared := plan.Spared.String(); spared != `"doomed", "late"` || plan.NativeNames.String() != `"native"` {
		t.Errorf("spared: %s, native: %v; want doomed and late, and the native lock", spared, plan.NativeNames)
	}
	c.expect("[<nil> token token token token]", "MGET", "released", "taken", "new", "late", "doomed")
	if c.ask(lockop.Holder{Name: []byte("native")}).Found {
		t.Error("the native lock is held again")
	}
}

func TestLastIDOfAStreamDoesNotFall(t *testing.T) {
	c := newCluster(t, server.LocalConfig{})
	c.do("EVAL", "for i = 1, 500 do redis.call('XADD', KEYS[1], i, 'f', i) end", 1, "s")
	past := c.save()
	c.do("XADD", "s", "900-1", "f", "v")
	plan := c.plan(everything, past)
	c.do("XADD", "s", "900-7", "f", "v")
	c.apply(plan, Counts{Reverted: 1})
	c.expectCounts(c.plan(everything, past).Counts, Counts{Unchanged: 1})
	c.expect("500", "XLEN", "s")
	c.expect("900-8", "XADD", "s", "900-*", "f", "v")
}

func TestProtectionAndMediaTypesComeBack(t *testing.T) {
	c := newCluster(t, server.LocalConfig{})
	value := []byte("{}")
	variants := []op.Set{{}, {Protect: true}, {Sticky: true}, {}}
	const keys = 16
	write := func(i, variant int) {
		o := variants[variant]
		o.Key = fmt.Append(nil, i)
		o.Value = value
		c.ask(op.MDelete{Keys: [][]byte{o.Key, testhash.Hash().MediaKey(o.Key)}})
		c.ask(o)
		if variant == 3 {
			c.ask(op.Set{Key: testhash.Hash().MediaKey(o.Key), Value: media.Record("application/json", value)})
		}
	}
	read := func() (all []string) {
		for i := range keys {
			key := fmt.Append(nil, i)
			all = append(all, fmt.Sprint(c.ask(op.Get{Key: key, Inspect: true}).Number, media.Of(c.ask(op.Get{Key: testhash.Hash().MediaKey(key)}).Value, value)))
		}
		return all
	}
	for i := range keys {
		write(i, i/4)
	}
	want := read()
	past := c.save()
	for i := range keys {
		write(i, i%4)
	}
	c.expectCounts(c.undo(everything, past), Counts{Reverted: 12, Unchanged: 4})
	if got := read(); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// popped returns the delivery of a pop that has answered with the elements.
func popped(version uint64, command, key string, deadline int64, elements ...string) op.Adopted {
	answer := collection.Answer{Shape: collection.Values}
	for _, e := range elements {
		answer.List = append(answer.List, []byte(e))
	}
	pop := op.Pop{Element: op.Element{Key: []byte(key), Name: []byte(command)}, Delivery: op.DeliverySource{}.Name(version)}
	delivery := testhash.Hash().AttachDelivery(pop, answer, deadline)
	return op.Adopted{Key: delivery.Key, Record: op.Record{Value: delivery.Value, Version: version}}
}

func TestUndeliveredElementsComeBack(t *testing.T) {
	c := newCluster(t, server.LocalConfig{})
	c.do("RPUSH", append([]any{"{t}list"}, slices.Repeat([]any{"rest"}, 1000)...)...)
	saved := c.save()
	deadline := saved.at + 600_000
	past := func(visit func(uint16, []op.Adopted) error) error {
		return saved.read(func(slot uint16, records []op.Adopted) error {
			if slot == testhash.Hash().SlotOf([]byte("t")) {
				records = append(records, popped(1001, "lpop", "{t}list", 0, "a", "b"), popped(1002, "lpop", "{t}list", 0, "c"),
					popped(1003, "zpopmin", "{t}emptied", deadline, "m", "7"))
			}
			return visit(slot, records)
		})
	}
	for _, want := range []Counts{{Restored: 1, Reverted: 1}, {Unchanged: 2}} {
		plan, err := NewPlan(t.Context(), c.client, everything, past, saved.at, nil)
		c.must(err)
		c.apply(plan, want)
		c.must(plan.Close())
	}
	c.expect("[a b c rest]", "LRANGE", "{t}list", 0, 3)
	c.expect("[m 7]", "ZRANGE", "{t}emptied", 0, -1, "WITHSCORES")
	c.expect(fmt.Sprint(deadline), "PEXPIRETIME", "{t}emptied")
}
