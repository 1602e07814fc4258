package lua

// Lists of expressions: arguments, assigned values and table constructors. A call or "..." at the end of a list adds all its values.

import (
	"math/bits"

	"github.com/yuin/gopher-lua/ast"
)

// itemsPerBatch is the number of items that a constructor evaluates before it stores them.
const itemsPerBatch = 50

// expands reports whether an expression can have any number of values.
func expands(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.FuncCallExpr:
		return !e.AdjustRet
	case *ast.Comma3Expr:
		return !e.AdjustRet
	}
	return false
}

// expand pushes the wanted number of values of a call or of "...", and returns the first register.
func (c *compiler) expand(e ast.Expr, wanted int32) int32 {
	c.descend(e)
	first := c.free
	if call, ok := e.(*ast.FuncCallExpr); ok {
		c.call(call, opCall, wanted)
	} else {
		if !c.prototype.isVariadic {
			c.fail("cannot use '...' outside a vararg function near '...'")
		}
		c.usesVarargs = true
		c.emit(opVarargs, first, 0, wanted)
	}
	c.useRegisters(first + max(wanted, 0))
	c.ascend(e)
	return first
}

// pushAll pushes a list, and returns its length or allValues.
func (c *compiler) pushAll(list []ast.Expr) int32 {
	for i, e := range list {
		if i == len(list)-1 && expands(e) {
			c.expand(e, allValues)
			return allValues
		}
		c.push(e)
	}
	return int32(len(list))
}

// pushExactly pushes a list, cut or padded to a length.
func (c *compiler) pushExactly(list []ast.Expr, length int) {
	end := c.free + int32(length)
	for i, e := range list {
		if i == len(list)-1 && expands(e) {
			c.expand(e, max(end-c.free, 0))
		} else {
			c.push(e)
		}
	}
	for register := c.free; register < end; register++ {
		c.move(register, c.constant(Nil()))
	}
	c.useRegisters(end)
}

// call leaves its results from the next free register on.
func (c *compiler) call(e *ast.FuncCallExpr, op opcode, wanted int32) {
	at := c.free
	if e.Func != nil {
		c.push(e.Func)
	} else {
		receiver := c.operand(e.Receiver)
		c.emit(opMethod, at, receiver, c.constant(c.intern(e.Method)))
		c.describe(receiver, e.Receiver)
		c.useRegisters(at + 2)
	}
	line := c.line
	count := c.pushAll(e.Args)
	if count != allValues {
		count = c.free - at - 1
	}
	c.emit(op, at, count, wanted)
	c.setLine(line)
	if e.Func != nil {
		c.describe(at, e.Func)
	} else {
		c.addName(at, fromMethod, e.Method)
	}
}

// constructor pushes a new table, and returns its register.
func (c *compiler) constructor(e *ast.TableExpr) int32 {
	table := c.free
	c.useRegisters(table + 1)
	create := c.emit(opNewTable, table, 0, 0)
	var keys, items, stored int32
	flush := func(count int32) {
		c.emit(opSetItems, table, count, stored)
		c.free = table + 1
		stored = items
	}
	for i, field := range e.Fields {
		switch {
		case field.Key != nil:
			c.keyedField(table, field)
			keys++
		case i == len(e.Fields)-1 && expands(field.Value):
			c.expand(field.Value, allValues)
			flush(allValues)
		default:
			c.push(field.Value)
			items++
		}
		if items-stored == itemsPerBatch {
			flush(itemsPerBatch)
		}
	}
	if items > stored {
		flush(items - stored)
	}
	c.prototype.code[create].b = roundSize(items)
	c.prototype.code[create].c = roundSize(keys)
	return table
}

func (c *compiler) keyedField(table int32, field *ast.Field) {
	free := c.free
	key := c.operand(field.Key)
	value := c.operand(field.Value)
	c.emit(opSetIndex, table, key, value)
	c.free = free
}

// roundSize rounds up to four significant bits, as Lua 5.1 does with the sizes in a constructor.
func roundSize(n int32) int32 {
	unit := int32(1) << max(bits.Len32(uint32(n))-4, 0)
	return (n + unit - 1) / unit * unit
}
