package lua

import (
	"fmt"
	"slices"
	"strconv"
)

// raiseSteps is the number of instructions that take as long as a panic.
const raiseSteps = 32

// Error is an error of Lua, which a script can catch.
type Error struct {
	Value Value // valid during the run
	Line  int   // in the innermost Lua function; 0 if there was none
}

func (e *Error) Error() string { return e.Value.String() }

// abort is the panic that ends a run.
type abort struct{ err error }

// Abort ends the run. A script cannot catch that.
func (s *State) Abort(err error) { panic(abort{err}) }

// Raise raises a value as an error.
func (s *State) Raise(v Value) {
	s.Work(raiseSteps)
	raised := &Error{Value: v}
	for _, f := range slices.Backward(s.frames) {
		if f.prototype() != nil {
			raised.Line = f.line()
			break
		}
	}
	panic(raised)
}

// RaiseAt raises a message with the position of a function in front. Level 0 is the running function, and 1 its caller.
func (s *State) RaiseAt(level int, message string) {
	position := s.position(level)
	s.Raise(s.MakeString(len(position)+len(message), func() string { return position + message }))
}

// position returns a text such as "user_script:7: ". Builtins have none, nor have functions that ended in a tail call.
func (s *State) position(level int) string {
	for i := len(s.frames) - 1; i > 0 && level >= 0; i-- {
		f := &s.frames[i]
		if level == 0 && f.prototype() != nil {
			return f.prototype().chunk + ":" + strconv.Itoa(f.line()) + ": "
		}
		s.Work(1)
		level -= 1 + f.tailCalls
	}
	return ""
}

// fail raises an error of an operator.
func (s *State) fail(format string, args ...any) { s.RaiseAt(0, fmt.Sprintf(format, args...)) }

// noRegister stands for an operand that is in no register.
const noRegister = -1

// failType raises the error for an operand of the wrong type, with its name if it has one.
func (s *State) failType(action string, v Value, register int32) {
	if name, ok := s.frame().operandName(register); ok {
		s.fail("attempt to %s %s '%s' (a %s value)", action, name.origin, name.name, v.Kind())
	}
	s.fail("attempt to %s a %s value", action, v.Kind())
}

// Try calls body, and returns the error that it has raised, or nil. After an error, the stack has its earlier height.
func (s *State) Try(body func()) *Error {
	frames := len(s.frames)
	top := s.top
	nested := s.nested
	cause := recovered(body)
	if cause == nil {
		return nil
	}
	raised, ok := cause.(*Error)
	if !ok {
		panic(cause)
	}
	s.closeUpvalues(top)
	s.frames = s.frames[:frames]
	s.top = top
	s.nested = nested
	return raised
}

func recovered(body func()) (cause any) {
	defer func() { cause = recover() }()
	body()
	return nil
}
