package library

import (
	"strings"

	"github.com/ringraft/ringraft/server/resp/script/internal/lua"
)

func openBase(state *lua.State, globals *lua.Table, collector *collector) {
	nextPair := state.NewBuiltin(next)
	nextItem := state.NewBuiltin(ipairsStep)
	pairs := func(c lua.Call) int { return c.Push(nextPair, c.Table(1).Value(), lua.Nil()) }
	ipairs := func(c lua.Call) int { return c.Push(nextItem, c.Table(1).Value(), lua.Int(0)) }
	globals.Set(lua.Constant("pairs"), state.NewBuiltin(pairs, nextPair))
	globals.Set(lua.Constant("ipairs"), state.NewBuiltin(ipairs, nextItem))
	globals.Set(lua.Constant("_G"), globals.Value())
	globals.Set(lua.Constant("_VERSION"), lua.Constant("Lua 5.1"))
	addFunctions(state, globals, map[string]lua.Builtin{
		"assert":         assert,
		"collectgarbage": collector.control,
		"error":          raiseError,
		"gcinfo":         func(c lua.Call) int { return c.Push(lua.Int(c.MemoryUsed() / 1024)) },
		"getmetatable":   getMetatable,
		"next":           next,
		"pcall":          pcall,
		"rawequal":       func(c lua.Call) int { return c.Push(lua.Bool(c.RawEqual(c.Any(1), c.Any(2)))) },
		"rawget":         func(c lua.Call) int { return c.Push(c.Table(1).Get(c.Any(2))) },
		"rawset":         rawSet,
		"select":         selectFrom,
		"setmetatable":   setMetatable,
		"tonumber":       toNumber,
		"tostring":       toString,
		"type":           typeFunction(),
		"unpack":         unpack,
		"xpcall":         xpcall,
	})
}

func typeFunction() lua.Builtin {
	var names [lua.NullKind + 1]lua.Value
	for kind := range names {
		names[kind] = lua.Constant(lua.Kind(kind).String())
	}
	return func(c lua.Call) int { return c.Push(names[c.Any(1).Kind()]) }
}

// collector has the settings of Lua's garbage collector. Scripts can read them back, but they have no effect.
type collector struct{ pause, stepMultiplier int }

// control is collectgarbage.
func (g *collector) control(c lua.Call) int {
	option := c.TextOr(1, "collect")
	amount := c.IntOr(2, 0)
	previous := 0
	switch option {
	case "stop", "restart":
	case "collect":
		c.Collect()
	case "step": // a census for each step would make a loop with steps quadratic
		return c.Push(lua.Bool(true))
	case "count":
		return c.PushNumber(float64(c.MemoryUsed()) / 1024)
	case "setpause":
		previous = g.pause
		g.pause = amount
	case "setstepmul":
		previous = g.stepMultiplier
		g.stepMultiplier = amount
	default:
		c.BadArg(1, "invalid option '%.200s'", option)
	}
	return c.Push(lua.Int(previous))
}

// assert returns its arguments if the first one is true.
func assert(c lua.Call) int {
	if !c.Any(1).IsTrue() {
		c.RaiseAt(1, cString(c.TextOr(2, "assertion failed!")))
	}
	return c.Count()
}

// raiseError is the function error. It adds the position of a caller to a text.
func raiseError(c lua.Call) int {
	level := c.IntOr(2, 1)
	if c.Arg(1).HasText() && level > 0 {
		c.RaiseAt(level, c.Text(1))
	}
	c.Raise(c.Arg(1))
	return 0
}

func next(c lua.Call) int {
	key, value := c.Table(1).Next(c.Arg(2))
	if key.IsNil() {
		return c.Push(key)
	}
	return c.Push(key, value)
}

func ipairsStep(c lua.Call) int {
	i := c.Int(2) + 1
	item := c.Table(1).Item(i)
	if item.IsNil() {
		return 0
	}
	return c.Push(lua.Int(i), item)
}

// protectedCall pushes true and the results of a function, unless it raises an error.
func protectedCall(c lua.Call, f lua.Value, args []lua.Value) (pushed int, raised *lua.Error) {
	raised = c.Try(func() {
		c.Push(lua.Bool(true))
		pushed = 1 + c.InvokeAll(f, args...)
	})
	return pushed, raised
}

// pcall returns the error of a command as a string, as Redis does.
func pcall(c lua.Call) int {
	f := c.Any(1)
	pushed, raised := protectedCall(c, f, c.Args()[1:])
	if raised == nil {
		return pushed
	}
	if t := raised.Value.Table(); t != nil && t.Field("err").HasText() {
		return c.Push(lua.Bool(false), t.Field("err"))
	}
	return c.Push(lua.Bool(false), raised.Value)
}

// xpcall calls the handler after the function has ended. The handler also gets its own errors.
func xpcall(c lua.Call) int {
	handler := c.Any(2)
	pushed, raised := protectedCall(c, c.Arg(1), nil)
	for attempt := 0; raised != nil; attempt++ {
		if attempt == lua.MaxNested || handler.Kind() != lua.FunctionKind {
			return c.Push(lua.Bool(false), c.NewString("error in error handling"))
		}
		raised = c.Try(func() {
			cause := raised.Value
			raised.Value = lua.Nil() // no census would find it here
			pushed = c.Push(lua.Bool(false), c.Invoke(handler, cause))
		})
	}
	return pushed
}

func rawSet(c lua.Call) int {
	c.Table(1).Set(c.Any(2), c.Any(3))
	return c.Push(c.Arg(1))
}

// selectFrom returns its last arguments, which are on top of the stack already.
func selectFrom(c lua.Call) int {
	if c.Arg(1).IsString() && strings.HasPrefix(c.Text(1), "#") {
		return c.Push(lua.Int(c.Count() - 1))
	}
	i := c.Int(1)
	if i < 0 {
		i += c.Count()
	}
	if i < 1 {
		c.BadArg(1, "index out of range")
	}
	return max(c.Count()-i, 0)
}

func getMetatable(c lua.Call) int {
	meta := c.Metatable(c.Any(1))
	if meta == nil {
		return c.Push(lua.Nil())
	}
	if shown := meta.Field("__metatable"); !shown.IsNil() {
		return c.Push(shown)
	}
	return c.Push(meta.Value())
}

func setMetatable(c lua.Call) int {
	t := c.Table(1)
	meta := c.Arg(2).Table()
	if c.Count() < 2 || meta == nil && c.Has(2) {
		c.BadArg(2, "nil or table expected")
	}
	if !c.Metafield(t.Value(), "__metatable").IsNil() {
		c.Fail("cannot change a protected metatable")
	}
	t.SetMetatable(meta)
	return c.Push(t.Value())
}

func toNumber(c lua.Call) int {
	var n float64
	var ok bool
	if base := c.IntOr(2, 10); base == 10 {
		n, ok = c.ToNumber(c.Any(1))
	} else {
		text := c.Text(1)
		if base < 2 || base > 36 {
			c.BadArg(2, "base out of range")
		}
		c.Work(len(text))
		n, ok = lua.ParseInBase(text, base)
	}
	if !ok {
		return c.Push(lua.Nil())
	}
	return c.PushNumber(n)
}

func toString(c lua.Call) int {
	v := c.Any(1)
	if v.IsString() {
		return c.Push(v)
	}
	if handler := c.Metafield(v, "__tostring"); !handler.IsNil() {
		return c.Push(c.Invoke(handler, v))
	}
	return c.Push(c.NewString(v.String()))
}

func unpack(c lua.Call) int {
	t := c.Table(1)
	first := c.IntOr(2, 1)
	count := max(c.IntOr(3, t.Len())-first+1, 0)
	if count+c.Count() > MaxValues {
		c.Fail("too many results to unpack")
	}
	c.Work(count)
	for i := range count {
		c.Push(t.Item(first + i))
	}
	return count
}
