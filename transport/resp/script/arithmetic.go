package script

import (
	"math"

	lua "github.com/yuin/gopher-lua"
)

// stringArithmetic returns the metamethods by which strings take part in arithmetic. Without them, the machine would convert strings by the
// rules of Go, where "010" is 8. Arithmetic on two numbers never gets here.
func stringArithmetic() map[string]builtin {
	lib := map[string]builtin{"__unm": func(c call) int {
		n, ok := c.toNumber(c.L.Get(1))
		if !ok {
			c.fail("attempt to perform arithmetic on a string value")
		}
		return c.pushNumber(-n)
	}}
	for event, f := range map[string]func(a, b float64) float64{
		"__add": func(a, b float64) float64 { return a + b },
		"__sub": func(a, b float64) float64 { return a - b },
		"__mul": func(a, b float64) float64 { return a * b },
		"__div": func(a, b float64) float64 { return a / b },
		"__mod": func(a, b float64) float64 { return a - float64(math.Floor(a/b)*b) }, // the conversion forbids a fused multiply-add
		"__pow": math.Pow,
	} {
		lib[event] = func(c call) int { return calculate(c, event, f) }
	}
	return lib
}

// calculate applies an operator to two operands, of which one or both are strings.
func calculate(c call, event string, f func(a, b float64) float64) int {
	left, right := c.L.Get(1), c.L.Get(2)
	a, leftOK := c.toNumber(left)
	b, rightOK := c.toNumber(right)
	if leftOK && rightOK {
		return c.pushNumber(f(a, b))
	}
	if own := c.L.GetMetaField(right, event); own != lua.LNil && right.Type() != lua.LTString { // the machine has asked only the left one
		return c.push(c.invoke(own, left, right))
	}
	bad := left
	if leftOK {
		bad = right
	}
	c.fail("attempt to perform arithmetic on a %s value", bad.Type())
	return 0
}
