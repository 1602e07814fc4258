package raftfsm_test

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/lockop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
)

// reader follows a feed and rebuilds the records from its events.
type reader struct {
	at      op.Cursor
	records map[string]string
}

// follow takes the next events, at most limit, and returns false if some are gone.
func (r *reader) follow(t Failer, f *raftfsm.FSM, limit int) bool {
	t.Helper()
	res := Read(f, op.Follow{Prefix: true, From: r.at, Limit: limit}, 0, nil)
	if res.Unmet {
		return false
	}
	events, err := op.DecodeEvents(res.Detail)
	if err != nil || len(events) > limit {
		t.Fatalf("%d events, %v; the limit is %d", len(events), err, limit)
	}
	for _, e := range events {
		key := string(e.Key)
		if e.At.Compare(r.at) < 0 {
			t.Fatalf("the event of %q comes from before the cursor", key)
		}
		if e.Why.Removes() {
			if _, there := r.records[key]; !there {
				t.Fatalf("%q is %v although it was removed before", key, e.Why)
			}
			delete(r.records, key)
		} else if e.Why == op.WhySet {
			r.records[key] = string(e.Value)
		}
	}
	next, err := op.DecodeCursor(res.Next)
	if err != nil || next.Compare(r.at) < 0 {
		t.Fatalf("the next cursor is %v, %v, after %v", next, err, r.at)
	}
	r.at = next
	return true
}

// TestEventsRebuildTheState: a reader that stops after any number of events, and goes on at any of two replicas, ends
// with the records that the state has.
func TestEventsRebuildTheState(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		replicas := []*raftfsm.FSM{Limited(4000), Limited(4000)} // so records are evicted
		r := &reader{at: op.Cursor{Index: 1}, records: map[string]string{}}
		now := int64(1000)
		key := rapid.SampledFrom([]string{"a", "b", "c", "d", "e", "f"})
		write := func(t *rapid.T) op.Write {
			k := []byte(key.Draw(t, "key"))
			switch rapid.IntRange(0, 4).Draw(t, "kind") {
			case 0:
				return op.Delete{Key: k}
			case 1:
				return op.Expire{Key: k, TTL: 50}
			case 2:
				return op.Add{Key: k, Delta: 1}
			}
			return op.Set{Key: k, Value: bytes.Repeat([]byte{'v'}, rapid.IntRange(0, 900).Draw(t, "bytes")), TTL: rapid.Int64Range(0, 1).Draw(t, "ttl") * 70}
		}
		t.Repeat(map[string]func(*rapid.T){
			"write": func(t *rapid.T) {
				entry := EntryOf(now, nil, rapid.SliceOfN(rapid.Custom(write), 1, 4).Draw(t, "entry")...)
				for _, f := range replicas {
					ApplyEntry(t, f, entry)
				}
			},
			"sweep": func(t *rapid.T) {
				now += 40
				for _, f := range replicas {
					Do(t, f, now, groupop.Sweep{Limit: 2})
				}
			},
			"read": func(t *rapid.T) {
				f := replicas[rapid.IntRange(0, 1).Draw(t, "replica")]
				if !r.follow(t, f, rapid.IntRange(1, 5).Draw(t, "limit")) {
					t.Fatal("events are gone")
				}
			},
		})
		for end := (op.Cursor{Index: replicas[0].Applied() + 1}); r.at.Compare(end) < 0; {
			r.follow(t, replicas[0], 3)
		}
		want := map[string]string{}
		for slot := range uint16(op.Slots) {
			for _, it := range Items(CacheOf(replicas[0].State()), slot) {
				if op.KindOf(it.Key) == op.ValueKind {
					want[string(it.Key)] = string(it.Value)
				}
			}
		}
		if !maps.Equal(r.records, want) {
			t.Fatalf("the events give %v, the state has %v", r.records, want)
		}
	})
}

func TestEventsThatAreGoneAreSaidToBe(t *testing.T) {
	t.Parallel()
	f := raftfsm.New(raftfsm.Config{FeedBytes: 1})
	first := op.Cursor{Index: 1}
	value := bytes.Repeat([]byte("v"), 1000)
	for i := range 400 {
		Do(t, f, 1, op.Set{Key: fmt.Appendf(nil, "k%d", i), Value: value})
	}
	res := Read(f, op.Follow{Prefix: true, From: first, Limit: 10}, 0, nil)
	if !res.Unmet || len(res.Detail) > 0 {
		t.Fatalf("%d bytes of events, gone: %v; want them gone", len(res.Detail), res.Unmet)
	}
	oldest, err := op.DecodeCursor(res.Next)
	if err != nil {
		t.Fatal(err)
	}
	res = Read(f, op.Follow{Prefix: true, From: oldest, Limit: 10}, 0, nil)
	if events, err := op.DecodeEvents(res.Detail); err != nil || len(events) != 10 || events[0].At != oldest || !res.Found {
		t.Errorf("%d events from the oldest cursor, %v, more: %v", len(events), err, res.Found)
	}
	const leastFeed = 128 << 10
	if size := f.State().Records().Observers().Feed().HeldBytes(); size > 2*leastFeed {
		t.Errorf("the feed has %d bytes, and its limit is %d", size, leastFeed)
	}
	behind, woken := Limited(1<<40), make(chan bool, 1)
	Do(t, behind, 1, Set("k", "1"))
	behind.Reads().Await(op.Follow{Prefix: true, From: op.Cursor{Index: behind.Applied() + 1}, Limit: 10}, 1, func() { woken <- true })
	if err := Restore(behind, Persist(t, TakeSnapshot(t, f))); err != nil {
		t.Fatal(err)
	}
	if res := Read(behind, op.Follow{Prefix: true, From: first, Limit: 10}, 0, nil); !res.Unmet {
		t.Error("a replica that got a snapshot has events from before it")
	}
	<-woken
	ahead := op.Cursor{Index: f.Applied() + 50}
	if res := Read(f, op.Follow{Prefix: true, From: ahead, Limit: 10}, 0, nil); res.Unmet || !bytes.Equal(res.Next, ahead.Append(nil)) {
		t.Errorf("a cursor from the future: %+v; want to wait for it", res)
	}
}

// TestAWatchOfALongFeedGoesOn: whoever has the newest event gets the next one with one question, however many came before.
func TestAWatchOfALongFeedGoesOn(t *testing.T) {
	t.Parallel()
	f := raftfsm.New(raftfsm.Config{FeedBytes: 64 << 20})
	value := bytes.Repeat([]byte("v"), op.EventValue)
	for i := range 1000 { // 1 MiB
		at := op.Cursor{Index: f.Applied() + 1}
		Do(t, f, 1, op.Set{Key: fmt.Appendf(nil, "k%d", i), Value: value})
		res := Read(f, op.Follow{Prefix: true, From: at, Limit: 10}, 0, nil)
		events, err := op.DecodeEvents(res.Detail)
		if next := (op.Cursor{Index: f.Applied() + 1}); err != nil || len(events) != 1 || !bytes.Equal(res.Next, next.Append(nil)) || res.Found {
			t.Fatalf("after %d events: %d events, next %x, more %v, %v; want the new one, and then %v", i, len(events), res.Next, res.Found, err, next)
		}
	}
}

// TestWhoeverWaitsIsWokenByItsChange, and by no other.
func TestWhoeverWaitsIsWokenByItsChange(t *testing.T) {
	t.Parallel()
	bubble.Test(t, wakeByChange)
}

func wakeByChange(t *testing.T) {
	f := NewFSM()
	now := func() op.Cursor { return op.Cursor{Index: f.Applied() + 1} }
	Do(t, f, 1, Set("k", "1"))
	first := Do(t, f, 1, acquire(1, 1, true))[0].Version
	second := Do(t, f, 1, acquire(1, 1, true))[0].Version
	third := Do(t, f, 1, acquire(1, 1, true))[0].Version
	woken, long := make(chan string, 10), strings.Repeat("k", 128)
	for name, o := range map[string]op.Awaiter{
		"key": op.Follow{OnSlot: op.XXHash.SlotOf([]byte("k")), Key: []byte("k"), From: now(), Limit: 1}, "other key": op.Follow{OnSlot: op.XXHash.SlotOf([]byte("x")), Key: []byte("x"), From: now(), Limit: 1},
		"prefix": op.Follow{Key: []byte("k"), Prefix: true, From: now(), Limit: 1}, "other prefix": op.Follow{Key: []byte("kk"), Prefix: true, From: now(), Limit: 1},
		"long prefix": op.Follow{Key: []byte(long), Prefix: true, From: now(), Limit: 1},
		"second":      lockop.Place{Name: LockName, Token: second}, "third": lockop.Place{Name: LockName, Token: third}, "observer": lockop.Holder{Name: LockName, Known: first},
	} {
		_, _, cancel, ready := f.Reads().Await(o, 1, func() { woken <- name })
		if ready {
			t.Fatalf("%s has something to tell already", name)
		}
		t.Cleanup(cancel)
	}
	want := func(names ...string) {
		t.Helper()
		synctest.Wait()
		var got []string
		for len(woken) > 0 {
			got = append(got, <-woken)
		}
		if slices.Sort(got); !slices.Equal(got, names) {
			t.Errorf("%q were woken, want %q", got, names)
		}
	}
	Do(t, f, 2, Set("k", "2"))
	want("key", "prefix")
	Do(t, f, 2, lockop.Release{Name: LockName, Token: first})
	want("observer", "second")
	Do(t, f, 2, lockop.Release{Name: LockName, Token: second})
	want("third")
	Do(t, f, 2, Set("kk", "3"))
	want("other prefix")
	Do(t, f, 2, Set(long+"k", "4"))
	want("long prefix")
	if n := f.State().Records().Observers().Feed().Waits.Len(); n != 1 {
		t.Errorf("%d still wait, want 1", n)
	}
}

// TestEachRemovalIsOneEvent, with its reason, also if nobody reads the key.
func TestEachRemovalIsOneEvent(t *testing.T) {
	t.Parallel()
	brief := op.Set{Key: []byte("k"), Value: []byte("1"), TTL: 100}
	large := func(key string) op.Write { return op.Set{Key: []byte(key), Value: make([]byte, 900)} }
	for name, test := range map[string]struct {
		steps []op.Write // 60 ms apart
		want  string
	}{
		"deleted, twice":                   {[]op.Write{brief, op.Delete{Key: []byte("k")}, op.Delete{Key: []byte("k")}}, "set deleted"},
		"among many":                       {[]op.Write{brief, op.MDelete{Keys: [][]byte{[]byte("k"), []byte("x")}}}, "set deleted"},
		"in a transaction":                 {[]op.Write{brief, txnop.Txn{Then: []op.Op{op.Delete{Key: []byte("k")}}}}, "set deleted"},
		"expired, and then deleted":        {[]op.Write{brief, groupop.Sweep{Limit: 9}, groupop.Sweep{Limit: 9}, op.Delete{Key: []byte("k")}}, "set expired"},
		"expired unseen, and there again":  {[]op.Write{brief, large("x"), Set("k", "2")}, "set expired set"},
		"overwritten just before its end":  {[]op.Write{brief, Set("k", "2"), groupop.Sweep{Limit: 9}}, "set set"},
		"with an empty value":              {[]op.Write{brief, Set("k", "")}, "set set"},
		"evicted":                          {[]op.Write{Set("k", "1"), large("a"), large("b"), large("c"), large("d"), groupop.Sweep{Limit: 9}}, "set evicted"},
		"without a ttl after it had one":   {[]op.Write{brief, op.Expire{Key: []byte("k")}, groupop.Sweep{Limit: 9}}, "set ttl"},
		"expired, though it was evictable": {[]op.Write{brief, Set("x", ""), large("a"), large("b"), large("c"), large("d")}, "set expired"},
	} {
		f := Limited(3500)
		for i, o := range test.steps {
			Do(t, f, int64(1000+60*i), o)
		}
		events, err := op.DecodeEvents(Read(f, op.Follow{Key: []byte("k"), OnSlot: op.XXHash.SlotOf([]byte("k")), From: op.Cursor{Index: 1}, Limit: 10}, 0, nil).Detail)
		var got []string
		for _, e := range events {
			got = append(got, e.Why.String())
		}
		if strings.Join(got, " ") != test.want || err != nil {
			t.Errorf("%s: %q, %v; want %s", name, got, err, test.want)
		}
	}
}

// TestEventsOfCollectionsHaveNoValue: nobody could read it.
func TestEventsOfCollectionsHaveNoValue(t *testing.T) {
	t.Parallel()
	f := NewFSM()
	start := Read(f, op.Follow{Prefix: true, Limit: 1}, 0, nil)
	at, err := op.DecodeCursor(start.Next)
	if err != nil {
		t.Fatal(err)
	}
	Do(t, f, 1, op.Element{Key: []byte("h"), Name: []byte("hset"), Args: [][]byte{[]byte("field"), []byte("value")}})
	events, err := op.DecodeEvents(Read(f, op.Follow{Prefix: true, From: at, Limit: 10}, 0, nil).Detail)
	if err != nil || len(events) != 1 || events[0].Why != op.WhySet || !events[0].Large || events[0].Value != nil {
		t.Errorf("%+v, %v; want one event without a value", events, err)
	}
}

// TestAWatchThatBeginsWithinALongEntryGetsItsEvents: the key has changed already, but the feed does not show that yet.
func TestAWatchThatBeginsWithinALongEntryGetsItsEvents(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f, woken := counting(t), make(chan string, 2)
		*f.LetIn() = func() {
			*f.LetIn() = nil
			for _, key := range []string{"early", "unchanged"} {
				o := op.Follow{Key: []byte(key), Prefix: true, From: op.Cursor{Index: turnsIndex}, Limit: 1}
				if _, _, _, ready := f.Reads().Await(o, 1, func() { woken <- key }); ready {
					t.Errorf("%s has an event before the entry is complete", key)
				}
			}
		}
		Do(t, f, 1, append([]op.Write{Set("early", "1")}, slices.Repeat([]op.Write{Incr("n")}, turnLen)...)...)
		synctest.Wait()
		if n := len(woken); n != 1 || <-woken != "early" {
			t.Errorf("%d watches were woken, want only that of the key that has changed", n)
		}
	})
}

func TestWritesDisplaceNoEvictionFromItsFeed(t *testing.T) {
	t.Parallel()
	f := Limited(4000)
	value := string(make([]byte, 900))
	for _, key := range []string{"a", "b", "c", "d", "e", "f"} {
		Do(t, f, 1, Set(key, value))
	}
	for range 400 {
		Do(t, f, 1, Set("f", value))
	}
	follow := op.Follow{Prefix: true, From: op.Cursor{Index: 1}, Limit: 10}
	if !Read(f, follow, 0, nil).Unmet {
		t.Fatal("the feed of changes still has its first events")
	}
	follow.Key = []byte(op.EvictedKeys)
	events, err := op.DecodeEvents(Read(f, follow, 0, nil).Detail)
	if err != nil || len(events) != 2 || string(events[0].Key) != "a" || string(events[1].Key) != "b" {
		t.Errorf("got %v, %v, want the evictions of a and b", events, err)
	}
	if err := Restore(f, Persist(t, TakeSnapshot(t, f))); err != nil {
		t.Fatal(err)
	}
	if !Read(f, follow, 0, nil).Unmet {
		t.Error("after a snapshot was restored, the feed claims to have all evictions")
	}
}
