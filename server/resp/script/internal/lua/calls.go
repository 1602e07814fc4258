package lua

// A call has this layout on the stack: the function, its arguments, and then its other registers. A function with "..." leaves its
// arguments where they are, and copies the named ones above them. The results replace the function.
//
// A call of Lua from Lua only adds a frame. Go's stack grows only when a builtin or an operator calls a function.

const (
	// MaxCalls is the depth of calls.
	MaxCalls = 20_000
	// MaxNested is the depth of calls through builtins and metamethods.
	MaxNested = 200
	// allValues is a number of arguments or results: all up to State.top.
	allValues = -1
)

// frame is a call that has not returned.
type frame struct {
	function  *function // nil for the host
	at        int       // the function's index in the stack
	base      int       // the index of its first register or argument
	wanted    int       // results
	pc        int       // the next instruction
	varargs   int       // the number of values of "...", which are below base
	tailCalls int       // the number of frames that this one has replaced
	held      int       // the bytes that it has allocated. They count as live unless it is a Lua function
}

// prototype returns nil for a builtin and for the host.
func (f *frame) prototype() *prototype {
	if f.function == nil {
		return nil
	}
	return f.function.prototype
}

func (f *frame) line() int { return int(f.prototype().lines[max(f.pc-1, 0)]) }

// frame returns the running call. The pointer is valid until the next call.
func (s *State) frame() *frame { return &s.frames[len(s.frames)-1] }

// ceiling returns the index from which on the stack is unused.
func (s *State) ceiling() int {
	f := s.frame()
	if p := f.prototype(); p != nil {
		return max(s.top, f.base+p.registers)
	}
	return s.top
}

func (s *State) ensureStack(size int) {
	if size > len(s.stack) {
		s.growStack(size)
	}
}

func (s *State) growStack(size int) {
	size = max(size, 2*len(s.stack))
	s.allocateStack((size - len(s.stack)) * valueSize)
	stack := make([]Value, size)
	copy(stack, s.stack)
	s.stack = stack
	for _, u := range s.open {
		u.value = &stack[u.index]
	}
}

// allocateStack counts memory that belongs to the state, not to the running builtin.
func (s *State) allocateStack(bytes int) {
	s.Allocate(bytes)
	s.Release(bytes)
}

func (s *State) growFrames() {
	const outer = 2 // the host and the main function
	if len(s.frames) == MaxCalls+outer {
		s.fail("stack overflow (the limit is %d calls)", MaxCalls)
	}
	size := min(2*len(s.frames), MaxCalls+outer)
	s.allocateStack((size - len(s.frames)) * frameSize)
	s.frames = append(make([]frame, 0, size), s.frames...)
}

// Push adds values to the stack, and returns their number.
func (s *State) Push(values ...Value) int {
	s.ensureStack(s.top + len(values))
	for _, v := range values {
		s.stack[s.top] = v
		s.top++
	}
	return len(values)
}

// Pop removes n values from the stack.
func (s *State) Pop(n int) { s.top -= n }

// Invoke calls a function, and returns its first result.
func (s *State) Invoke(f Value, args ...Value) Value {
	top := s.top
	at := s.callNested(f, args, 1)
	s.top = top
	return s.stack[at]
}

// InvokeAll calls a function, pushes its results, and returns their number.
func (s *State) InvokeAll(f Value, args ...Value) int {
	at := s.callNested(f, args, allValues)
	return s.top - at
}

// callNested runs a function to its end, and returns the index of its results.
func (s *State) callNested(f Value, args []Value, wanted int) int {
	if s.nested > MaxNested {
		s.fail("C stack overflow (the limit is %d calls)", MaxNested)
	}
	s.Work(1 + len(args)/visitedPerStep)
	at := s.ceiling()
	s.top = at
	s.Push(f)
	s.Push(args...)
	s.nested++
	depth := len(s.frames)
	s.call(at, wanted)
	for len(s.frames) > depth {
		s.execute()
	}
	s.nested--
	return at
}

// call calls the value at an index with the arguments up to s.top. It runs a builtin to its end. For a Lua function, it only adds the frame.
func (s *State) call(at, wanted int) {
	f := s.callable(at)
	if len(s.frames) == cap(s.frames) {
		s.growFrames()
	}
	if f.builtin == nil {
		s.enter(f, at, wanted)
		return
	}
	s.frames = append(s.frames, frame{function: f, at: at, base: at + 1, wanted: wanted})
	results := f.builtin(Call{State: s, base: at + 1, count: s.top - at - 1})
	s.finish(s.top-results, results)
}

// callable returns the function at an index. Another value becomes the first argument of its __call.
func (s *State) callable(at int) *function {
	v := s.stack[at]
	if f, ok := v.ref.(*function); ok {
		return f
	}
	handler := s.Metafield(v, "__call")
	f, ok := handler.ref.(*function)
	if !ok {
		s.failCall(v, at)
	}
	s.Push(Value{})
	copy(s.stack[at+1:s.top], s.stack[at:])
	s.stack[at] = handler
	return f
}

func (s *State) failCall(v Value, at int) {
	register := int32(at - s.frame().base)
	if name, _ := s.frame().operandName(register); name.name == iteratorName {
		register = noRegister
	}
	s.failType("call", v, register)
}

// enter adds the frame of a Lua function.
func (s *State) enter(f *function, at, wanted int) {
	p := f.prototype
	s.ensureStack(s.top + p.parameters + p.registers)
	base := at + 1
	for ; s.top < base+p.parameters; s.top++ {
		s.stack[s.top] = Value{}
	}
	varargs := 0
	if p.isVariadic {
		named := s.stack[base : base+p.parameters]
		varargs = s.top - base - len(named)
		base = s.top
		copy(s.stack[base:], named)
		clear(named)
	}
	s.frames = append(s.frames, frame{function: f, at: at, base: base, wanted: wanted, varargs: varargs})
}

// tailCall replaces the running function with the one at an index. A builtin is called as usual, since its errors need their caller.
func (s *State) tailCall(at int) {
	f := s.callable(at)
	if f.builtin != nil {
		s.call(at, allValues)
		return
	}
	old := *s.frame()
	s.closeUpvalues(old.base)
	s.top = old.at + copy(s.stack[old.at:], s.stack[at:s.top])
	s.frames = s.frames[:len(s.frames)-1]
	s.enter(f, old.at, old.wanted)
	s.frame().tailCalls = old.tailCalls + 1
}

// finish ends the running call, whose results begin at an index.
func (s *State) finish(from, count int) {
	f := s.frame()
	s.moveValues(f.at, from, count, f.wanted)
	s.frames = s.frames[:len(s.frames)-1]
}

// moveValues copies count values within the stack, cuts or pads them to the wanted number, and sets s.top to their end.
func (s *State) moveValues(to, from, count, wanted int) {
	if wanted == allValues {
		wanted = count
		s.Work(count / visitedPerStep)
	}
	for i := range wanted {
		if i < count {
			s.stack[to+i] = s.stack[from+i]
		} else {
			s.stack[to+i] = Value{}
		}
	}
	s.top = to + wanted
}
