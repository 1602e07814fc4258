package lua

// The compiler makes one pass over the syntax tree. A function's local variables have its lowest registers, in the order of their
// declaration. Temporary values are above them, and are released like a stack.

import (
	"fmt"

	"github.com/yuin/gopher-lua/ast"
)

// The memory of a program's parts, in bytes, with the spare capacity of their slices.
const (
	instructionSize = 24
	nameSize        = 40
	prototypeSize   = 192
)

// compilation is the state that all functions of a text share.
type compilation struct {
	chunk    string
	line     int // the last one that was visited
	levels   int
	captures int                  // upvalues of all functions
	size     int                  // of the program
	visible  map[string]*variable // the local variables in scope
	strings  map[string]Value
	unfolded map[ast.Expr]bool // arithmetic that is known not to be constant
}

// compiler translates one function.
type compiler struct {
	*compilation
	outer       *compiler
	prototype   *prototype
	constants   map[Value]int32
	upvalues    map[*variable]int32
	locals      []*variable
	block       *block
	free        int32 // the first unused register
	usesVarargs bool
}

// compileError is the panic that ends a compilation.
type compileError struct{ error }

// Compile compiles a text. chunk is its name in errors.
func Compile(source, chunk string) (program *Program, err error) {
	statements, err := parseChunk(source, chunk)
	if err != nil {
		return nil, err
	}
	unit := &compilation{chunk: chunk, line: 1, visible: map[string]*variable{}, strings: map[string]Value{}, unfolded: map[ast.Expr]bool{}}
	c := unit.newCompiler(nil)
	c.prototype.isVariadic = true
	switch cause := recovered(func() { c.body(statements) }).(type) {
	case nil:
		return &Program{main: c.prototype, size: unit.size}, nil
	case compileError:
		return nil, cause.error
	default:
		return nil, fmt.Errorf("the script broke the compiler: %v", cause)
	}
}

func (u *compilation) newCompiler(outer *compiler) *compiler {
	u.size += prototypeSize
	return &compiler{
		compilation: u,
		outer:       outer,
		prototype:   &prototype{chunk: u.chunk},
		constants:   map[Value]int32{},
		upvalues:    map[*variable]int32{},
		block:       &block{},
	}
}

func (u *compilation) fail(format string, args ...any) {
	panic(compileError{fmt.Errorf("%s:%d: %s", u.chunk, u.line, fmt.Sprintf(format, args...))})
}

// descend enters a node of the tree, and ascend leaves it.
func (u *compilation) descend(node ast.PositionHolder) {
	u.line = max(u.line, node.Line())
	u.levels++
	if u.levels > MaxLevels {
		panic(compileError{levelsError(u.chunk, u.line)})
	}
}

func (u *compilation) ascend(node ast.PositionHolder) {
	u.line = max(u.line, node.LastLine())
	u.levels--
}

func (c *compiler) body(statements []ast.Stmt) {
	c.statements(statements)
	c.emit(opReturn, 0, 0, 0)
	c.endBlock()
}

// function compiles a function that is defined in this one.
func (c *compiler) function(e *ast.FunctionExpr, target int32) {
	inner := c.newCompiler(c)
	p := inner.prototype
	p.parameters = len(e.ParList.Names)
	p.isVariadic = e.ParList.HasVargs
	inner.declare(e.ParList.Names...)
	if p.isVariadic {
		inner.variadicBody(e.Stmts)
	} else {
		inner.body(e.Stmts)
	}
	c.emit(opClosure, target, int32(len(c.prototype.functions)), 0)
	c.prototype.functions = append(c.prototype.functions, p)
}

// variadicBody declares arg. That is a table of the further arguments, or nil if the function uses "...".
func (c *compiler) variadicBody(statements []ast.Stmt) {
	c.declare("arg")
	arg := c.visible["arg"]
	first := c.emit(opMove, arg.register, c.constant(Nil()), 0)
	c.body(statements)
	if arg.isUsed && !c.usesVarargs {
		c.prototype.code[first].op = opArgTable
	}
}

// emit adds an instruction, and returns its position.
func (c *compiler) emit(op opcode, a, b, operandC int32) int32 {
	c.size += instructionSize
	p := c.prototype
	p.code = append(p.code, instruction{op: op, when: true, a: a, b: b, c: operandC})
	p.lines = append(p.lines, int32(c.line))
	return c.here() - 1
}

// here returns the position of the next instruction.
func (c *compiler) here() int32 { return int32(len(c.prototype.code)) }

// setLine sets the line of the last instruction.
func (c *compiler) setLine(line int) { c.prototype.lines[c.here()-1] = int32(line) }

// patch sets the target of jumps.
func (c *compiler) patch(target int32, jumps ...int32) {
	for _, jump := range jumps {
		c.prototype.code[jump].a = target
	}
}

// useRegisters sets the number of registers that are in use.
func (c *compiler) useRegisters(n int32) {
	c.free = n
	c.prototype.registers = max(c.prototype.registers, int(n))
}

// constant returns the operand for a value. As in Lua 5.1, 0 and -0 are one constant.
func (c *compiler) constant(v Value) int32 {
	operand, ok := c.constants[v]
	if !ok {
		c.size += valueSize
		operand = ^int32(len(c.prototype.constants))
		c.constants[v] = operand
		c.prototype.constants = append(c.prototype.constants, v)
	}
	return operand
}

func (u *compilation) intern(s string) Value {
	v, ok := u.strings[s]
	if !ok {
		u.size += textSize + len(s)
		v = Constant(s)
		u.strings[s] = v
	}
	return v
}

// describe records the name of the expression in a register, for the errors of the last instruction.
func (c *compiler) describe(register int32, e ast.Expr) {
	switch e := e.(type) {
	case *ast.IdentExpr:
		origin, _ := c.resolve(e.Value)
		c.addName(register, origin, e.Value)
	case *ast.AttrGetExpr:
		name := "?"
		if key, ok := e.Key.(*ast.StringExpr); ok {
			name = key.Value
		}
		c.addName(register, fromField, name)
	}
}

func (c *compiler) addName(register int32, origin origin, name string) {
	c.size += nameSize
	c.prototype.names = append(c.prototype.names, operandName{pc: c.here() - 1, register: register, origin: origin, name: c.intern(name).String()})
}
