package lua

import (
	"slices"

	"github.com/yuin/gopher-lua/ast"
)

func (c *compiler) statements(list []ast.Stmt) {
	for _, s := range list {
		c.descend(s)
		c.statement(s)
		c.releaseTemporaries()
		c.ascend(s)
	}
}

// scoped compiles statements as a block that begins with some variables.
func (c *compiler) scoped(list []ast.Stmt, variables ...string) {
	c.beginBlock()
	c.declare(variables...)
	c.statements(list)
	c.endBlock()
}

func (c *compiler) statement(s ast.Stmt) {
	switch s := s.(type) {
	case *ast.LocalAssignStmt:
		c.local(s)
	case *ast.AssignStmt:
		c.assign(s.Lhs, s.Rhs)
	case *ast.FuncDefStmt:
		c.define(s)
	case *ast.FuncCallStmt:
		c.call(s.Expr.(*ast.FuncCallExpr), opCall, 0)
	case *ast.DoBlockStmt:
		c.scoped(s.Stmts)
	case *ast.IfStmt:
		c.conditional(s)
	case *ast.WhileStmt:
		c.whileLoop(s)
	case *ast.RepeatStmt:
		c.repeatLoop(s)
	case *ast.NumberForStmt:
		c.numericLoop(s)
	case *ast.GenericForStmt:
		c.genericLoop(s)
	case *ast.ReturnStmt:
		c.returnValues(s.Exprs)
	case *ast.BreakStmt:
		c.jumpTo(breakLabel)
	case *ast.GotoStmt:
		c.jumpTo(s.Label)
	case *ast.LabelStmt:
		c.label(s.Name)
	}
}

func (c *compiler) local(s *ast.LocalAssignStmt) {
	// "local function f" sees its own name, and "local f = function" does not. The parser gives only the first form a last line.
	if s.LastLine() != 0 {
		c.declare(s.Names...)
		c.into(s.Exprs[0], c.free-1)
		return
	}
	c.pushExactly(s.Exprs, len(s.Names))
	c.declare(s.Names...)
}

func (c *compiler) define(s *ast.FuncDefStmt) {
	target := s.Name.Func
	if target == nil {
		target = &ast.AttrGetExpr{Object: s.Name.Receiver, Key: &ast.StringExpr{Value: s.Name.Method}}
		s.Func.ParList.Names = slices.Insert(s.Func.ParList.Names, 0, "self")
	}
	c.assign([]ast.Expr{target}, []ast.Expr{s.Func})
	c.setLine(s.Line())
}

// destination is the left side of an assignment. A field has the operands of its table and key.
type destination struct {
	expression  ast.Expr
	object, key int32
}

// assign evaluates both sides from left to right, and then stores from right to left.
func (c *compiler) assign(targets, values []ast.Expr) {
	if len(targets) == 1 && len(values) == 1 {
		if register, ok := c.localRegister(targets[0]); ok {
			c.into(values[0], register)
			return
		}
		to := c.destination(targets[0], nil)
		c.store(to, c.operand(values[0]))
		return
	}
	assigned := map[int32]int{} // how often the remaining targets name each variable
	for _, target := range targets {
		if register, ok := c.localRegister(target); ok {
			assigned[register]++
		}
	}
	var destinations []destination
	for _, target := range targets {
		if register, ok := c.localRegister(target); ok {
			assigned[register]--
		}
		destinations = append(destinations, c.destination(target, assigned))
	}
	first := c.free
	c.pushExactly(values, len(targets))
	for i, to := range slices.Backward(destinations) {
		c.store(to, first+int32(i))
	}
}

// destination evaluates the table and key of a field. It copies the local variables that are assigned before the field is.
func (c *compiler) destination(e ast.Expr, assigned map[int32]int) destination {
	stable := func(part ast.Expr) int32 {
		if register, ok := c.localRegister(part); ok && assigned[register] > 0 {
			return c.push(part)
		}
		return c.operand(part)
	}
	to := destination{expression: e}
	if field, ok := e.(*ast.AttrGetExpr); ok {
		to.object = stable(field.Object)
		to.key = stable(field.Key)
	}
	return to
}

func (c *compiler) store(to destination, value int32) {
	if field, ok := to.expression.(*ast.AttrGetExpr); ok {
		c.emit(opSetIndex, to.object, to.key, value)
		c.describe(to.object, field.Object)
		return
	}
	origin, index := c.resolve(to.expression.(*ast.IdentExpr).Value)
	switch origin {
	case fromLocal:
		c.move(index, value)
	case fromUpvalue:
		c.emit(opSetUpvalue, 0, index, value)
	default:
		c.emit(opSetGlobal, 0, index, value)
	}
}

// conditional compiles a chain of elseif without recursion, so that it may have any length.
func (c *compiler) conditional(s *ast.IfStmt) {
	var ends []int32
	for {
		skips := c.jumpIf(s.Condition, false, nil)
		c.scoped(s.Then)
		if len(s.Else) > 0 {
			ends = append(ends, c.emit(opJump, 0, 0, 0))
		}
		c.patch(c.here(), skips...)
		if len(s.Else) != 1 {
			break
		}
		next, ok := s.Else[0].(*ast.IfStmt)
		if !ok {
			break
		}
		s = next
	}
	c.scoped(s.Else)
	c.patch(c.here(), ends...)
}

func (c *compiler) whileLoop(s *ast.WhileStmt) {
	c.beginBlock()
	start := c.here()
	exits := c.jumpIf(s.Condition, false, nil)
	c.scoped(s.Stmts)
	c.emit(opJump, start, 0, 0)
	c.patch(c.here(), exits...)
	c.endLoop()
}

// repeatLoop has its condition inside the scope of its body.
func (c *compiler) repeatLoop(s *ast.RepeatStmt) {
	c.beginBlock()
	start := c.here()
	c.beginBlock()
	c.statements(s.Stmts)
	exits := c.jumpIf(s.Condition, true, nil)
	if c.block.hasUpvalues {
		c.emit(opClose, c.block.firstLocal, 0, 0)
	}
	c.emit(opJump, start, 0, 0)
	c.patch(c.here(), exits...)
	c.endBlock()
	c.endLoop()
}

func (c *compiler) numericLoop(s *ast.NumberForStmt) {
	step := s.Step
	if step == nil {
		step = &ast.NumberExpr{Value: "1"}
	}
	c.beginBlock()
	loop := c.push(s.Init)
	c.push(s.Limit)
	c.push(step)
	c.declare("(for index)", "(for limit)", "(for step)")
	begin := c.emit(opForBegin, 0, loop, 0)
	c.scoped(s.Stmts, s.Name)
	c.patch(c.here(), begin)
	c.emit(opForNext, begin+1, loop, 0)
	c.endLoop()
}

func (c *compiler) genericLoop(s *ast.GenericForStmt) {
	c.beginBlock()
	loop := c.free
	c.pushExactly(s.Exprs, loopRegisters)
	c.declare(iteratorName, "(for state)", "(for control)")
	begin := c.emit(opJump, 0, 0, 0)
	c.scoped(s.Stmts, s.Names...)
	c.patch(c.here(), begin)
	c.useRegisters(loop + 2*loopRegisters) // for the call
	c.emit(opIterate, 0, loop, int32(len(s.Names)))
	c.setLine(s.Exprs[0].Line())
	c.addName(loop+loopRegisters, fromLocal, iteratorName)
	c.emit(opIterated, begin+1, loop, 0)
	c.endLoop()
}

func (c *compiler) returnValues(values []ast.Expr) {
	first := c.free
	if len(values) == 1 {
		if call, ok := values[0].(*ast.FuncCallExpr); ok && !call.AdjustRet {
			c.call(call, opTailCall, allValues)
			c.emit(opReturn, first, allValues, 0)
			return
		}
		if register, ok := c.localRegister(values[0]); ok {
			c.emit(opReturn, register, 1, 0)
			return
		}
	}
	count := c.pushAll(values)
	c.emit(opReturn, first, count, 0)
}
