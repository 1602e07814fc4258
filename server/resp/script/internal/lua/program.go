package lua

import "sort"

// Program is a compiled text. It does not change, and may run in many states at once.
type Program struct {
	main *prototype
	size int
}

// Size returns the approximate memory of the program, in bytes.
func (p *Program) Size() int { return p.size }

// prototype is a compiled function.
type prototype struct {
	chunk      string // the name of the text in errors
	code       []instruction
	lines      []int32       // of each instruction
	names      []operandName // ordered by pc
	constants  []Value
	functions  []*prototype
	captures   []capture // the sources of its upvalues
	parameters int
	registers  int
	isVariadic bool
}

// capture is a register or an upvalue of the enclosing function.
type capture struct {
	isLocal bool
	index   int32
}

type instruction struct {
	op      opcode
	when    bool // the outcome for which a test jumps
	a, b, c int32
}

type opcode uint8

// R[x] is a register. V[x] is R[x], or the constant ^x if x is negative. A number of values may be allValues. All jumps have their target
// in a.
const (
	opMove       opcode = iota // R[a] = V[b]
	opGetUpvalue               // R[a] = upvalue b
	opSetUpvalue               // upvalue b = V[c]
	opGetGlobal                // R[a] = globals[V[b]]
	opSetGlobal                // globals[V[b]] = V[c]
	opGetIndex                 // R[a] = V[b][V[c]]
	opSetIndex                 // V[a][V[b]] = V[c]
	opMethod                   // R[a], R[a+1] = V[b][V[c]], V[b]
	opNewTable                 // R[a] = a table for b items and c keys
	opSetItems                 // R[a][c+1], … = the b values from R[a+1] on
	opAdd                      // R[a] = V[b] + V[c], and so on
	opSubtract
	opMultiply
	opDivide
	opModulo
	opPower
	opNegate    // R[a] = -V[b]; c equals b
	opNot       // R[a] = not V[b]
	opLength    // R[a] = #V[b]
	opConcat    // R[a] = R[b] .. … .. R[c]
	opJump      // jump
	opTest      // jump depending on V[b]
	opEqual     // jump depending on V[b] == V[c]
	opLess      // jump depending on V[b] < V[c]
	opLessEqual // jump depending on V[b] <= V[c]
	opForBegin  // check the counter, limit and step from R[b] on, and jump
	opForNext   // advance the counter; within the limit, copy it to R[b+3] and jump
	opIterate   // c values from R[b+3] on = R[b](R[b+1], R[b+2])
	opIterated  // unless R[b+3] is nil, copy it to R[b+2] and jump
	opCall      // c values from R[a] on = R[a](b values from R[a+1] on)
	opTailCall  // opCall in place of the running function. An opReturn follows
	opReturn    // return b values from R[a] on
	opVarargs   // c values from R[a] on = ...
	opArgTable  // R[a] = {n = select("#", ...), ...}
	opClosure   // R[a] = a closure of function b
	opClose     // close the upvalues from R[a] on
)

// origin is the kind of variable that an operand was read from.
type origin uint8

const (
	fromLocal origin = iota
	fromUpvalue
	fromGlobal
	fromField
	fromMethod
)

func (o origin) String() string {
	return [...]string{"local", "upvalue", "global", "field", "method"}[o]
}

// iteratorName is the name of the function that a generic for loop calls.
const iteratorName = "(for generator)"

// operandName names a register in the errors of one instruction.
type operandName struct {
	pc       int32
	register int32
	origin   origin
	name     string
}

// operandName returns the name of a register in the running instruction.
func (f *frame) operandName(register int32) (operandName, bool) {
	p := f.prototype()
	if p == nil {
		return operandName{}, false
	}
	pc := int32(f.pc - 1)
	i := sort.Search(len(p.names), func(i int) bool { return p.names[i].pc >= pc })
	for ; i < len(p.names) && p.names[i].pc == pc; i++ {
		if p.names[i].register == register {
			return p.names[i], true
		}
	}
	return operandName{}, false
}
