package lua

import (
	"math/bits"
	"slices"
)

// maxArrayBits bounds the keys that the array of a table can have.
const maxArrayBits = 26

// PowerOfTwo rounds up to a power of two, but keeps 0. A list that has grown item by item has an array of that size.
func PowerOfTwo(n int) int {
	if n == 0 {
		return 0
	}
	return 1 << bits.Len(uint(n-1))
}

// add adds a key that is missing, and returns the place of its value. A key has the first right to its home: a key of another chain that
// lives there moves away.
func (t *Table) add(key Value) *Value {
	if len(t.nodes) == 0 {
		return t.growFor(key)
	}
	at := t.home(key)
	home := &t.nodes[at]
	if home.value.IsNil() {
		home.key = key
		return &home.value
	}
	spare := t.unusedNode()
	if spare < 0 {
		return t.growFor(key)
	}
	previous := t.home(home.key)
	if previous == at {
		t.nodes[spare] = node{key: key, next: home.next}
		home.next = int32(spare + 1)
		return &t.nodes[spare].value
	}
	for probes := 0; int(t.nodes[previous].next) != at+1; probes++ {
		previous = t.follow(previous, probes)
	}
	t.nodes[previous].next = int32(spare + 1)
	t.nodes[spare] = *home
	*home = node{key: key}
	return &home.value
}

// unusedNode returns the last node that has no key, or -1.
func (t *Table) unusedNode() int {
	for t.unused > 0 {
		t.unused--
		if t.nodes[t.unused].key.IsNil() {
			return int(t.unused)
		}
	}
	return -1
}

// keyHistogram counts the keys of a table.
type keyHistogram struct {
	total   int
	indexes [maxArrayBits + 1]int // at n: the whole numbers above 2^(n-1), up to 2^n
}

func (h *keyHistogram) count(key Value) {
	h.total++
	i := int(key.number)
	if i >= 1 && i <= 1<<maxArrayBits && float64(i) == key.number {
		h.indexes[bits.Len(uint(i-1))]++
	}
}

// sizes returns the largest array that is more than half full, and the number of keys outside it.
func (h *keyHistogram) sizes() (items, keys int) {
	keys = h.total
	inside := 0
	for n := 0; n <= maxArrayBits && 1<<n/2 < h.total; n++ {
		inside += h.indexes[n]
		if inside > 1<<n/2 {
			items = 1 << n
			keys = h.total - inside
		}
	}
	return items, keys
}

// growFor resizes the table for its keys and a new one, and adds that.
func (t *Table) growFor(key Value) *Value {
	t.state.Work((len(t.array) + len(t.nodes)) / visitedPerStep)
	var histogram keyHistogram
	histogram.count(key)
	for i, value := range t.array {
		if !value.IsNil() {
			histogram.count(Int(i + 1))
		}
	}
	for i := range t.nodes {
		if !t.nodes[i].value.IsNil() {
			histogram.count(t.nodes[i].key)
		}
	}
	t.resize(histogram.sizes())
	return t.slot(key)
}

func (t *Table) resize(items, keys int) {
	keys = PowerOfTwo(keys)
	oldArray := t.array
	oldNodes := t.nodes
	growth := (items-len(oldArray))*valueSize + (keys-len(oldNodes))*nodeSize
	t.state.Allocate(max(growth, 0))
	if items != len(oldArray) {
		t.array = t.state.recycler.arrays.take(items)
		copy(t.array, oldArray)
	}
	t.nodes = t.state.recycler.nodes.take(keys)
	t.unused = int32(keys)
	for i := items; i < len(oldArray); i++ {
		t.reinsert(Int(i+1), oldArray[i])
	}
	for _, old := range slices.Backward(oldNodes) {
		t.reinsert(old.key, old.value)
	}
}

func (t *Table) reinsert(key, value Value) {
	if value.IsNil() {
		return
	}
	t.state.Work(1)
	if i, ok := t.arrayIndex(key); ok {
		t.array[i] = value
	} else {
		*t.add(key) = value
	}
}
