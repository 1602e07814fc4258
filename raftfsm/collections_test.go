package raftfsm_test

import (
	"bytes"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/data/tree"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/raftfsm"
	. "github.com/ringraft/ringraft/raftfsm/internal/fsmtest"
	"github.com/ringraft/ringraft/raftfsm/internal/records"
)

// lockedLonger is how many ms a locked collection outlives its deadline.
const lockedLonger = 1000

// treePages keeps the pages of a collection of the model.
type treePages map[uint64][]byte

func (m treePages) Page(n uint64) []byte { return m[n] }

func (m treePages) SetPage(n uint64, p []byte) { m[n] = slices.Clone(p) }

func (m treePages) RemovePage(n uint64) { delete(m, n) }

// modelled is a collection as the model has it.
type modelled struct {
	*tree.Tree
	kind     collection.Type
	pages    treePages
	deadline int64
}

func (c *modelled) clone() *modelled {
	pages := maps.Clone(c.pages)
	return &modelled{tree.Open(c.AppendTo(nil), pages), c.kind, pages, c.deadline}
}

// TestCollectionsAreThoseOfTheModel does commands on elements, and all that can happen to a key between them: values over
// it, ends, removals, snapshots, and transactions over several groups. In the end no page is left that belongs to nobody.
func TestCollectionsAreThoseOfTheModel(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		f, now := Configured(t, 1<<30, true), int64(1000)
		all := map[string]*modelled{}
		texts := map[string]bool{}
		attempts := uint64(0)
		key := rapid.SampledFrom([]string{"{k}a", "{k}b", "c"})
		step := func(o op.Write) op.Result { return Do(t, f, now, o)[0] }
		// on does a command in the model, and returns the answer that it wants.
		on := func(c *modelled, o op.Element) collection.Answer {
			verb := collection.Find(o.Name)
			last := func() int64 {
				if c.kind != collection.Hash {
					return 0
				}
				return (&collection.Call{Tree: c.Tree}).LastEnd()
			}
			before := last()
			a, changed := verb.Do(&collection.Call{Tree: c.Tree, Key: o.Key, Seed: o.Seed, Now: now, DensePages: f.Settings().DensePages}, o.Args)
			if changed && (c.deadline == 0 || c.deadline == before) {
				c.deadline = last()
			}
			return a
		}
		at := func(key string, kind collection.Type) *modelled {
			if c := all[key]; c != nil {
				return c
			}
			pages := treePages{}
			return &modelled{Tree: tree.New(pages), kind: kind, pages: pages}
		}
		keep := func(key string, c *modelled) {
			if all[key] = c; c.Len() == 0 {
				delete(all, key)
			}
		}
		t.Repeat(map[string]func(*rapid.T){
			"command": func(t *rapid.T) {
				k, o := key.Draw(t, "key"), elementCommand(t)
				o.Key = []byte(k)
				kind := collection.Find(o.Name).Type
				res := step(o)
				if c := all[k]; texts[k] || c != nil && c.kind != kind {
					if res.Err == nil || res.Err.Field != op.FieldType {
						t.Fatalf("%s of another type: %+v", o.Name, res)
					}
					return
				}
				c := at(k, kind)
				wantAnswer(t, o, res, on(c, o))
				keep(k, c)
			},
			"read": func(t *rapid.T) {
				k := key.Draw(t, "key")
				if c := all[k]; c != nil {
					name := map[collection.Type]string{collection.Hash: "hgetall", collection.Set: "smembers", collection.Sorted: "zrange", collection.List: "lrange", collection.Stream: "xinfo|stream"}[c.kind]
					o := op.Element{Key: []byte(k), Name: []byte(name)}
					if name == "zrange" || name == "lrange" {
						o.Args = [][]byte{[]byte("0"), []byte("-1")}
					}
					if c.kind == collection.Stream {
						o.Args = [][]byte{[]byte("full"), []byte("count"), []byte("0")}
					}
					wantAnswer(t, o, Read(f, op.Elements(o), now, nil), on(c, o))
				}
			},
			"delete": func(t *rapid.T) {
				k := key.Draw(t, "key")
				if res := step(op.Delete{Key: []byte(k)}); res.Found != (all[k] != nil || texts[k]) {
					t.Fatalf("delete: %+v", res)
				}
				delete(all, k)
				delete(texts, k)
			},
			"set": func(t *rapid.T) {
				k := key.Draw(t, "key")
				step(Set(k, "text"))
				delete(all, k)
				texts[k] = true
			},
			"expire": func(t *rapid.T) {
				k := key.Draw(t, "key")
				if c := all[k]; c != nil {
					c.deadline = now + 500
					step(op.Expire{Key: []byte(k), TTL: 500})
				}
			},
			"time": func(t *rapid.T) {
				now += rapid.Int64Range(0, 700).Draw(t, "ms")
				for k, c := range all {
					if records.Past(c.deadline, now) {
						delete(all, k)
					}
				}
				step(groupop.Sweep{Limit: rapid.IntRange(0, 3).Draw(t, "limit")})
			},
			"dense pages": func(*rapid.T) {
				step(groupop.Configure{Settings: op.GroupSettings{MaxBytes: 1 << 30, Epoch: 1, Corrected: true, DensePages: true}})
			},
			"restore": func(t *rapid.T) {
				digest := f.State().Digest()
				if f = Restored(t, Persist(t, TakeSnapshot(t, f))); f.State().Digest() != digest {
					t.Fatalf("restored with digest %x, want %x", f.State().Digest(), digest)
				}
			},
			"transaction": func(t *rapid.T) {
				k, o := key.Draw(t, "key"), elementCommand(t)
				o.Key = []byte(k)
				kind := collection.Find(o.Name).Type
				if c := all[k]; texts[k] || c != nil && c.kind != kind {
					return
				}
				attempts++
				a := AttemptOf(1, attempts)
				a.Deadline = now + TxnDeadline
				again := o
				again.Seed++
				c := at(k, kind).clone()
				first, second := on(c, o), on(c, again)
				ops := []op.Op{o, again}
				late := rapid.Bool().Draw(t, "late")
				if late { // it may end while it is locked, but shall live on
					ops = append(ops, op.Expire{Key: o.Key})
				}
				res := step(txnop.Prepare{Attempt: a, Ops: ops})
				if first.Err != nil || second.Err != nil {
					if res.Err == nil {
						t.Fatalf("prepared what fails: %+v", res)
					}
					return
				}
				if res.Err != nil {
					t.Fatalf("%s %q: %v", o.Name, o.Args, res.Err)
				}
				wantAnswer(t, o, res.Results[0], first)
				wantAnswer(t, again, res.Results[1], second)
				if late {
					now += 600
					step(groupop.Sweep{Limit: 8})
				}
				commit := rapid.Bool().Draw(t, "commit")
				step(txnop.Finish{Attempt: a, OnSlot: op.XXHash.SlotOf(o.Key), Commit: commit})
				if commit {
					if late {
						c.deadline = 0
					}
					keep(k, c)
				}
				if late && !commit { // what has ended meanwhile ends now, or a moment later
					now += 2 * lockedLonger
				}
				for k, c := range all {
					if records.Past(c.deadline, now) {
						delete(all, k)
					}
				}
			},
		})
		now += 10_000
		for k, c := range all {
			if records.Past(c.deadline, now) {
				delete(all, k)
			}
		}
		for step(groupop.Sweep{Limit: 100}).Number > 0 {
		}
		want := 0
		for _, c := range all {
			want += len(c.pages)
		}
		got := 0
		for slot := range uint16(op.Slots) {
			for _, r := range Items(CacheOf(f.State()), slot) {
				if kind := op.KindOf(r.Key); kind == op.PageKind || kind == op.GhostKind {
					got++
				}
			}
		}
		if got != want {
			t.Fatalf("%d pages and tombstones; want %d pages", got, want)
		}
	})
}

// elementCommand draws a command. Elements are large, so that collections soon have several pages.
func elementCommand(t *rapid.T) op.Element {
	element := func() []byte {
		return append(bytes.Repeat([]byte("e"), 150), fmt.Sprint(rapid.IntRange(0, 60).Draw(t, "element"))...)
	}
	many := func(each func() [][]byte) (args [][]byte) {
		for range rapid.IntRange(1, 12).Draw(t, "number") {
			args = append(args, each()...)
		}
		return args
	}
	one := func() [][]byte { return [][]byte{element()} }
	number := func() []byte { return fmt.Append(nil, rapid.IntRange(0, 20).Draw(t, "n")) }
	name := rapid.SampledFrom([]string{"hset", "hset", "hdel", "hincrby", "hpexpire", "hpexpire", "sadd", "sadd", "srem", "spop", "zadd", "zadd", "zrem", "zpopmin", "rpush", "rpush", "lpush", "lpop", "ltrim", "xadd", "xadd", "xadd", "xtrim", "xgroup|create", "xreadgroup", "xautoclaim", "xgroup|destroy"}).Draw(t, "name")
	o := op.Element{Name: []byte(name), Seed: rapid.Uint64().Draw(t, "seed")}
	switch name {
	case "hset":
		o.Args = many(func() [][]byte { return [][]byte{element(), element()} })
	case "hincrby":
		o.Args = [][]byte{element(), number()}
	case "hpexpire":
		o.Args = [][]byte{fmt.Append(nil, rapid.IntRange(0, 20).Draw(t, "n")*50), []byte("fields"), []byte("1"), element()}
	case "zadd":
		o.Args = many(func() [][]byte { return [][]byte{number(), element()} })
	case "spop", "zpopmin", "lpop":
		o.Args = [][]byte{number()}
	case "ltrim":
		o.Args = [][]byte{number(), []byte("-1")}
	case "xadd":
		o.Args = append([][]byte{[]byte("*")}, many(func() [][]byte { return [][]byte{element(), element()} })...)
	case "xtrim":
		o.Args = [][]byte{[]byte("maxlen"), number()}
	case "xgroup|create":
		o.Args = [][]byte{[]byte("g"), []byte("0"), []byte("mkstream")}
	case "xreadgroup":
		o.Args = [][]byte{[]byte("g"), element(), []byte(">"), number()}
	case "xautoclaim":
		o.Args = [][]byte{[]byte("g"), element(), number(), []byte("-")}
	case "xgroup|destroy":
		o.Args = [][]byte{[]byte("g")}
	default:
		o.Args = many(one)
	}
	return o
}

func wantAnswer(t *rapid.T, o op.Element, res op.Result, want collection.Answer) {
	got, err := res.Elements()
	if (err != nil) != (want.Err != nil) || err != nil && err.Message != want.Err.Error() {
		t.Fatalf("%s: error %v; want %v", o.Name, err, want.Err)
	}
	if err == nil && (got.Number != want.Number || got.Found != want.Found || !bytes.Equal(got.Value, want.Value) || !slices.EqualFunc(got.List, want.List, bytes.Equal)) {
		t.Fatalf("%s: %+v; want %+v", o.Name, got, want)
	}
}

// TestALockedCollectionLosesNoPages has a hash end while a transaction over several groups has locked it, and lets it live on.
func TestALockedCollectionLosesNoPages(t *testing.T) {
	t.Parallel()
	for _, swept := range []bool{false, true} {
		f, key := Limited(1<<20), []byte("h")
		hset := op.Element{Key: key, Name: []byte("hset")}
		for i := range 100 {
			hset.Args = append(hset.Args, fmt.Append(nil, "field", i), bytes.Repeat([]byte("v"), 100))
		}
		Do(t, f, 1, hset, op.Expire{Key: key, TTL: 100})
		hset.Args = [][]byte{[]byte("one more"), nil}
		prepare := txnop.Prepare{Attempt: AttemptOf(1, 1), Ops: []op.Op{hset, op.Expire{Key: key}}}
		if res := Do(t, f, 2, prepare)[0]; res.Err != nil {
			t.Fatal(res.Err)
		}
		if swept {
			Do(t, f, 500, groupop.Sweep{Limit: 100}, groupop.Sweep{Limit: 100})
		}
		Do(t, f, 501, txnop.Finish{Attempt: prepare.Attempt, OnSlot: op.XXHash.SlotOf(key), Commit: true})
		Do(t, f, 5000, groupop.Sweep{Limit: 100})
		res := Read(f, op.Elements{Key: key, Name: []byte("hkeys")}, 5000, nil)
		if a, err := res.Elements(); err != nil || len(a.List) != 101 {
			t.Errorf("swept %v: %d fields, %v; want 101", swept, len(a.List), err)
		}
	}
}

// TestCollectionsAreNeverEvicted, although they are the oldest records, and some have a time to live.
func TestCollectionsAreNeverEvicted(t *testing.T) {
	t.Parallel()
	const limit = 20_000
	f := Limited(limit)
	commands := [][]string{{"hset", "field", "value"}, {"rpush", "a"}, {"sadd", "a"}, {"zadd", "1", "a"}, {"xadd", "1-1", "field", "value"}}
	var keys []string
	for _, command := range commands {
		for _, key := range []string{command[0], command[0] + " with a time to live"} {
			o := op.Element{Key: []byte(key), Name: []byte(command[0])}
			for _, arg := range command[1:] {
				o.Args = append(o.Args, []byte(arg))
			}
			Do(t, f, 1, o)
			keys = append(keys, key)
		}
		Do(t, f, 1, op.Expire{Key: []byte(keys[len(keys)-1]), TTL: 1000})
	}
	Do(t, f, 1, Set("plain", "value"))
	for i := range 100 {
		Do(t, f, 2, op.Set{Key: fmt.Append(nil, i), Value: make([]byte, limit/20)})
	}
	exists := func(key string) bool { return Read(f, op.Stat{Key: []byte(key)}, 2, nil).Found }
	if exists("plain") {
		t.Fatal("a plain record is still there: the test proves nothing")
	}
	for _, key := range keys {
		if !exists(key) {
			t.Errorf("%q is gone", key)
		}
	}
}

// TestAnAnswerThatIsTooLargeTakesNothing: elements that nobody has got must stay.
func TestAnAnswerThatIsTooLargeTakesNothing(t *testing.T) {
	t.Parallel()
	f := Limited(1 << 30)
	push := op.Element{Key: []byte("l"), Name: []byte("rpush"), Args: [][]byte{make([]byte, 1<<20)}}
	for range 17 {
		Do(t, f, 1, push)
	}
	digest := recordsSum(f)
	pop := op.Element{Key: []byte("l"), Name: []byte("lpop"), Args: [][]byte{[]byte("17")}}
	half := op.Element{Key: pop.Key, Name: pop.Name, Args: [][]byte{[]byte("9")}}
	for _, o := range []op.Write{pop, txnop.Txn{Then: []op.Op{half, half}}} {
		if res := Do(t, f, 1, o)[0]; res.Err == nil || recordsSum(f) != digest {
			t.Errorf("%s: error %v, and the state has changed: %v", o.Code(), res.Err, recordsSum(f) != digest)
		}
	}
	read := op.Elements{Key: pop.Key, Name: []byte("lrange"), Args: [][]byte{[]byte("0"), []byte("8")}}
	if res := Do(t, f, 1, txnop.Series{Ops: []op.Op{read, read}})[0]; len(res.Results) != 1 {
		t.Errorf("a series goes on after an answer of 9 MiB: %d results", len(res.Results))
	}
	pop.Args = [][]byte{[]byte("16")}
	if res := Do(t, f, 1, pop)[0]; res.Err != nil {
		t.Errorf("16 elements of 1 MiB: %v", res.Err)
	}
}

// TestSearchesCopyNothing: with copies, a short transaction of searches in a long list would take all memory of each node, again after
// each start. The test has the process for itself, since it counts what is allocated.
func TestSearchesCopyNothing(t *testing.T) {
	if reuse.Poisoning {
		t.Skip("with the build tag poison, the cache returns copies")
	}
	f, key := NewFSM(), []byte("list")
	Do(t, f, 1, op.Element{Key: key, Name: []byte("rpush"), Args: make([][]byte, 10_000), Seed: 1})
	remove := op.Element{Key: key, Name: []byte("lrem"), Args: [][]byte{[]byte("0"), []byte("none")}}
	find := op.Elements{Key: key, Name: []byte("lpos"), Args: [][]byte{[]byte("none")}}
	var searches []op.Op
	for range op.MaxTxnOps / 2 {
		searches = append(searches, remove, find)
	}
	for _, o := range []op.Write{txnop.Series{Ops: searches}, txnop.Txn{Then: searches}} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		if res := Do(t, f, 1, o)[0]; res.Err != nil || len(res.Results) != len(searches) {
			t.Errorf("%T: %d results, %v", o, len(res.Results), res.Err)
		}
		runtime.ReadMemStats(&after)
		if taken := after.TotalAlloc - before.TotalAlloc; taken > 50<<20 {
			t.Errorf("%T: %d searches took %d MiB", o, len(searches), taken>>20)
		}
	}
}

// TestAHashEndsWithItsLastField, unless somebody has set another end.
func TestAHashEndsWithItsLastField(t *testing.T) {
	t.Parallel()
	f, key := Limited(1<<20), []byte("h")
	change := func(name string, args ...string) op.Element {
		o := op.Element{Key: key, Name: []byte(name)}
		for _, arg := range args {
			o.Args = append(o.Args, []byte(arg))
		}
		return o
	}
	exists := func(now int64) bool { return Read(f, op.Stat{Key: key}, now, nil).Found }
	Do(t, f, 1000, change("hset", "a", "1", "b", "2"), change("hpexpire", "50", "fields", "1", "a"))
	if !exists(5000) {
		t.Error("a hash has ended with one of its fields")
	}
	Do(t, f, 1000, change("hpexpire", "100", "fields", "1", "b"))
	if !exists(1099) || exists(1100) {
		t.Error("want a hash that ends with its last field")
	}
	Do(t, f, 1000, change("hset", "c", "3"))
	if !exists(5000) {
		t.Error("a hash has ended before its new field")
	}
	Do(t, f, 1000, op.Expire{Key: key, TTL: 500}, change("hpexpire", "5000", "fields", "1", "c"))
	if !exists(1499) || exists(1500) {
		t.Error("want a hash that ends when it was told to")
	}
}

func recordsSum(f *raftfsm.FSM) uint64 {
	sum, _ := f.State().Records().Sum()
	return sum
}
