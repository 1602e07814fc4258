package lua

import "fmt"

// Builtin is a function that is written in Go. It pushes its results, and returns their number.
type Builtin func(c Call) int

// Call is a call of a builtin. Arguments count from 1. If an argument has another type than a method returns, the method raises Lua's error.
type Call struct {
	*State
	base  int
	count int
}

// Count returns the number of arguments.
func (c Call) Count() int { return c.count }

// Args returns all arguments. They are valid until the stack changes.
func (c Call) Args() []Value { return c.stack[c.base : c.base+c.count] }

// Arg returns an argument, or nil if it is missing.
func (c Call) Arg(n int) Value {
	if n > c.count {
		return Value{}
	}
	return c.stack[c.base+n-1]
}

// Has reports whether an argument is neither missing nor nil.
func (c Call) Has(n int) bool { return !c.Arg(n).IsNil() }

// Any returns an argument that must not be missing.
func (c Call) Any(n int) Value {
	if n > c.count {
		c.BadArg(n, "value expected")
	}
	return c.Arg(n)
}

// Table returns an argument that is a table.
func (c Call) Table(n int) *Table {
	t := c.Arg(n).Table()
	if t == nil {
		c.expected(n, TableKind)
	}
	return t
}

// Function returns an argument that is a function.
func (c Call) Function(n int) Value {
	if c.Arg(n).Kind() != FunctionKind {
		c.expected(n, FunctionKind)
	}
	return c.Arg(n)
}

// Text returns an argument that is a string or a number.
func (c Call) Text(n int) string {
	v := c.Arg(n)
	if !v.HasText() {
		c.expected(n, StringKind)
	}
	return v.String()
}

// TextOr is Text for an optional argument.
func (c Call) TextOr(n int, otherwise string) string {
	if !c.Has(n) {
		return otherwise
	}
	return c.Text(n)
}

// Float returns an argument that is a number, or a string with one.
func (c Call) Float(n int) float64 {
	f, ok := c.ToNumber(c.Arg(n))
	if !ok {
		c.expected(n, NumberKind)
	}
	return f
}

// Long returns an argument as C's long.
func (c Call) Long(n int) int { return int(Truncate(c.Float(n))) }

// Int returns an argument as C's int, which has its lowest 32 bits.
func (c Call) Int(n int) int { return int(int32(c.Long(n))) }

// IntOr is Int for an optional argument.
func (c Call) IntOr(n, otherwise int) int {
	if !c.Has(n) {
		return otherwise
	}
	return c.Int(n)
}

// PushNumber pushes a number, and returns 1.
func (c Call) PushNumber(f float64) int { return c.Push(Number(f)) }

// Fail raises an error with the position of the call.
func (c Call) Fail(format string, args ...any) { c.RaiseAt(1, fmt.Sprintf(format, args...)) }

// BadArg raises an error about an argument. It names the builtin as its caller does.
func (c Call) BadArg(n int, format string, args ...any) {
	reason := fmt.Sprintf(format, args...)
	caller := &c.frames[len(c.frames)-2]
	callee, ok := caller.operandName(int32(c.frame().at - caller.base))
	if !ok {
		callee.name = "?"
	}
	if callee.origin == fromMethod {
		n--
		if n == 0 {
			c.Fail("calling '%s' on bad self (%s)", callee.name, reason)
		}
	}
	c.Fail("bad argument #%d to '%s' (%s)", n, callee.name, reason)
}

func (c Call) expected(n int, want Kind) {
	got := "no value"
	if n <= c.count {
		got = c.Arg(n).Kind().String()
	}
	c.BadArg(n, "%s expected, got %s", want, got)
}
