package script

import (
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// maxChain is the maximum length of a chain of __newindex.
const maxChain = 100

// join is the operator .. with all its operands.
func join(c call) int {
	c.work(c.L.GetTop())
	size, texts := 0, make([]string, 0, 8)
	for i := range c.L.GetTop() {
		v := c.L.Get(i + 1)
		if !lua.LVCanConvToString(v) {
			return c.push(c.joinPairs(c.args(1)))
		}
		texts = append(texts, c.display(v))
		size += len(texts[i])
	}
	c.demand(size)
	return c.push(lua.LString(strings.Join(texts, "")))
}

// joinPairs joins from the right, and uses __concat of operands that have it.
func (c call) joinPairs(args []lua.LValue) lua.LValue {
	right := args[len(args)-1]
	for i := len(args) - 2; i >= 0; i-- {
		left := args[i]
		if lua.LVCanConvToString(left) && lua.LVCanConvToString(right) {
			a, b := c.display(left), c.display(right)
			c.demand(len(a) + len(b) + stringCost)
			right = lua.LString(a + b)
			continue
		}
		f := c.L.GetMetaField(left, "__concat")
		if f == lua.LNil {
			f = c.L.GetMetaField(right, "__concat")
		}
		if f == lua.LNil {
			bad := left
			if lua.LVCanConvToString(left) {
				bad = right
			}
			c.fail("attempt to concatenate a %s value", bad.Type())
		}
		right = c.invoke(f, left, right)
	}
	return right
}

// store is t[k] = v.
func store(c call) int {
	key, value := c.L.Get(2), c.L.Get(3)
	target := c.L.Get(1)
	for range maxChain {
		t, isTable := target.(*lua.LTable)
		next := c.L.GetMetaField(target, "__newindex")
		switch {
		case isTable && c.fixed[t]:
			c.fail(errReadOnlyTable)
		case isTable && (next == lua.LNil || t.RawGet(key) != lua.LNil):
			c.put(t, key, value)
			return 0
		case next == lua.LNil:
			c.fail("attempt to index a %s value", target.Type())
		case next.Type() == lua.LTFunction:
			c.invoke(next, target, key, value)
			return 0
		}
		target = next
	}
	c.fail("loop in settable")
	return 0
}

func makeTable(c call) int { return c.push(c.newTable(0, 0)) }

func reserve(c call) int {
	c.demand(c.int(1))
	return c.push(lua.LTrue)
}

// index asks for the memory of a list up to an index in a constructor.
func index(c call) int {
	if i, ok := isIndex(c.L.Get(1)); ok {
		c.demand(i * gapCost)
	}
	return c.push(c.L.Get(1))
}

// spreadOut asks for the memory of the values at the end of a constructor.
func spreadOut(c call) int {
	c.demand(c.L.GetTop() * itemCost)
	return c.L.GetTop()
}

// bound returns the bound of a loop as a number.
func bound(c call) int {
	n, ok := c.toNumber(c.L.Get(1))
	if !ok {
		c.fail("'for' %s must be a number", c.str(2))
	}
	return c.pushNumber(n)
}
