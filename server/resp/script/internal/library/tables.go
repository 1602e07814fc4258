package library

import (
	"github.com/ringraft/ringraft/server/resp/script/internal/lua"
)

func tableLibrary() map[string]lua.Builtin {
	return map[string]lua.Builtin{
		"concat":   tableConcat,
		"foreach":  tableForEach,
		"foreachi": tableForEachItem,
		"getn":     func(c lua.Call) int { return c.Push(lua.Int(c.Table(1).Len())) },
		"insert":   tableInsert,
		"maxn":     tableMaxN,
		"remove":   tableRemove,
		"setn":     tableSetN,
		"sort":     tableSort,
	}
}

func tableConcat(c lua.Call) int {
	separator := c.TextOr(2, "")
	t := c.Table(1)
	first := c.IntOr(3, 1)
	last := c.IntOr(4, t.Len())
	b := c.NewBuilder()
	for i := first; i <= last; i++ {
		c.Work(1)
		item := t.Item(i)
		if !item.HasText() {
			c.Fail("invalid value (%s) at index %d in table for 'concat'", item.Kind(), i)
		}
		b.Add(item.String())
		if i < last {
			b.Add(separator)
		}
	}
	return c.Push(b.Finish())
}

// tableForEach calls a function for each pair, until it returns a value.
func tableForEach(c lua.Call) int {
	t := c.Table(1)
	f := c.Function(2)
	for key, value := t.Next(lua.Nil()); !key.IsNil(); key, value = t.Next(key) {
		c.Push(key) // its memory counts, even if f removes it
		result := c.Invoke(f, key, value)
		if !result.IsNil() {
			return c.Push(result)
		}
		c.Pop(1)
	}
	return 0
}

func tableForEachItem(c lua.Call) int {
	t := c.Table(1)
	f := c.Function(2)
	for i := range t.Len() {
		result := c.Invoke(f, lua.Int(i+1), t.Item(i+1))
		if !result.IsNil() {
			return c.Push(result)
		}
	}
	return 0
}

func tableInsert(c lua.Call) int {
	t := c.Table(1)
	switch c.Count() {
	case 2:
		t.SetItem(t.Len()+1, c.Arg(2))
	case 3:
		at := c.Int(2)
		t.MoveItems(at, t.Len(), 1)
		t.SetItem(at, c.Arg(3))
	default:
		c.Fail("wrong number of arguments to 'insert'")
	}
	return 0
}

func tableRemove(c lua.Call) int {
	t := c.Table(1)
	last := t.Len()
	at := c.IntOr(2, last)
	if at < 1 || at > last {
		return 0
	}
	removed := t.Item(at)
	t.MoveItems(at+1, last, -1)
	t.SetItem(last, lua.Nil())
	return c.Push(removed)
}

func tableMaxN(c lua.Call) int {
	most := 0.0
	for key := range c.Table(1).All {
		most = max(most, key.Float())
	}
	return c.PushNumber(most)
}

func tableSetN(c lua.Call) int {
	c.Table(1)
	c.Fail("'setn' is obsolete")
	return 0
}
