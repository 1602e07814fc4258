package script

import (
	"fmt"
	"math"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// builtin is a function of the library. It returns how many results it has pushed.
type builtin func(c call) int

// call is a call of a builtin. If an argument has another type than a method returns, the method
// raises an error with the text of Lua.
type call struct {
	*sandbox
	L    *lua.LState
	name string
}

// fail raises an error, with its place in the script.
func (c call) fail(format string, args ...any) { c.raise(fmt.Sprintf(format, args...), 1) }

// raise raises an error with the place of a caller. 1 is the nearest caller, and 0 is none.
func (c call) raise(text string, caller int) {
	if place := c.L.Where(caller); caller > 0 && strings.HasPrefix(place, c.script.chunk) {
		text = place + " " + text
	}
	c.L.Error(lua.LString(text), 0)
}

// failAs raises an error as commands do.
func (c call) failAs(text string) { c.L.Error(c.failure(text), 1) }

func (c call) badArg(n int, format string, args ...any) {
	c.fail("bad argument #%d to '%s' (%s)", n, c.name, fmt.Sprintf(format, args...))
}

// expected raises an error, because the n-th argument does not have the type want.
func (c call) expected(n int, want string) {
	got := "no value"
	if n <= c.L.GetTop() {
		got = c.L.Get(n).Type().String()
	}
	c.badArg(n, "%s expected, got %s", want, got)
}

func (c call) has(n int) bool { return n <= c.L.GetTop() && c.L.Get(n) != lua.LNil }

func (c call) any(n int) lua.LValue {
	if n > c.L.GetTop() {
		c.badArg(n, "value expected")
	}
	return c.L.Get(n)
}

func (c call) table(n int) *lua.LTable       { return argument[*lua.LTable](c, n, "table") }
func (c call) function(n int) *lua.LFunction { return argument[*lua.LFunction](c, n, "function") }

func argument[Type lua.LValue](c call, n int, want string) Type {
	v, ok := c.L.Get(n).(Type)
	if !ok {
		c.expected(n, want)
	}
	return v
}

// own returns the first argument, which must be a table that the script may change.
func (c call) own() *lua.LTable {
	t := c.table(1)
	if c.fixed[t] {
		c.raise(errReadOnlyTable, 0)
	}
	return t
}

func (c call) str(n int) string {
	switch v := c.L.Get(n).(type) {
	case lua.LString:
		return string(v)
	case lua.LNumber:
		return formatNumber(float64(v))
	}
	c.expected(n, "string")
	return ""
}

func (c call) strOr(n int, otherwise string) string {
	if !c.has(n) {
		return otherwise
	}
	return c.str(n)
}

func (c call) num(n int) float64 {
	f, ok := c.toNumber(c.L.Get(n))
	if !ok {
		c.expected(n, "number")
	}
	return f
}

// toNumber returns the number in v, which may be a text.
func (c call) toNumber(v lua.LValue) (float64, bool) {
	switch v := v.(type) {
	case lua.LNumber:
		return float64(v), true
	case lua.LString:
		c.work(len(v) / bytesPerStep)
		return parseNumber(string(v))
	}
	return 0, false
}

func (c call) int(n int) int { return toInt(c.num(n)) }

func (c call) intOr(n, otherwise int) int {
	if !c.has(n) {
		return otherwise
	}
	return c.int(n)
}

// toInt drops the fraction. For a number that no int can hold, it returns the nearest int.
func toInt(f float64) int {
	switch {
	case f >= math.MaxInt64:
		return math.MaxInt64
	case f != f, f <= math.MinInt64:
		return math.MinInt64
	}
	return int(f)
}

func (c call) push(values ...lua.LValue) int {
	for _, v := range values {
		c.L.Push(v)
	}
	return len(values)
}

func (c call) pushNumber(f float64) int { return c.push(lua.LNumber(f)) }

// pushText pushes a string that did not exist before.
func (c call) pushText(s string) int { return c.push(c.text(s)) }

// invoke calls a function and returns its first result.
func (c call) invoke(f lua.LValue, args ...lua.LValue) lua.LValue {
	c.L.Push(f)
	c.push(args...)
	c.L.Call(len(args), 1)
	v := c.L.Get(-1)
	c.L.Pop(1)
	return v
}

// display is tostring for a value without a metatable.
func (c call) display(v lua.LValue) string {
	switch v := v.(type) {
	case lua.LNumber:
		return formatNumber(float64(v))
	case *lua.LUserData:
		if v == c.null {
			return "userdata: (nil)"
		}
	}
	return v.String()
}
