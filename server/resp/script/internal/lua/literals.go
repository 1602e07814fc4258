package lua

import (
	"math"

	"github.com/yuin/gopher-lua/ast"
)

// literal returns the value of an expression, if the compiler knows it.
func (c *compiler) literal(e ast.Expr) (Value, bool) {
	switch e := e.(type) {
	case *ast.NilExpr:
		return Nil(), true
	case *ast.TrueExpr:
		return Bool(true), true
	case *ast.FalseExpr:
		return Bool(false), true
	case *ast.StringExpr:
		return c.intern(e.Value), true
	}
	f, ok := c.fold(e)
	return Number(f), ok
}

// fold calculates an expression that has only numbers.
func (c *compiler) fold(e ast.Expr) (float64, bool) {
	switch e := e.(type) {
	case *ast.NumberExpr:
		f, ok := ParseNumber(e.Value)
		if !ok {
			c.fail("malformed number near '%.80s'", e.Value)
		}
		return f, true
	case *ast.UnaryMinusOpExpr:
		return c.foldOperator(e, opNegate, e.Expr, nil)
	case *ast.ArithmeticOpExpr:
		return c.foldOperator(e, arithmeticOpcode(e), e.Lhs, e.Rhs)
	}
	return 0, false
}

// foldOperator remembers its failures. Otherwise a chain of operators would take quadratic time.
func (c *compiler) foldOperator(e ast.Expr, op opcode, left, right ast.Expr) (float64, bool) {
	if c.unfolded[e] {
		return 0, false
	}
	c.descend(e)
	x, ok := c.fold(left)
	y := 0.0
	if ok && right != nil {
		y, ok = c.fold(right)
	}
	c.ascend(e)
	result := calculate(op, x, y)
	if !ok || math.IsNaN(result) || op == opDivide && y == 0 {
		c.unfolded[e] = true
		return 0, false
	}
	return result, true
}
