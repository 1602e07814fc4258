package lru

import (
	"bytes"
	"cmp"
	"iter"
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// model is the cache as its doc tells it: a slice in ascending order of stamps.
type model struct {
	hash  func([]byte) uint64
	stamp uint64
	refs  []Ref
	hints map[at]bool // read since their last move

	by           Classifier
	unclassified map[at]bool
}

type at struct {
	slot uint16
	key  string
}

func (m *model) index(slot uint16, key []byte) int {
	return slices.IndexFunc(m.refs, func(r Ref) bool { return r.Slot == slot && bytes.Equal(r.Key, key) })
}

func (m *model) get(slot uint16, key []byte) (Item, bool) {
	i := m.index(slot, key)
	if i < 0 {
		return Item{}, false
	}
	return m.refs[i].Item, true
}

func (m *model) put(slot uint16, key []byte, it Item) Item {
	before, _ := m.remove(slot, key)
	it.Sticky = it.Sticky || before.Sticky
	m.stamp++
	it.Stamp = m.stamp
	it.Value = bytes.Clone(it.Value)
	m.refs = append(m.refs, Ref{Slot: slot, Key: bytes.Clone(key), Item: it})
	return it
}

func (m *model) remove(slot uint16, key []byte) (Item, bool) {
	it, ok := m.get(slot, key)
	if ok {
		i := m.index(slot, key)
		m.refs = slices.Delete(m.refs, i, i+1)
		delete(m.hints, at{slot, string(key)})
		delete(m.unclassified, at{slot, string(key)})
	}
	return it, ok
}

// The lists of partition 0. Those of the next one follow.
const (
	plainList = iota
	stickyList
	eventList
	usedList
	listsEach

	noList = -1
)

func (m *model) listOf(r Ref) int {
	partition, evictable := m.by.Classify(r.Key, r.Kind, r.Protected, r.Deadline != 0)
	switch {
	case r.Kind == EventKind && !r.Protected:
		return eventList
	case !classifiable(r) || !evictable || m.unclassified[at{r.Slot, string(r.Key)}]:
		return noList
	case r.Sticky:
		return partition*listsEach + stickyList
	case r.Used:
		return partition*listsEach + usedList
	}
	return partition*listsEach + plainList
}

func (m *model) list(which int) []Ref {
	var list []Ref
	for _, r := range m.refs {
		if m.listOf(r) == which {
			list = append(list, r)
		}
	}
	return list
}

func (m *model) old(slot uint16, key []byte) bool {
	it, found := m.get(slot, key)
	which := m.listOf(Ref{slot, key, it})
	if !found || which == noList {
		return false
	}
	var own, twin []Ref
	for _, r := range m.list(which) {
		if m.separated(r) && (r.Deadline == 0) != (it.Deadline == 0) {
			twin = append(twin, r)
		} else {
			own = append(own, r)
		}
	}
	oldIn := func(list []Ref) bool {
		return slices.ContainsFunc(list[:3*len(list)/4], func(r Ref) bool { return r.Stamp >= it.Stamp })
	}
	return oldIn(own) && (costOf(own) >= costOf(twin)/64 || it.Kind != 0) || oldIn(twin) && costOf(twin) >= costOf(own)/64
}

func (m *model) hint(slot uint16, key []byte) bool {
	p := at{slot, string(key)}
	if !m.old(slot, key) || m.refs[m.index(slot, key)].Kind == EventKind || m.hints[p] {
		return false
	}
	m.hints[p] = true
	return true
}

// oldest returns the item that a policy evicts next.
func (m *model) oldest(partition int, policy Policy, began uint64) Ref {
	plain := m.list(partition*listsEach + plainList)
	either := slices.Concat(plain, m.list(partition*listsEach+usedList))
	crowded := 10*costOf(plain) > costOf(either)
	slices.SortFunc(either, func(a, b Ref) int { return cmp.Compare(a.Stamp, b.Stamp) })
	if len(either) == 0 {
		return Ref{}
	}
	if policy == S3FIFO {
		for _, r := range either {
			if r.Stamp <= began && r.Used != crowded {
				return r
			}
		}
	}
	return either[0]
}

// page is all the items of a slot that a page might hold, in their order.
func (m *model) page(slot uint16, after, prefix []byte) []Ref {
	var page []Ref
	for _, r := range m.refs {
		if r.Slot == slot && len(r.Key) > 0 && bytes.HasPrefix(r.Key, prefix) && (len(after) == 0 || m.compare(r.Key, after) > 0) {
			page = append(page, r)
		}
	}
	slices.SortFunc(page, func(a, b Ref) int { return m.compare(a.Key, b.Key) })
	return page
}

func (m *model) compare(a, b []byte) int {
	return cmp.Or(cmp.Compare(m.hash(a), m.hash(b)), bytes.Compare(a, b))
}

func (m *model) sorted() []Ref {
	return slices.SortedFunc(slices.Values(m.refs), func(a, b Ref) int {
		return cmp.Or(cmp.Compare(a.Slot, b.Slot), bytes.Compare(a.Key, b.Key))
	})
}

func (m *model) nextDeadline() (Ref, bool) {
	next, found := Ref{}, false
	for _, r := range m.sorted() {
		if r.Deadline != 0 && (!found || r.Deadline < next.Deadline) {
			next, found = r, true
		}
	}
	return next, found
}

func sameItem(a, b Item) bool {
	same := bytes.Equal(a.Value, b.Value)
	a.Value, b.Value = nil, nil
	return same && a.Version == b.Version && a.Deadline == b.Deadline && a.Protected == b.Protected && a.Sticky == b.Sticky && a.Used == b.Used && a.Kind == b.Kind && a.Stamp == b.Stamp
}

func sameRef(a, b Ref) bool {
	return a.Slot == b.Slot && bytes.Equal(a.Key, b.Key) && sameItem(a.Item, b.Item)
}

// check compares all that can be seen of the cache with the model.
func (m *model) check(t *rapid.T, c *Cache) {
	var all, protected int64
	for _, r := range m.refs {
		cost := Cost(len(r.Key), len(r.Value))
		all += cost
		if r.Protected {
			protected += cost
		}
	}
	if sticky, events := costOf(m.list(stickyList)), costOf(m.list(eventList)); c.StickyBytes() != sticky || c.EventBytes() != events {
		t.Fatalf("%d bytes are sticky, and %d of events; want %d and %d", c.StickyBytes(), c.EventBytes(), sticky, events)
	}
	if c.Len() != len(m.refs) || c.Bytes() != all || c.ProtectedBytes() != protected || c.Stamp() != m.stamp {
		t.Fatalf("length %d, bytes %d, protected %d, stamp %d; want %d, %d, %d, %d",
			c.Len(), c.Bytes(), c.ProtectedBytes(), c.Stamp(), len(m.refs), all, protected, m.stamp)
	}
	if got, want := snapshot(c), m.sorted(); !slices.EqualFunc(got, want, sameRef) {
		t.Fatalf("items %v, want %v", got, want)
	}
	for _, r := range m.refs {
		key := r.Key
		if got, ok := c.Get(r.Slot, key); !ok || !sameItem(got, r.Item) {
			t.Fatalf("Get(%d, %q) = %v, %v, want %v", r.Slot, r.Key, got, ok, r.Item)
		}
		if got, want := c.Old(r.Slot, key), m.old(r.Slot, key); got != want {
			t.Fatalf("Old(%d, %q) = %v, want %v; list %v", r.Slot, r.Key, got, want, m.list(m.listOf(r)))
		}
	}
	for which, next := range map[int]func() (Ref, bool){stickyList: c.OldestSticky, eventList: c.OldestEvent} {
		var oldest Ref
		list := m.list(which)
		if len(list) > 0 {
			oldest = list[0]
		}
		if got, ok := next(); ok != (len(list) > 0) || !sameRef(got, oldest) {
			t.Fatalf("the oldest of list %d is %v, %v, want %v", which, got, ok, oldest)
		}
	}
	for _, began := range []uint64{0, m.stamp / 2, m.stamp} {
		m.checkVictims(t, c, began)
		for _, policy := range []Policy{LRU, S3FIFO} {
			want := m.oldest(0, policy, began)
			if got, _ := c.Oldest(policy, began); !sameRef(got, want) {
				t.Fatalf("Oldest(%d, %d) is %v, want %v", policy, began, got, want)
			}
		}
	}
	next, found := m.nextDeadline()
	if got, ok := c.NextDeadline(); ok != found || !sameRef(got, next) {
		t.Fatalf("NextDeadline() = %v, %v, want %v, %v", got, ok, next, found)
	}
}

// snapshot returns all items by slot and key.
func snapshot(c *Cache) []Ref {
	var all []Ref
	for slot := range c.Slots() {
		all = append(all, items(c, slot)...)
	}
	return all
}

// items returns the items of a slot by ascending key.
func items(c *Cache, slot uint16) []Ref {
	var all []Ref
	c.Walk(slot, 0, math.MaxInt64, func(r Ref) { all = append(all, r) })
	slices.SortFunc(all, func(a, b Ref) int { return bytes.Compare(a.Key, b.Key) })
	return all
}

// whole is a stream of items in which no error comes.
func whole(refs []Ref) iter.Seq2[Ref, error] {
	return func(yield func(Ref, error) bool) {
		for _, r := range refs {
			if !yield(r, nil) {
				return
			}
		}
	}
}

var (
	anySlot = rapid.SampledFrom([]uint16{0, 1, 4095})
	anyKey  = rapid.SliceOfN(rapid.SampledFrom([]byte("ab\xff")), 0, 2)
	// anyValue is of a length that is likely to be one of a few, or to need the next size of cells.
	anyValue = rapid.Custom(func(t *rapid.T) []byte {
		length := rapid.SampledFrom([]int{0, 1, 1, 2, 8, 8, fineMax - 8, fineMax, coarseMax - 8, coarseMax, 2 * coarseMax}).Draw(t, "length")
		length += rapid.IntRange(0, 8).Draw(t, "bytes more")
		return bytes.Repeat([]byte{rapid.Byte().Draw(t, "byte")}, length)
	})
	anyItem = rapid.Custom(func(t *rapid.T) Item {
		return Item{
			Value:     anyValue.Draw(t, "value"),
			Version:   rapid.Uint64().Draw(t, "version"),
			Deadline:  rapid.Int64Range(-1, 3).Draw(t, "deadline"),
			Protected: rapid.SampledFrom([]bool{false, false, false, true}).Draw(t, "protected"),
			Sticky:    rapid.SampledFrom([]bool{false, false, true}).Draw(t, "sticky"),
			Used:      rapid.Bool().Draw(t, "used"),
			Kind:      rapid.SampledFrom([]uint8{0, 0, 1, EventKind, maxKind}).Draw(t, "kind"),
			Stamp:     rapid.Uint64().Draw(t, "ignored stamp"),
		}
	})
)

// TestCacheIsItsModel runs random calls on the cache and on the model, in the
// midst of which the cache is replaced by one restored from its items.
func TestCacheIsItsModel(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		c, m := New(), &model{hash: hashOf, hints: map[at]bool{}, by: undivided{}}
		put := func(t *rapid.T) {
			slot, key, it := anySlot.Draw(t, "slot"), anyKey.Draw(t, "key"), anyItem.Draw(t, "item")
			if got, want := c.Put(slot, key, it), m.put(slot, key, it); !sameItem(got, want) {
				t.Fatalf("Put(%d, %q) = %v, want %v", slot, key, got, want)
			}
		}
		var places []Place
		var lasting [4]struct{ value, want []byte } // values that must stay as they are
		for range rapid.IntRange(0, 40).Draw(t, "puts at first") {
			put(t)
		}
		t.Repeat(map[string]func(*rapid.T){
			"": func(t *rapid.T) {
				m.check(t, c)
				audit(t, c)
				for _, v := range lasting {
					if !bytes.Equal(v.value, v.want) {
						t.Fatal("a value that somebody holds has changed")
					}
				}
			},
			"put":        put,
			"reclassify": func(t *rapid.T) { m.reclassify(t, c) },
			"classify":   func(t *rapid.T) { m.classify(t, c) },
			"get": func(t *rapid.T) {
				slot, key := anySlot.Draw(t, "slot"), anyKey.Draw(t, "key")
				got, ok := c.Get(slot, key)
				if want, found := m.get(slot, key); ok != found || !sameItem(got, want) {
					t.Fatalf("Get(%d, %q) = %v, %v, want %v, %v", slot, key, got, ok, want, found)
				}
			},
			"change a part": func(t *rapid.T) {
				slot, key := anySlot.Draw(t, "slot"), anyKey.Draw(t, "key")
				it, _ := c.Get(slot, key)
				if len(it.Value) > Lasting {
					lasting[rapid.IntRange(0, len(lasting)-1).Draw(t, "holder")] = struct{ value, want []byte }{it.Value, bytes.Clone(it.Value)}
				}
				size := len(it.Value) + rapid.IntRange(0, 20).Draw(t, "bytes more")
				from := rapid.SampledFrom([]int{0, len(it.Value) / 2, len(it.Value), size}).Draw(t, "from")
				present := it.Value
				for range rapid.IntRange(1, 2).Draw(t, "drafts") { // only the last one is used
					it.Value = c.Draft(slot, key, present, from, size)
					if want := append(bytes.Clone(present), make([]byte, size-len(present))...); !bytes.Equal(it.Value, want) {
						t.Fatalf("Draft(%d, %q) of %d bytes is not the present value and zeros", slot, key, size)
					}
					copy(it.Value[from:], bytes.Repeat([]byte{rapid.Byte().Draw(t, "byte")}, size-from))
				}
				if got, want := c.Put(slot, key, it), m.put(slot, key, it); !sameItem(got, want) {
					t.Fatalf("Put(%d, %q) of a draft = %v, want %v", slot, key, got, want)
				}
			},
			"seek": func(t *rapid.T) {
				slot, key := anySlot.Draw(t, "slot"), anyKey.Draw(t, "key")
				got, ok := c.Seek(slot, key)
				if want, found := m.get(slot, key); ok != found || !sameItem(got, want) {
					t.Fatalf("Seek(%d, %q) = %v, %v, want %v, %v", slot, key, got, ok, want, found)
				}
			},
			"warm": func(t *rapid.T) {
				places = nil
				for range rapid.IntRange(0, 2*warmTogether).Draw(t, "places") {
					places = append(places, Place{anySlot.Draw(t, "slot"), anyKey.Draw(t, "key")})
				}
				c.Warm(places)
			},
			"change what was warmed": func(t *rapid.T) {
				for _, p := range places {
					got, ok := c.Seek(p.Slot, p.Key)
					if want, found := m.get(p.Slot, p.Key); ok != found || !sameItem(got, want) {
						t.Fatalf("Seek(%d, %q) = %v, %v, want %v, %v", p.Slot, p.Key, got, ok, want, found)
					}
					switch rapid.IntRange(0, 9).Draw(t, "change") {
					case 0:
						m.remove(p.Slot, p.Key)
						c.Remove(p.Slot, p.Key)
					case 1, 2, 3, 4:
						it := anyItem.Draw(t, "item")
						m.put(p.Slot, p.Key, it)
						c.Put(p.Slot, p.Key, it)
					}
				}
			},
			"amend": func(t *rapid.T) {
				slot, key, it := anySlot.Draw(t, "slot"), anyKey.Draw(t, "key"), anyItem.Draw(t, "item")
				got, ok := c.Amend(slot, key, it)
				want, found := m.get(slot, key)
				if found {
					it.Value, it.Sticky = want.Value, it.Sticky || want.Sticky
					want = m.put(slot, key, it)
				}
				if ok != found || !sameItem(got, want) {
					t.Fatalf("Amend(%d, %q) = %v, %v, want %v, %v", slot, key, got, ok, want, found)
				}
			},
			"remove": func(t *rapid.T) {
				slot, key := anySlot.Draw(t, "slot"), anyKey.Draw(t, "key")
				_, found := m.remove(slot, key)
				if ok := c.Remove(slot, key); ok != found {
					t.Fatalf("Remove(%d, %q) = %v, want %v", slot, key, ok, found)
				}
			},
			"evict": func(t *rapid.T) {
				if victim, ok := c.Oldest(LRU, c.Stamp()); ok {
					m.remove(victim.Slot, victim.Key)
					c.Remove(victim.Slot, victim.Key)
				}
			},
			"expire": func(t *rapid.T) {
				if next, ok := c.NextDeadline(); ok {
					m.remove(next.Slot, next.Key)
					c.Remove(next.Slot, next.Key)
				}
			},
			"touch": func(t *rapid.T) {
				slot, key := anySlot.Draw(t, "slot"), anyKey.Draw(t, "key")
				var wantBefore, wantAfter Item
				old, used := m.old(slot, key), rapid.Bool().Draw(t, "used")
				if old {
					wantBefore, _ = m.get(slot, key)
					next := wantBefore
					next.Used = used
					wantAfter = m.put(slot, key, next)
				}
				before, after, moved := c.Touch(slot, key, used)
				if moved != old || !sameItem(before, wantBefore) || !sameItem(after, wantAfter) {
					t.Fatalf("Touch(%d, %q) = %v, %v, %v, want %v, %v, %v",
						slot, key, before, after, moved, wantBefore, wantAfter, old)
				}
			},
			"hint": func(t *rapid.T) {
				slot, key := anySlot.Draw(t, "slot"), anyKey.Draw(t, "key")
				now := rapid.Uint32Range(1, 12).Draw(t, "now")
				if got, want := c.Hint(slot, key, now), m.hint(slot, key); got != want {
					t.Fatalf("Hint(%d, %q, %d) = %v, want %v", slot, key, now, got, want)
				}
			},
			"page": func(t *rapid.T) {
				slot, after, prefix := anySlot.Draw(t, "slot"), anyKey.Draw(t, "after"), anyKey.Draw(t, "prefix")
				limit := rapid.IntRange(-1, 6).Draw(t, "limit")
				others := rapid.Bool().Draw(t, "other kinds")
				got, next, _ := c.Page(slot, others, after, prefix, limit, math.MaxInt)
				want := slices.DeleteFunc(m.page(slot, after, prefix), func(r Ref) bool { return (r.Kind > OwnKinds) != others })
				full := len(want) >= max(limit, 1)
				want = want[:min(max(limit, 1), len(want))]
				if !slices.EqualFunc(got, want, sameRef) || full != (next != nil) || full && !bytes.Equal(next, want[len(want)-1].Key) {
					t.Fatalf("Page(%d, %v, %q, %q, %d) = %v, %q, want %v", slot, others, after, prefix, limit, got, next, want)
				}
			},
			"restore": func(t *rapid.T) {
				items := rapid.Permutation(snapshot(c)).Draw(t, "items")
				restored, err := RestoreIn(nil, c.Stamp(), m.by, c.Unclassified(), whole(items))
				if err != nil {
					t.Fatalf("Restore: %v", err)
				}
				c = restored
				clear(m.hints)
			},
		})
	})
}
