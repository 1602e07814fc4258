package script

import (
	"math"

	lua "github.com/yuin/gopher-lua"
)

// Upper bounds of the memory that the machine takes, in bytes. They include the copies that it
// makes while a table grows.
const (
	stringCost   = 48   // beside the bytes
	tableCost    = 1024 // one that has been prepared for its first items
	growthCost   = 2560 // more, for the first key or item of one that was not
	itemCost     = 96   // an item at the end of a list
	slotCost     = 16   // an item of a list that does not grow
	gapCost      = 48   // an item that is skipped
	keyCost      = 448  // another key
	functionCost = 256
	upvalueCost  = 96        // a variable that a function takes along
	maxUpvalues  = 255       // of them
	threadCost   = 320 << 10 // with the values that it may keep; given back
)

// demand asks for memory, and ends the run if there is not enough.
func (c call) demand(bytes int) {
	if !c.budget.take(bytes) {
		c.raise(c.budget.over.Error(), 1)
	}
}

// work counts steps, and ends the run if there are too many.
func (c call) work(steps int) {
	if !c.budget.spend(steps) {
		c.raise(c.budget.over.Error(), 1)
	}
}

// text asks for the memory of a new string.
func (c call) text(text string) lua.LString {
	c.demand(len(text) + stringCost)
	return lua.LString(text)
}

// newTable makes a table with room for some items and keys.
func (c call) newTable(items, keys int) *lua.LTable {
	c.demand(tableCost + items*itemCost + keys*keyCost)
	return c.L.CreateTable(max(items, 1), max(keys, 1))
}

// newList makes a table for exactly n items. It asks for the memory of its first growth, too.
func (c call) newList(n int) *lua.LTable {
	c.demand(tableCost + n*2*slotCost)
	return c.L.CreateTable(max(n, 1), 1)
}

// isIndex reports whether the machine keeps a key in the list part of a table.
func isIndex(key lua.LValue) (int, bool) {
	n, ok := key.(lua.LNumber)
	if !ok || n < 1 || n >= lua.LNumber(lua.MaxArrayIndex) || float64(n) != math.Trunc(float64(n)) {
		return 0, false
	}
	return int(n), true
}

// put stores a value in a table without its metatable, and asks for the memory. The list part of a
// table reaches to its greatest index, so indexes that are skipped cost memory, too.
func (c call) put(t *lua.LTable, key, value lua.LValue) {
	n, isNumber := key.(lua.LNumber)
	switch {
	case c.fixed[t]:
		c.fail(errReadOnlyTable)
	case key == lua.LNil:
		c.fail("table index is nil")
	case isNumber && n != n:
		c.fail("table index is NaN")
	}
	if t.RawGet(key) == lua.LNil {
		if value == lua.LNil {
			return // to store it would make the list reach there
		}
		if i, ok := isIndex(key); ok {
			c.demand(itemCost + max(i-t.Len()-1, 0)*gapCost)
		} else {
			c.demand(keyCost)
		}
	}
	t.RawSet(key, value)
}

const errReadOnlyTable = "Attempt to modify a readonly table"
