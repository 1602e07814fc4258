package lua

import (
	"strings"

	"github.com/yuin/gopher-lua/ast"
)

func (c *compiler) localRegister(e ast.Expr) (int32, bool) {
	name, ok := e.(*ast.IdentExpr)
	if !ok {
		return 0, false
	}
	origin, register := c.resolve(name.Value)
	return register, origin == fromLocal
}

// operand returns a constant or a register with the value of an expression. As in Lua 5.1, a local variable is not copied, so the
// instruction sees what a later operand assigns to it.
func (c *compiler) operand(e ast.Expr) int32 {
	c.line = max(c.line, e.Line())
	if v, ok := c.literal(e); ok {
		return c.constant(v)
	}
	if register, ok := c.localRegister(e); ok {
		return register
	}
	return c.push(e)
}

// push evaluates an expression into the next free register, and returns that.
func (c *compiler) push(e ast.Expr) int32 {
	register := c.free
	c.into(e, register)
	c.useRegisters(register + 1)
	return register
}

func (c *compiler) move(target, operand int32) {
	if target != operand {
		c.emit(opMove, target, operand, 0)
	}
}

// into evaluates an expression into a local variable or the next free register. A variable is written last, as the expression may read it.
func (c *compiler) into(e ast.Expr, target int32) {
	v, isLiteral := c.literal(e)
	c.descend(e)
	free := c.free
	if isLiteral {
		c.move(target, c.constant(v))
	} else {
		c.compute(e, target)
	}
	c.free = free
	c.ascend(e)
}

func (c *compiler) compute(e ast.Expr, target int32) {
	switch e := e.(type) {
	case *ast.IdentExpr:
		origin, index := c.resolve(e.Value)
		c.emit([...]opcode{fromLocal: opMove, fromUpvalue: opGetUpvalue, fromGlobal: opGetGlobal}[origin], target, index, 0)
	case *ast.AttrGetExpr:
		c.binary(opGetIndex, e.Object, e.Key, target)
	case *ast.ArithmeticOpExpr:
		c.binary(arithmeticOpcode(e), e.Lhs, e.Rhs, target)
	case *ast.UnaryMinusOpExpr:
		c.unary(opNegate, e.Expr, target)
	case *ast.UnaryNotOpExpr:
		c.unary(opNot, e.Expr, target)
	case *ast.UnaryLenOpExpr:
		c.unary(opLength, e.Expr, target)
	case *ast.StringConcatOpExpr:
		c.concatenation(e, target)
	case *ast.RelationalOpExpr:
		c.comparisonValue(e, target)
	case *ast.LogicalOpExpr:
		c.move(target, c.logicalValue(e))
	case *ast.TableExpr:
		c.move(target, c.constructor(e))
	case *ast.FunctionExpr:
		c.function(e, target)
	case *ast.FuncCallExpr, *ast.Comma3Expr:
		c.move(target, c.expand(e, 1))
	}
}

func arithmeticOpcode(e *ast.ArithmeticOpExpr) opcode {
	return opAdd + opcode(strings.Index("+-*/%^", e.Operator))
}

func (c *compiler) unary(op opcode, e ast.Expr, target int32) {
	operand := c.operand(e)
	c.emit(op, target, operand, operand)
	c.describe(operand, e)
}

func (c *compiler) binary(op opcode, left, right ast.Expr, target int32) {
	x := c.operand(left)
	y := c.operand(right)
	c.emit(op, target, x, y)
	c.describe(x, left)
	c.describe(y, right)
}

func (c *compiler) concatenation(e *ast.StringConcatOpExpr, target int32) {
	parts := []ast.Expr{e.Lhs, e.Rhs}
	for {
		rest, ok := parts[len(parts)-1].(*ast.StringConcatOpExpr)
		if !ok {
			break
		}
		parts = append(parts[:len(parts)-1], rest.Lhs, rest.Rhs)
	}
	first := c.free
	for _, part := range parts {
		c.push(part)
	}
	c.emit(opConcat, target, first, c.free-1)
	for i, part := range parts {
		c.describe(first+int32(i), part)
	}
}

func (c *compiler) logicalValue(e *ast.LogicalOpExpr) int32 {
	register := c.push(e.Lhs)
	decided := c.test(opTest, e.Operator == "or", register, 0)
	c.free = register
	c.push(e.Rhs)
	c.patch(c.here(), decided)
	return register
}

func (c *compiler) comparisonValue(e *ast.RelationalOpExpr, target int32) {
	holds := c.comparison(e, true)
	c.move(target, c.constant(Bool(false)))
	end := c.emit(opJump, 0, 0, 0)
	c.patch(c.here(), holds)
	c.move(target, c.constant(Bool(true)))
	c.patch(c.here(), end)
}

// jumpIf compiles a condition, and appends the jumps that are taken if its truth equals when.
func (c *compiler) jumpIf(e ast.Expr, when bool, jumps []int32) []int32 {
	c.descend(e)
	free := c.free
	switch e := e.(type) {
	case *ast.UnaryNotOpExpr:
		jumps = c.jumpIf(e.Expr, !when, jumps)
	case *ast.RelationalOpExpr:
		jumps = append(jumps, c.comparison(e, when))
	case *ast.LogicalOpExpr:
		var skips []int32
		if decisive := e.Operator == "or"; decisive == when {
			jumps = c.jumpIf(e.Lhs, decisive, jumps)
		} else {
			skips = c.jumpIf(e.Lhs, decisive, nil)
		}
		jumps = c.jumpIf(e.Rhs, when, jumps)
		c.patch(c.here(), skips...)
	default:
		jumps = append(jumps, c.test(opTest, when, c.operand(e), 0))
	}
	c.free = free
	c.ascend(e)
	return jumps
}

func (c *compiler) comparison(e *ast.RelationalOpExpr, when bool) (jump int32) {
	x := c.operand(e.Lhs)
	y := c.operand(e.Rhs)
	switch e.Operator {
	case "==":
		return c.test(opEqual, when, x, y)
	case "~=":
		return c.test(opEqual, !when, x, y)
	case "<":
		return c.test(opLess, when, x, y)
	case ">":
		return c.test(opLess, when, y, x)
	case "<=":
		return c.test(opLessEqual, when, x, y)
	}
	return c.test(opLessEqual, when, y, x)
}

func (c *compiler) test(op opcode, when bool, x, y int32) (jump int32) {
	jump = c.emit(op, 0, x, y)
	c.prototype.code[jump].when = when
	return jump
}
