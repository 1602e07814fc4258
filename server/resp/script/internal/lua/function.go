package lua

import "slices"

// builtinSize is the memory that a builtin may keep in Go's variables, in bytes.
const builtinSize = 96

// function is a closure of Lua, or a builtin.
type function struct {
	prototype *prototype
	builtin   Builtin
	upvalues  []*upvalue
	serial    uint32
	mark      mark
}

// upvalue is a local variable that closures share. It is open while the variable is on the stack, and closed afterwards.
type upvalue struct {
	value  *Value // in the stack, or &closed
	closed Value
	index  int // in the stack
	mark   mark
}

// NewBuiltin returns a function. kept lists the values that it refers to, so that their memory counts.
func (s *State) NewBuiltin(builtin Builtin, kept ...Value) Value {
	s.Allocate(functionSize + builtinSize + len(kept)*(pointerSize+upvalueSize))
	f := &function{builtin: builtin, serial: s.nextSerial()}
	for _, v := range kept {
		u := &upvalue{closed: v}
		u.value = &u.closed
		f.upvalues = append(f.upvalues, u)
	}
	return Value{ref: f}
}

// Load returns the main function of a program.
func (s *State) Load(p *Program) Value { return s.newClosure(p.main) }

// newClosure makes a function that is defined in the running one.
func (s *State) newClosure(p *prototype) Value {
	s.Allocate(functionSize + len(p.captures)*(pointerSize+upvalueSize))
	outer := s.frame()
	f := s.recycler.functions.take()
	f.prototype = p
	f.serial = s.nextSerial()
	f.upvalues = s.recycler.captures.take(len(p.captures))
	for i, c := range p.captures {
		if c.isLocal {
			f.upvalues[i] = s.openUpvalue(outer.base + int(c.index))
		} else {
			f.upvalues[i] = outer.function.upvalues[c.index]
		}
	}
	return Value{ref: f}
}

func (s *State) openUpvalue(index int) *upvalue {
	at, found := slices.BinarySearchFunc(s.open, index, func(u *upvalue, index int) int { return u.index - index })
	if !found {
		u := s.recycler.upvalues.take()
		u.value = &s.stack[index]
		u.index = index
		s.open = slices.Insert(s.open, at, u)
	}
	return s.open[at]
}

// closeUpvalues moves the shared variables from an index on out of the stack.
func (s *State) closeUpvalues(from int) {
	for last := len(s.open) - 1; last >= 0 && s.open[last].index >= from; last-- {
		u := s.open[last]
		u.closed = *u.value
		u.value = &u.closed
		s.open[last] = nil
		s.open = s.open[:last]
	}
}
