package lua

import (
	"math"
	"strings"

	"github.com/ringraft/ringraft/server/resp/script/internal/rounded"
)

// maxMetaChain bounds a chain of __index or __newindex tables.
const maxMetaChain = 100

// Metatable returns the metatable of a value, or nil.
func (s *State) Metatable(v Value) *Table {
	switch ref := v.ref.(type) {
	case *Table:
		return ref.meta
	case *text:
		return s.stringMeta
	}
	return nil
}

// Metafield returns a field of a value's metatable, or nil.
func (s *State) Metafield(v Value, name string) Value {
	if meta := s.Metatable(v); meta != nil {
		return meta.Field(name)
	}
	return Value{}
}

// Index is object[key].
func (s *State) Index(object, key Value) Value { return s.index(object, key, noRegister) }

func (s *State) index(object, key Value, register int32) Value {
	for range maxMetaChain {
		t := object.Table()
		if t != nil {
			if v := t.Get(key); !v.IsNil() {
				return v
			}
		}
		handler := s.Metafield(object, "__index")
		switch {
		case handler.IsNil() && t != nil:
			return Value{}
		case handler.IsNil():
			s.failType("index", object, register)
		case handler.Kind() == FunctionKind:
			return s.Invoke(handler, object, key)
		}
		s.Work(1)
		object = handler
		register = noRegister
	}
	s.fail("loop in gettable")
	return Value{}
}

func (s *State) setIndex(object, key, value Value, register int32) {
	for range maxMetaChain {
		t := object.Table()
		if t == nil {
			s.failType("index", object, register)
		}
		t.checkWritable()
		slot := t.slot(key)
		handler := s.Metafield(object, "__newindex")
		switch {
		case !slot.IsNil() || handler.IsNil():
			*slot = value
			return
		case handler.Kind() == FunctionKind:
			s.Invoke(handler, object, key, value)
			return
		}
		s.Work(1)
		object = handler
		register = noRegister
	}
	s.fail("loop in settable")
}

func (s *State) length(v Value, register int32) Value {
	switch ref := v.ref.(type) {
	case *text:
		return Int(len(ref.bytes))
	case *Table:
		return Int(ref.Len())
	}
	s.failType("get length of", v, register)
	return Value{}
}

func calculate(op opcode, x, y float64) float64 {
	switch op {
	case opAdd:
		return x + y
	case opSubtract:
		return x - y
	case opMultiply:
		return x * y
	case opDivide:
		return x / y
	case opModulo:
		return x - float64(math.Floor(x/y)*y) // the conversion forbids a fused multiply-add
	case opPower:
		return rounded.Pow(x, y)
	}
	return -x
}

func (s *State) arithmetic(in *instruction, left, right Value) Value {
	x, leftOK := s.ToNumber(left)
	y, rightOK := s.ToNumber(right)
	if leftOK && rightOK {
		return Number(calculate(in.op, x, y))
	}
	event := [...]string{"__add", "__sub", "__mul", "__div", "__mod", "__pow", "__unm"}[in.op-opAdd]
	handler := s.eitherHandler(left, right, event)
	switch {
	case handler.IsNil() && leftOK:
		s.failType("perform arithmetic on", right, in.c)
	case handler.IsNil():
		s.failType("perform arithmetic on", left, in.b)
	}
	return s.Invoke(handler, left, right)
}

// eitherHandler returns the metamethod of the left operand, or else that of the right one.
func (s *State) eitherHandler(left, right Value, event string) Value {
	if handler := s.Metafield(left, event); !handler.IsNil() {
		return handler
	}
	return s.Metafield(right, event)
}

// commonHandler returns a metamethod if both operands have the same.
func (s *State) commonHandler(left, right Value, event string) (Value, bool) {
	handler := s.Metafield(left, event)
	return handler, !handler.IsNil() && s.RawEqual(handler, s.Metafield(right, event))
}

// RawEqual is == without metamethods.
func (s *State) RawEqual(left, right Value) bool {
	switch x := left.ref.(type) {
	case numberTag:
		return right.IsNumber() && left.number == right.number
	case *text:
		y, ok := right.ref.(*text)
		return ok && (x == y || s.sameBytes(x.bytes, y.bytes))
	}
	return left.ref == right.ref
}

func (s *State) sameBytes(x, y string) bool {
	if len(x) != len(y) {
		return false
	}
	s.fuel -= len(x) / copiedPerStep
	return x == y
}

// Less is the operator <.
func (s *State) Less(left, right Value) bool { return s.compare(opLess, left, right) }

func (s *State) compare(op opcode, left, right Value) bool {
	switch {
	case op == opEqual:
		if s.RawEqual(left, right) {
			return true
		}
		handler, ok := s.commonHandler(left, right, "__eq")
		return ok && s.Invoke(handler, left, right).IsTrue()
	case left.IsNumber() && right.IsNumber():
		return left.number < right.number || op == opLessEqual && left.number == right.number
	case left.IsString() && right.IsString():
		x, y := left.String(), right.String()
		s.Work(min(len(x), len(y)) / copiedPerStep)
		order := strings.Compare(x, y)
		return order < 0 || op == opLessEqual && order == 0
	case left.Kind() != right.Kind():
		s.fail("attempt to compare %s with %s", left.Kind(), right.Kind())
	}
	if handler, ok := s.commonHandler(left, right, "__le"); ok && op == opLessEqual {
		return s.Invoke(handler, left, right).IsTrue()
	}
	handler, ok := s.commonHandler(left, right, "__lt")
	if !ok {
		s.fail("attempt to compare two %s values", left.Kind())
	}
	if op == opLessEqual {
		return !s.Invoke(handler, right, left).IsTrue()
	}
	return s.Invoke(handler, left, right).IsTrue()
}

// concat joins the values of the stack from first to last, beginning at the right. It overwrites them.
func (s *State) concat(base, first, last int) Value {
	for last > first {
		from := last
		for from > first && s.stack[from].HasText() && s.stack[from-1].HasText() {
			from--
		}
		var joined Value
		if from < last {
			joined = s.join(s.stack[from : last+1])
		} else {
			from--
			joined = s.concatByHandler(s.stack[from], s.stack[last], int32(from-base))
		}
		s.stack[from] = joined
		last = from
	}
	result := s.stack[first]
	s.stack[first] = Value{}
	return result
}

func (s *State) concatByHandler(left, right Value, leftRegister int32) Value {
	handler := s.eitherHandler(left, right, "__concat")
	switch {
	case handler.IsNil() && left.HasText():
		s.failType("concatenate", right, leftRegister+1)
	case handler.IsNil():
		s.failType("concatenate", left, leftRegister)
	}
	return s.Invoke(handler, left, right)
}

// join concatenates strings and numbers. Short results, such as keys, are built on Go's stack.
func (s *State) join(parts []Value) Value {
	var buffer [128]byte
	joined := buffer[:0]
	for _, part := range parts {
		t, isString := part.ref.(*text)
		switch {
		case !isString:
			joined = appendNumber(joined, part.number, Precision)
		case len(joined)+len(t.bytes) > len(buffer):
			return s.joinLong(parts)
		default:
			joined = append(joined, t.bytes...)
		}
	}
	return s.StringOf(joined)
}

func (s *State) joinLong(parts []Value) Value {
	texts := make([]string, 0, 8)
	size := 0
	for i, part := range parts {
		texts = append(texts, part.String())
		size += len(texts[i])
	}
	return s.MakeString(size, func() string { return strings.Join(texts, "") })
}
