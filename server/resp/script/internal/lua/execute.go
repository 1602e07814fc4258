package lua

// The loop of the machine. A call can move the stack and the frames. So execute handles the cases that call nothing, and leaves the rest
// to executeGeneral. It returns after that, and callNested starts it again.

// operands are the values that the instructions of a frame refer to.
type operands struct {
	registers []Value
	constants []Value
}

func (o *operands) value(x int32) Value {
	if x < 0 {
		return o.constants[^x]
	}
	return o.registers[x]
}

// execute runs the innermost frame, up to and including its next call or return.
func (s *State) execute() {
	f := s.frame()
	code := f.function.prototype.code
	r := s.stack[f.base:]
	o := operands{registers: r, constants: f.function.prototype.constants}
	for {
		in := &code[f.pc]
		f.pc++
		s.Work(1)
		switch in.op {
		case opMove:
			r[in.a] = o.value(in.b)
			continue
		case opGetUpvalue:
			r[in.a] = *f.function.upvalues[in.b].value
			continue
		case opSetUpvalue:
			*f.function.upvalues[in.b].value = o.value(in.c)
			continue
		case opGetGlobal:
			if v := s.globals.Get(o.value(in.b)); !v.IsNil() {
				r[in.a] = v
				continue
			}
		case opGetIndex:
			if t := o.value(in.b).Table(); t != nil && t.meta == nil {
				r[in.a] = t.Get(o.value(in.c))
				continue
			}
		case opSetIndex:
			if t := o.value(in.a).Table(); t != nil && t.meta == nil {
				t.Set(o.value(in.b), o.value(in.c))
				continue
			}
		case opAdd, opSubtract, opMultiply, opDivide, opModulo, opNegate:
			if x, y := o.value(in.b), o.value(in.c); x.IsNumber() && y.IsNumber() {
				r[in.a] = Number(calculate(in.op, x.number, y.number))
				continue
			}
		case opJump:
			f.pc = int(in.a)
			continue
		case opTest:
			f.branch(in, o.value(in.b).IsTrue())
			continue
		case opEqual:
			if x := o.value(in.b); x.Table() == nil {
				f.branch(in, s.RawEqual(x, o.value(in.c)))
				continue
			}
		case opLess, opLessEqual:
			if x, y := o.value(in.b), o.value(in.c); x.IsNumber() && y.IsNumber() {
				f.branch(in, x.number < y.number || in.op == opLessEqual && x.number == y.number)
				continue
			}
		case opForNext:
			f.branch(in, advanceCounter(r[in.b:]))
			continue
		case opIterated:
			r[in.b+2] = r[in.b+3]
			f.branch(in, !r[in.b+3].IsNil())
			continue
		case opCall, opTailCall, opIterate, opReturn:
			s.executeCall(in, f.base)
			return
		}
		s.executeGeneral(in, &o, f.base)
		return
	}
}

func (f *frame) branch(in *instruction, outcome bool) {
	if outcome == in.when {
		f.pc = int(in.a)
	}
}

func (s *State) executeCall(in *instruction, base int) {
	at := base + int(in.a)
	switch in.op {
	case opCall:
		s.endList(at+1, in.b)
		s.call(at, int(in.c))
	case opTailCall:
		s.endList(at+1, in.b)
		s.tailCall(at)
	case opIterate:
		at = base + int(in.b) + loopRegisters
		s.moveValues(at, at-loopRegisters, loopRegisters, loopRegisters)
		s.call(at, int(in.c))
	case opReturn:
		s.endList(at, in.b)
		s.closeUpvalues(base)
		s.finish(at, s.top-at)
	}
}

// endList sets s.top to the end of a list of values. With allValues, the previous instruction has done that.
func (s *State) endList(from int, count int32) {
	if count != allValues {
		s.top = from + int(count)
	}
}

func (s *State) executeGeneral(in *instruction, o *operands, base int) {
	at := base + int(in.a)
	switch in.op {
	case opSetGlobal:
		s.setIndex(s.globals.Value(), o.value(in.b), o.value(in.c), noRegister)
	case opSetIndex:
		s.setIndex(o.value(in.a), o.value(in.b), o.value(in.c), in.a)
	case opSetItems:
		s.endList(at+1, in.b)
		s.setItems(at, int(in.c))
	case opEqual, opLess, opLessEqual:
		outcome := s.compare(in.op, o.value(in.b), o.value(in.c))
		s.frame().branch(in, outcome)
	case opForBegin:
		s.beginCounter(o.registers[in.b:])
		s.frame().pc = int(in.a)
	case opVarargs:
		count := s.frame().varargs
		s.ensureStack(at + count)
		s.moveValues(at, base-count, count, int(in.c))
	case opClose:
		s.closeUpvalues(at)
	default:
		result := s.evaluate(in, o, base)
		s.stack[at] = result
	}
}

// evaluate returns the value that an instruction writes to R[a].
func (s *State) evaluate(in *instruction, o *operands, base int) Value {
	switch in.op {
	case opGetGlobal:
		return s.Index(s.globals.Value(), o.value(in.b))
	case opGetIndex:
		return s.index(o.value(in.b), o.value(in.c), in.b)
	case opMethod:
		o.registers[in.a+1] = o.value(in.b)
		return s.index(o.value(in.b), o.value(in.c), in.b)
	case opNewTable:
		return s.NewTable(int(in.b), int(in.c)).Value()
	case opNot:
		return Bool(!o.value(in.b).IsTrue())
	case opLength:
		return s.length(o.value(in.b), in.b)
	case opConcat:
		return s.concat(base, base+int(in.b), base+int(in.c))
	case opArgTable:
		return s.argTable(s.stack[base-s.frame().varargs : base])
	case opClosure:
		return s.newClosure(s.frame().prototype().functions[in.b])
	}
	return s.arithmetic(in, o.value(in.b), o.value(in.c))
}

// setItems moves the values above a new table into it, after the items that it has.
func (s *State) setItems(at, stored int) {
	t := s.stack[at].Table()
	items := s.stack[at+1 : s.top]
	if stored+len(items) > len(t.array) {
		t.resize(stored+len(items), len(t.nodes))
	}
	copy(t.array[stored:], items)
	clear(items)
}

func (s *State) argTable(varargs []Value) Value {
	key := s.NewString("n")
	t := s.NewTable(len(varargs), 1)
	copy(t.array, varargs)
	t.Set(key, Int(len(varargs)))
	return t.Value()
}

// loopRegisters is the number of hidden registers of a for loop. Its variables follow them.
const loopRegisters = 3

// beginCounter sets the counter one step back. With fractions, that rounds as in Lua 5.1.
func (s *State) beginCounter(loop []Value) {
	for i, name := range [loopRegisters]string{"initial value", "limit", "step"} {
		f, ok := s.ToNumber(loop[i])
		if !ok {
			s.fail("'for' %s must be a number", name)
		}
		loop[i] = Number(f)
	}
	loop[0].number -= loop[2].number
}

// advanceCounter reports whether the loop continues.
func advanceCounter(loop []Value) bool {
	step := loop[2].number
	loop[0].number += step
	loop[3] = loop[0]
	if step > 0 {
		return loop[0].number <= loop[1].number
	}
	return loop[0].number >= loop[1].number
}
