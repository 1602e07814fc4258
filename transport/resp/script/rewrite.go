package script

import (
	"fmt"
	"strconv"

	"github.com/yuin/gopher-lua/ast"
)

const (
	// maxNesting is the maximum depth of expressions and blocks, because the compiler is recursive.
	maxNesting = 500
	// maxItems is the maximum number of items in a constructor of a table.
	maxItems = 20_000
	// maxOperands is how many strings one call joins. Each takes a register.
	maxOperands = 32
)

// The functions that a rewritten script calls. Their names cannot be written in Lua, so a script
// can neither call nor replace them itself. They are the arguments of the chunk, in this order.
const (
	joinName    = " join"    // (a, b, ...): a .. b .. ...
	storeName   = " store"   // (t, k, v): t[k] = v
	tableName   = " table"   // (): {}
	reserveName = " reserve" // (bytes): true, once the memory is granted
	indexName   = " index"   // (k): k, a number in a constructor
	spreadName  = " spread"  // (...): ..., at the end of a constructor
	boundName   = " bound"   // (v, what): v as the number that a loop takes
	restName    = " rest"    // a local that nobody reads

	// Prefixes of the names of locals in an assignment.
	targetPrefix = " target"
	keyPrefix    = " key"
	valuePrefix  = " value"
)

func helperNames() []string {
	return []string{joinName, storeName, tableName, reserveName, indexName, spreadName, boundName}
}

// rewriter changes a script so that it asks for memory before it takes it.
type rewriter struct {
	depth int
	names int // variables named so far
	err   error
}

// rewrite returns a chunk that takes the helpers as arguments and runs the script.
func rewrite(script []ast.Stmt) ([]ast.Stmt, error) {
	var r rewriter
	body := &ast.FunctionExpr{ParList: &ast.ParList{HasVargs: true}, Stmts: script}
	r.function(body)
	run := at(body, &ast.FuncCallExpr{Func: at(body, body)})
	helpers := at(body, &ast.LocalAssignStmt{Names: helperNames(), Exprs: []ast.Expr{at(body, &ast.Comma3Expr{})}})
	return []ast.Stmt{helpers, at(body, &ast.ReturnStmt{Exprs: []ast.Expr{run}})}, r.err
}

// at gives a node the place of pos, and returns the node.
func at[Node ast.PositionHolder](pos ast.PositionHolder, node Node) Node {
	node.SetLine(max(pos.Line(), 1))
	node.SetLastLine(max(pos.LastLine(), 1))
	return node
}

// function rewrites the body of a function, and returns the memory of a closure. If it has a
// variable number of arguments, a local takes them. Otherwise the machine would make a table.
func (r *rewriter) function(f *ast.FunctionExpr) (cost int) {
	before := r.names
	f.Stmts = r.block(f.Stmts)
	if f.ParList.HasVargs {
		rest := at(f, &ast.LocalAssignStmt{Names: []string{restName}, Exprs: []ast.Expr{at(f, &ast.Comma3Expr{AdjustRet: true})}})
		f.Stmts = append([]ast.Stmt{rest}, f.Stmts...)
	}
	return functionCost + upvalueCost*min(r.names-before+len(helperNames()), maxUpvalues)
}

// enter goes one level deeper. It returns false if that is too deep.
func (r *rewriter) enter() bool {
	if r.depth++; r.depth > maxNesting {
		r.err = fmt.Errorf("it has more than %d levels", maxNesting)
	}
	return r.err == nil
}

func (r *rewriter) leave() { r.depth-- }

func (r *rewriter) block(stmts []ast.Stmt) (list []ast.Stmt) {
	defer r.leave()
	if !r.enter() {
		return nil
	}
	for len(stmts) > 0 {
		// Job libraries begin their scripts with dozens of local functions. One call asks for the memory of all, before the statements,
		// so that each function knows its own name.
		n, cost := 0, 0
		for ; n < len(stmts) && localFunction(stmts[n]) != nil; n++ {
			cost += r.function(localFunction(stmts[n]))
		}
		if first := stmts[0]; n == 0 {
			list = append(list, r.stmt(first)...)
		} else {
			list = append(append(list, callStmt(first, reserveName, number(first, cost))), stmts[:n]...)
		}
		stmts = stmts[max(n, 1):]
	}
	return list
}

// localFunction returns the function that a statement declares as a local, or nil.
func localFunction(stmt ast.Stmt) (f *ast.FunctionExpr) {
	if s, ok := stmt.(*ast.LocalAssignStmt); ok && len(s.Names) == 1 && len(s.Exprs) == 1 {
		f, _ = s.Exprs[0].(*ast.FunctionExpr)
	}
	return f
}

// stmt returns the statements that replace one.
func (r *rewriter) stmt(stmt ast.Stmt) []ast.Stmt {
	switch s := stmt.(type) {
	case *ast.AssignStmt:
		return r.assign(s)
	case *ast.LocalAssignStmt:
		s.Exprs = r.exprs(s.Exprs)
	case *ast.FuncDefStmt:
		return r.define(s)
	case *ast.FuncCallStmt:
		s.Expr = r.expr(s.Expr)
	case *ast.DoBlockStmt:
		s.Stmts = r.block(s.Stmts)
	case *ast.WhileStmt:
		s.Condition, s.Stmts = r.expr(s.Condition), r.block(s.Stmts)
	case *ast.RepeatStmt:
		s.Condition, s.Stmts = r.expr(s.Condition), r.block(s.Stmts)
	case *ast.IfStmt:
		s.Condition, s.Then, s.Else = r.expr(s.Condition), r.block(s.Then), r.block(s.Else)
	case *ast.NumberForStmt:
		s.Init, s.Limit, s.Step = r.bound(s.Init, "initial value"), r.bound(s.Limit, "limit"), r.bound(s.Step, "step")
		s.Stmts = r.block(s.Stmts)
	case *ast.GenericForStmt:
		s.Exprs, s.Stmts = r.exprs(s.Exprs), r.block(s.Stmts)
	case *ast.ReturnStmt:
		s.Exprs = r.exprs(s.Exprs)
	case *ast.BreakStmt, *ast.LabelStmt, *ast.GotoStmt:
	default:
		r.err = fmt.Errorf("a statement of an unknown kind: %T", stmt)
	}
	return []ast.Stmt{stmt}
}

// bound rewrites a bound of a loop, which may be a number as text.
func (r *rewriter) bound(e ast.Expr, what string) ast.Expr {
	switch e.(type) {
	case nil, *ast.NumberExpr, *ast.UnaryLenOpExpr, *ast.ArithmeticOpExpr:
		return r.expr(e)
	}
	return callOf(e, boundName, r.expr(e), at(e, &ast.StringExpr{Value: what}))
}

// define turns function a.b:c() end into an assignment.
func (r *rewriter) define(s *ast.FuncDefStmt) []ast.Stmt {
	target := s.Name.Func
	if target == nil {
		target = at(s, &ast.AttrGetExpr{Object: s.Name.Receiver, Key: at(s, &ast.StringExpr{Value: s.Name.Method})})
		s.Func.ParList.Names = append([]string{"self"}, s.Func.ParList.Names...)
	}
	return r.assign(at(s.Func, &ast.AssignStmt{Lhs: []ast.Expr{target}, Rhs: []ast.Expr{s.Func}}))
}

// assign calls a helper to store into a table. With several targets, it first evaluates everything,
// because the compiler mixes up a, b = b, a.
func (r *rewriter) assign(s *ast.AssignStmt) []ast.Stmt {
	if len(s.Lhs) > 1 || len(s.Rhs) > 1 {
		return []ast.Stmt{r.assignMany(s)}
	}
	if m, ok := s.Lhs[0].(*ast.AttrGetExpr); ok {
		return []ast.Stmt{callStmt(s, storeName, r.expr(m.Object), r.expr(m.Key), r.expr(s.Rhs[0]))}
	}
	switch s.Rhs[0].(type) {
	case *ast.TrueExpr, *ast.FalseExpr, *ast.NilExpr, *ast.NumberExpr, *ast.StringExpr, *ast.IdentExpr, *ast.ArithmeticOpExpr:
		s.Rhs = r.exprs(s.Rhs)
		return []ast.Stmt{s}
	}
	return []ast.Stmt{r.assignMany(s)} // the compiler lets a = f(a) overwrite a before the call
}

// assignMany evaluates everything into locals, and assigns those.
func (r *rewriter) assignMany(s *ast.AssignStmt) ast.Stmt {
	first, last := at(s, &ast.LocalAssignStmt{}), at(s, &ast.LocalAssignStmt{})
	do := at(s, &ast.DoBlockStmt{Stmts: []ast.Stmt{first, last}})
	for i, lhs := range s.Lhs {
		value := fmt.Sprint(valuePrefix, i)
		last.Names = append(last.Names, value)
		m, ok := lhs.(*ast.AttrGetExpr)
		if !ok {
			do.Stmts = append(do.Stmts, at(s, &ast.AssignStmt{Lhs: []ast.Expr{lhs}, Rhs: []ast.Expr{ident(s, value)}}))
			continue
		}
		target, key := fmt.Sprint(targetPrefix, i), fmt.Sprint(keyPrefix, i)
		first.Names = append(first.Names, target, key)
		first.Exprs = append(first.Exprs, single(r.expr(m.Object)), single(r.expr(m.Key)))
		do.Stmts = append(do.Stmts, callStmt(s, storeName, ident(s, target), ident(s, key), ident(s, value)))
	}
	last.Exprs = r.exprs(s.Rhs)
	if len(first.Names) == 0 {
		do.Stmts = do.Stmts[1:]
	}
	return do
}

func (r *rewriter) exprs(list []ast.Expr) []ast.Expr {
	for i := range list {
		list[i] = r.expr(list[i])
	}
	return list
}

// expr returns the expression that replaces another one. It may be nil.
func (r *rewriter) expr(expr ast.Expr) ast.Expr {
	if expr == nil {
		return nil
	}
	defer r.leave()
	if !r.enter() {
		return expr
	}
	switch e := expr.(type) {
	case *ast.StringConcatOpExpr:
		return r.join(e)
	case *ast.TableExpr:
		return r.table(e)
	case *ast.FunctionExpr:
		return granted(e, r.function(e), e)
	case *ast.AttrGetExpr:
		e.Object, e.Key = r.expr(e.Object), r.expr(e.Key)
	case *ast.FuncCallExpr:
		e.Func, e.Receiver, e.Args = r.expr(e.Func), r.expr(e.Receiver), r.exprs(e.Args)
	case *ast.LogicalOpExpr:
		e.Lhs, e.Rhs = r.expr(e.Lhs), r.expr(e.Rhs)
	case *ast.RelationalOpExpr:
		e.Lhs, e.Rhs = r.expr(e.Lhs), r.expr(e.Rhs)
	case *ast.ArithmeticOpExpr:
		e.Lhs, e.Rhs = r.expr(e.Lhs), r.expr(e.Rhs)
	case *ast.UnaryMinusOpExpr:
		e.Expr = r.expr(e.Expr)
	case *ast.UnaryNotOpExpr:
		e.Expr = r.expr(e.Expr)
	case *ast.UnaryLenOpExpr:
		e.Expr = r.expr(e.Expr)
	case *ast.NumberExpr:
		r.literal(e)
	case *ast.TrueExpr, *ast.FalseExpr, *ast.NilExpr, *ast.StringExpr, *ast.Comma3Expr:
	case *ast.IdentExpr:
		r.names++
	default:
		r.err = fmt.Errorf("an expression of an unknown kind: %T", expr)
	}
	return expr
}

// literal spells a number so that the compiler, which follows the rules of Go, reads it as Lua does.
func (r *rewriter) literal(e *ast.NumberExpr) {
	f, ok := parseNumber(e.Value)
	if !ok {
		r.err = fmt.Errorf("malformed number near '%s'", e.Value)
	}
	e.Value = strconv.FormatFloat(f, 'g', -1, 64)
}

// join turns a .. b .. c into one call.
func (r *rewriter) join(e *ast.StringConcatOpExpr) ast.Expr {
	var operands []ast.Expr
	var rest ast.Expr = e
	for c, ok := e, true; ok; c, ok = rest.(*ast.StringConcatOpExpr) {
		operands = append(operands, r.expr(c.Lhs))
		rest = c.Rhs
	}
	operands = append(operands, r.expr(rest))
	for len(operands) > maxOperands {
		n := len(operands) - maxOperands
		operands = append(operands[:n:n], callOf(e, joinName, operands[n:]...))
	}
	return callOf(e, joinName, operands...)
}

// table asks for the memory of a table before its constructor.
func (r *rewriter) table(e *ast.TableExpr) ast.Expr {
	if len(e.Fields) == 0 {
		return callOf(e, tableName)
	}
	if len(e.Fields) > maxItems {
		r.err = fmt.Errorf("a table has more than %d items", maxItems)
	}
	cost := tableCost + growthCost
	for i, f := range e.Fields {
		f.Key, f.Value = r.expr(f.Key), r.expr(f.Value)
		if f.Key == nil {
			cost += itemCost
			if i == len(e.Fields)-1 && multiple(f.Value) {
				f.Value = spread(f.Value)
			}
			continue
		}
		cost += keyCost
		if _, named := f.Key.(*ast.StringExpr); !named {
			f.Key = single(callOf(e, indexName, f.Key))
		}
	}
	return granted(e, cost, e)
}

// multiple reports whether an expression can have more than one value.
func multiple(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.FuncCallExpr:
		return !e.AdjustRet
	case *ast.Comma3Expr:
		return !e.AdjustRet
	}
	return false
}

// single keeps only the first value of an expression.
func single(e ast.Expr) ast.Expr {
	switch e := e.(type) {
	case *ast.FuncCallExpr:
		e.AdjustRet = true
	case *ast.Comma3Expr:
		e.AdjustRet = true
	}
	return e
}

func spread(values ast.Expr) ast.Expr {
	return at(values, &ast.FuncCallExpr{Func: ident(values, spreadName), Args: []ast.Expr{values}})
}

// callOf returns a call of a helper. Each argument is one value.
func callOf(pos ast.PositionHolder, helper string, args ...ast.Expr) ast.Expr {
	for _, arg := range args {
		single(arg)
	}
	return at(pos, &ast.FuncCallExpr{Func: ident(pos, helper), Args: args, AdjustRet: true})
}

func callStmt(pos ast.PositionHolder, helper string, args ...ast.Expr) ast.Stmt {
	return at(pos, &ast.FuncCallStmt{Expr: callOf(pos, helper, args...)})
}

// granted returns an expression that asks for memory, and then evaluates e.
func granted(pos ast.PositionHolder, bytes int, e ast.Expr) ast.Expr {
	return at(pos, &ast.LogicalOpExpr{Operator: "and", Lhs: callOf(pos, reserveName, number(pos, bytes)), Rhs: e})
}

func ident(pos ast.PositionHolder, name string) ast.Expr {
	return at(pos, &ast.IdentExpr{Value: name})
}

func number(pos ast.PositionHolder, n int) ast.Expr {
	return at(pos, &ast.NumberExpr{Value: strconv.Itoa(n)})
}
