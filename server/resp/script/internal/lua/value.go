package lua

import (
	"fmt"
	"math"
	"strconv"
)

// Kind is the type of a value.
type Kind uint8

// The types of Lua. There are no threads, and the only userdata is [Null].
const (
	NilKind Kind = iota
	BoolKind
	NumberKind
	StringKind
	TableKind
	FunctionKind
	NullKind
)

// String returns the name that Lua's function type gives.
func (k Kind) String() string {
	return [...]string{"nil", "boolean", "number", "string", "table", "function", "userdata"}[k]
}

// Value is a value of Lua. The zero Value is nil. Numbers and booleans need no allocation.
type Value struct {
	ref    any // nil, bool, numberTag, nullTag, *text, *Table or *function
	number float64
}

type (
	numberTag struct{}
	nullTag   struct{}
)

// Nil returns nil.
func Nil() Value { return Value{} }

// Null returns the userdata that stands for JSON's null.
func Null() Value { return Value{ref: nullTag{}} }

// Bool returns a boolean.
func Bool(b bool) Value { return Value{ref: b} }

// Number returns a number.
func Number(f float64) Value { return Value{ref: numberTag{}, number: f} }

// Int returns a whole number.
func Int(n int) Value { return Number(float64(n)) }

// Constant returns a string that belongs to no run. Its memory is not counted, and states may share it.
func Constant(s string) Value {
	return Value{ref: &text{bytes: s, hash: hashString(s), mark: permanent}}
}

// NewString counts the memory of a string, and returns it. The string must not be a part of a longer one, which would stay alive
// uncounted: see [State.CopyString].
func (s *State) NewString(bytes string) Value {
	s.Allocate(textSize + len(bytes))
	return s.newText(bytes)
}

// newText is NewString for memory that is already counted.
func (s *State) newText(bytes string) Value {
	t := s.recycler.texts.take()
	t.bytes = bytes
	return Value{ref: t}
}

// Kind returns the type of v.
func (v Value) Kind() Kind {
	switch v.ref.(type) {
	case bool:
		return BoolKind
	case numberTag:
		return NumberKind
	case *text:
		return StringKind
	case *Table:
		return TableKind
	case *function:
		return FunctionKind
	case nullTag:
		return NullKind
	}
	return NilKind
}

// IsNil reports whether v is nil.
func (v Value) IsNil() bool { return v.ref == nil }

// IsTrue reports whether v is neither nil nor false.
func (v Value) IsTrue() bool {
	if b, ok := v.ref.(bool); ok {
		return b
	}
	return v.ref != nil
}

// IsNumber reports whether v is a number.
func (v Value) IsNumber() bool {
	_, ok := v.ref.(numberTag)
	return ok
}

// IsString reports whether v is a string.
func (v Value) IsString() bool {
	_, ok := v.ref.(*text)
	return ok
}

// HasText reports whether Lua accepts v in place of a string.
func (v Value) HasText() bool { return v.IsString() || v.IsNumber() }

// Float returns the number in v, or 0 for another type.
func (v Value) Float() float64 { return v.number }

// Table returns the table in v, or nil for another type.
func (v Value) Table() *Table {
	t, _ := v.ref.(*Table)
	return t
}

// String is Lua's tostring, without metamethods. Tables and functions show their serial number in place of an address.
func (v Value) String() string {
	switch ref := v.ref.(type) {
	case *text:
		return ref.bytes
	case numberTag:
		return FormatNumber(v.number, Precision)
	case bool:
		return strconv.FormatBool(ref)
	case *Table:
		return fmt.Sprintf("table: 0x%012x", ref.serial)
	case *function:
		return fmt.Sprintf("function: 0x%012x", ref.serial)
	case nullTag:
		return "userdata: (nil)"
	}
	return "nil"
}

// text is a string. Strings are not interned, so equal strings can be different objects.
type text struct {
	bytes string
	hash  uint32 // 0 until the string is used as a key
	mark  mark
}

// hashString is the hash function of Redis's Lua. It decides the order of pairs.
func hashString(s string) uint32 {
	hash := uint32(len(s))
	for i := len(s) - 1; i >= 0; i-- {
		hash ^= hash<<5 + hash>>2 + uint32(s[i])
	}
	return hash
}

func hashNumber(f float64) uint32 {
	if f == 0 { // also -0
		return 0
	}
	bits := math.Float64bits(f)
	return uint32(bits) + uint32(bits>>32)
}
