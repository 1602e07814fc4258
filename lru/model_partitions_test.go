package lru

import (
	"bytes"
	"cmp"
	"slices"

	"pgregory.net/rapid"
)

// byLength divides keys by their lengths.
type byLength []struct {
	policy                         Policy
	protected, expiring, permanent bool // what is evictable
	separated                      bool
}

func (b byLength) Partitions() int     { return len(b) }
func (b byLength) Policy(i int) Policy { return b[i].policy }

func (b byLength) SeparatesVolatile(i int) bool { return b[i].separated }

func (b byLength) Revision() (policies uint64) {
	for i := range b {
		policies = policies<<2 | uint64(b[i].policy)
	}
	return policies
}

func (b byLength) Classify(key []byte, _ uint8, protected, expires bool) (int, bool) {
	i := len(key) % len(b)
	return i, (!protected || b[i].protected) && (expires && b[i].expiring || !expires && b[i].permanent)
}

func classifiable(r Ref) bool { return r.Kind != EventKind && (!r.Protected || r.Kind <= OwnKinds) }

func costOf(refs []Ref) (sum int64) {
	for _, r := range refs {
		sum += Cost(len(r.Key), len(r.Value))
	}
	return sum
}

func (m *model) reclassify(t *rapid.T, c *Cache) {
	by, mostly := make(byLength, rapid.IntRange(1, 3).Draw(t, "partitions")), rapid.SampledFrom([]bool{true, true, false})
	for i := range by {
		by[i].policy = rapid.SampledFrom([]Policy{LRU, S3FIFO, TTL}).Draw(t, "policy")
		by[i].separated = mostly.Draw(t, "separated")
		by[i].protected, by[i].expiring, by[i].permanent = mostly.Draw(t, "protected"), mostly.Draw(t, "expiring"), mostly.Draw(t, "permanent")
	}
	c.Reclassify(by)
	m.by, m.unclassified = by, map[at]bool{}
	for _, r := range m.refs {
		if classifiable(r) {
			m.unclassified[at{r.Slot, string(r.Key)}] = true
		}
	}
	m.classify(t, c)
}

func (m *model) classify(t *rapid.T, c *Cache) {
	for range rapid.IntRange(0, 40).Draw(t, "items") {
		i := slices.IndexFunc(m.refs, func(r Ref) bool { return m.unclassified[at{r.Slot, string(r.Key)}] })
		got, ok := c.ClassifyNext()
		if ok != (i >= 0) || ok && !sameRef(got, m.refs[i]) {
			t.Fatalf("ClassifyNext() = %v, %v, want item %d of %v", got, ok, i, m.refs)
		}
		delete(m.unclassified, at{got.Slot, string(got.Key)})
	}
}

func (m *model) victim(partition int, began uint64) Ref {
	policy, first := m.by.Policy(partition), partition*listsEach
	others, sticky := slices.Concat(m.list(first+plainList), m.list(first+usedList)), m.list(first+stickyList)
	expiring := slices.DeleteFunc(slices.Concat(others, sticky), func(r Ref) bool { return r.Deadline == 0 })
	slices.SortFunc(expiring, func(a, b Ref) int {
		return cmp.Or(cmp.Compare(a.Deadline, b.Deadline), cmp.Compare(a.Slot, b.Slot), bytes.Compare(a.Key, b.Key))
	})
	other := m.oldest(partition, policy, began)
	switch {
	case policy == TTL && len(expiring) > 1 && expiring[0].Stamp > began:
		return expiring[1]
	case policy == TTL && len(expiring) > 0:
		return expiring[0]
	case len(sticky) > 0 && (len(others) == 0 || other.Stamp > began || sticky[0].Stamp <= began && costOf(sticky) > costOf(others)):
		return sticky[0]
	}
	return other
}

// separated reports whether the partition of an evictable item separates volatile ones.
func (m *model) separated(r Ref) bool {
	by, divided := m.by.(byLength)
	return divided && r.Kind != EventKind && by[len(r.Key)%len(by)].separated
}

// checkVolatileVictims wants the usual victims of a cache without the items that are spared.
func (m *model) checkVolatileVictims(t *rapid.T, c *Cache, began uint64) {
	volatile := *m
	volatile.refs = slices.DeleteFunc(slices.Clone(m.refs), func(r Ref) bool { return r.Deadline == 0 && m.separated(r) })
	coldest := 0
	least := m.stamp + 1
	for i := range m.by.Partitions() {
		want := volatile.victim(i, began)
		if got, _ := c.VolatileVictimOf(i, began); !sameRef(got, want) {
			t.Fatalf("VolatileVictimOf(%d, %d) = %v, want %v", i, began, got, want)
		}
		if want.Stamp != 0 && want.Stamp < least {
			coldest = i
			least = want.Stamp
		}
	}
	if got := c.ColdestVolatile(began); got != coldest {
		t.Fatalf("ColdestVolatile(%d) = %d, want %d", began, got, coldest)
	}
}

func (m *model) checkVictims(t *rapid.T, c *Cache, began uint64) {
	m.checkVolatileVictims(t, c, began)
	coldest, least := 0, m.stamp+1
	for i := range m.by.Partitions() {
		want := m.victim(i, began)
		if got, _ := c.VictimOf(i, m.by.Policy(i), began); !sameRef(got, want) {
			t.Fatalf("VictimOf(%d, %d, %d) = %v, want %v", i, m.by.Policy(i), began, got, want)
		}
		if want.Stamp != 0 && want.Stamp < least {
			coldest, least = i, want.Stamp
		}
	}
	if got := c.Coldest(began); got != coldest {
		t.Fatalf("Coldest(%d) = %d, want %d", began, got, coldest)
	}
	if got := c.Unclassified(); (got == Stamps{}) != (len(m.unclassified) == 0) {
		t.Fatalf("the stamps %v are unclassified, want %d items", got, len(m.unclassified))
	}
}
