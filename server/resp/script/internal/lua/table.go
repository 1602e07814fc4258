package lua

// A table has an array for the keys 1 to n, and a chained scatter table for all other keys. Both have the sizes and the placement that
// they have in Lua 5.1, because scripts can see them: in the order of pairs and of JSON objects, and in the length of a list with holes.

import "math"

// ReadOnlyTable is the error for a change of a sealed table.
const ReadOnlyTable = "Attempt to modify a readonly table"

// Table is a table of Lua. Its methods use no metamethods. They count steps and memory, so they may end the run.
type Table struct {
	state  *State
	array  []Value
	nodes  []node // none, or a power of two
	meta   *Table
	unused int32 // all nodes from this index on have a key
	serial uint32
	mark   mark
}

// node keeps its key after the value became nil, so that a traversal can continue from it.
type node struct {
	key, value Value
	next       int32 // 1 + the index of the next node in the chain; 0 at its end
}

// NewTable returns a table with room for the items 1 to items, and for further keys.
func (s *State) NewTable(items, keys int) *Table {
	keys = PowerOfTwo(keys)
	s.Allocate(tableSize + items*valueSize + keys*nodeSize)
	t := s.recycler.tables.take()
	t.state = s
	t.serial = s.nextSerial()
	t.unused = int32(keys)
	t.array = s.recycler.arrays.take(items)
	t.nodes = s.recycler.nodes.take(keys)
	return t
}

// Value returns t as a value.
func (t *Table) Value() Value { return Value{ref: t} }

// SetMetatable sets the metatable. nil removes it.
func (t *Table) SetMetatable(meta *Table) {
	t.checkWritable()
	t.meta = meta
}

func (t *Table) checkWritable() {
	if t.mark == permanent {
		t.state.fail(ReadOnlyTable)
	}
}

// Get returns the value of a key, or nil.
func (t *Table) Get(key Value) Value {
	if slot := t.find(key); slot != nil {
		return *slot
	}
	return Value{}
}

// Item returns the value of a whole number.
func (t *Table) Item(i int) Value {
	if uint(i-1) < uint(len(t.array)) {
		return t.array[i-1]
	}
	return t.Get(Int(i))
}

// Field returns the value of a short string.
func (t *Table) Field(name string) Value {
	if len(t.nodes) == 0 {
		return Value{}
	}
	if i := t.findString(name, hashString(name)); i >= 0 {
		return t.nodes[i].value
	}
	return Value{}
}

// Set sets the value of a key.
func (t *Table) Set(key, value Value) {
	t.checkWritable()
	*t.slot(key) = value
}

// SetItem sets the value of a whole number.
func (t *Table) SetItem(i int, value Value) { t.Set(Int(i), value) }

// MoveItems moves the items from first to last by one position: up if by is 1, and down if it is -1.
func (t *Table) MoveItems(first, last, by int) {
	t.checkWritable()
	for first <= last {
		if min(first, first+by) >= 1 && max(last, last+by) <= len(t.array) {
			t.state.Work((last - first) / movedPerStep)
			copy(t.array[first-1+by:], t.array[first-1:last])
			return
		}
		t.state.Work(1)
		if by > 0 {
			t.SetItem(last+1, t.Item(last))
			last--
		} else {
			t.SetItem(first-1, t.Item(first))
			first++
		}
	}
}

// arrayIndex returns the index of a key in the array, if it has one. Values other than numbers have the number 0.
func (t *Table) arrayIndex(key Value) (int, bool) {
	i := int(key.number)
	return i - 1, uint(i-1) < uint(len(t.array)) && float64(i) == key.number
}

// find returns the place of a key's value, or nil. The place is valid until the next key is added.
func (t *Table) find(key Value) *Value {
	if i, ok := t.arrayIndex(key); ok {
		return &t.array[i]
	}
	if i := t.findNode(key); i >= 0 {
		return &t.nodes[i].value
	}
	return nil
}

// slot is find, but adds a missing key.
func (t *Table) slot(key Value) *Value {
	if slot := t.find(key); slot != nil {
		return slot
	}
	switch {
	case key.IsNil():
		t.state.fail("table index is nil")
	case math.IsNaN(key.number):
		t.state.fail("table index is NaN")
	}
	return t.add(key)
}

// findNode returns the index of a key's node, or -1.
func (t *Table) findNode(key Value) int {
	if len(t.nodes) == 0 || key.IsNil() {
		return -1
	}
	if name, ok := key.ref.(*text); ok {
		return t.findString(name.bytes, t.state.hashOf(name))
	}
	i := t.home(key)
	for probes := 0; i >= 0 && t.nodes[i].key != key; probes++ {
		i = t.follow(i, probes)
	}
	return i
}

func (t *Table) findString(name string, hash uint32) int {
	i := int(hash) & (len(t.nodes) - 1)
	for probes := 0; i >= 0; probes++ {
		other, ok := t.nodes[i].key.ref.(*text)
		if ok && other.hash == hash && t.state.sameBytes(other.bytes, name) {
			break
		}
		i = t.follow(i, probes)
	}
	return i
}

// follow returns the node after i in its chain, or -1. A script can choose keys that collide, so long chains count steps.
func (t *Table) follow(i, probes int) int {
	const usualChain = 8
	if probes > usualChain {
		t.state.Work(1)
	}
	return int(t.nodes[i].next) - 1
}

// home returns the node at which the chain of a key begins.
func (t *Table) home(key Value) int {
	mask := uint32(len(t.nodes) - 1)
	switch ref := key.ref.(type) {
	case *text:
		return int(t.state.hashOf(ref) & mask)
	case numberTag:
		return int(hashNumber(key.number) % (mask | 1))
	case *Table:
		return int(ref.serial % (mask | 1))
	case *function:
		return int(ref.serial % (mask | 1))
	case bool:
		if ref {
			return int(1 & mask)
		}
	}
	return 0
}

func (s *State) hashOf(t *text) uint32 {
	if t.hash == 0 && t.mark != permanent {
		s.Scan(len(t.bytes))
		t.hash = hashString(t.bytes)
	}
	return t.hash
}

// Len returns a border: a position whose item is not nil, while the next one is.
func (t *Table) Len() int {
	present := 0
	absent := len(t.array)
	if absent == 0 || !t.array[absent-1].IsNil() {
		present = absent
		absent++
		for !t.Item(absent).IsNil() {
			present = absent
			absent *= 2
			if absent > math.MaxInt32-2 {
				return t.firstBorder()
			}
		}
	}
	for absent-present > 1 {
		middle := (present + absent) / 2
		if t.Item(middle).IsNil() {
			absent = middle
		} else {
			present = middle
		}
	}
	return present
}

func (t *Table) firstBorder() int {
	n := 0
	for !t.Item(n + 1).IsNil() {
		t.state.Work(1)
		n++
	}
	return n
}

// Next returns the pair after a key, or the first pair after nil. At the end, it returns nil.
func (t *Table) Next(after Value) (key, value Value) {
	position := 0
	if i, ok := t.arrayIndex(after); ok {
		position = i + 1
	} else if !after.IsNil() {
		i = t.findNode(after)
		if i < 0 {
			t.state.fail("invalid key to 'next'")
		}
		position = len(t.array) + i + 1
	}
	key, value, _ = t.pairFrom(position)
	return key, value
}

// All yields the pairs in the order of Next, and counts a step for each. The caller must add no keys.
func (t *Table) All(yield func(key, value Value) bool) {
	key, value, position := t.pairFrom(0)
	for !key.IsNil() && yield(key, value) {
		t.state.Work(1)
		key, value, position = t.pairFrom(position + 1)
	}
}

// pairFrom returns the first pair at or after a position. The positions of the nodes follow those of the array.
func (t *Table) pairFrom(start int) (key, value Value, position int) {
	for position = start; position < len(t.array)+len(t.nodes); position++ {
		if position < len(t.array) {
			key, value = Int(position+1), t.array[position]
		} else {
			n := &t.nodes[position-len(t.array)]
			key, value = n.key, n.value
		}
		if !value.IsNil() {
			break
		}
	}
	t.state.Work((position - start) / movedPerStep)
	if value.IsNil() {
		key = Value{}
	}
	return key, value, position
}
