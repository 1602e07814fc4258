package script

import (
	"bytes"
	"strconv"

	"github.com/ringraft/ringraft/server/resp/script/internal/lua"
)

const (
	// maxNested is the maximum depth of a script's result. Deeper tables become errTooNested.
	maxNested    = 8000
	errTooNested = Failure("ERR reached lua stack limit")
	// answerSize is the memory of one Value, in bytes, without its text.
	answerSize = 40
)

// luaValue converts the first reply in b, and returns the replies after it.
func (s *sandbox) luaValue(b []byte) (v lua.Value, rest []byte) {
	if len(b) == 0 {
		b = s.nextPart()
	}
	line, rest, _ := bytes.Cut(b, []byte("\r\n"))
	kind, text := line[0], line[1:]
	switch kind {
	case '+':
		return field(s.state, "ok", s.state.StringOf(text)), rest
	case '-':
		return failure(s.state, string(text)), rest
	case ',':
		f, _ := lua.ParseNumber(string(text)) // the host has written it
		return field(s.state, "double", lua.Number(f)), rest
	}
	n, _ := strconv.Atoi(string(text)) // 0 if there is no number
	switch {
	case kind == ':':
		return lua.Int(n), rest
	case kind == '_' || n < 0:
		if s.proto == 3 {
			return lua.Nil(), rest
		}
		return lua.Bool(false), rest // so that lists have no holes
	case kind == '$':
		return s.stringOf(rest[:n]), rest[n+2:]
	case kind == '=':
		format, content, _ := bytes.Cut(rest[:n], []byte(":"))
		v = field(s.state, "string", s.state.StringOf(content))
		v.Table().Set(s.state.NewString("format"), s.state.StringOf(format))
		return field(s.state, "verbatim_string", v), rest[n+2:]
	case kind == '*':
		return s.luaList(n, rest)
	case kind == '%':
		return s.luaPairs("map", n, rest)
	}
	return s.luaPairs("set", n, rest)
}

func (s *sandbox) luaList(n int, b []byte) (v lua.Value, rest []byte) {
	capacity := lua.PowerOfTwo(n)
	inParts := s.beginList(n, b)
	if inParts {
		capacity = n
	}
	list := s.state.NewTable(capacity, 0)
	for i := range n {
		s.state.Work(1)
		v, b = s.luaValue(b)
		list.SetItem(i+1, v)
	}
	return list.Value(), b
}

// luaPairs converts a map or a set.
func (s *sandbox) luaPairs(kind string, n int, b []byte) (v lua.Value, rest []byte) {
	s.beginList(n, b)
	t := s.state.NewTable(0, 0)
	for range n {
		var key lua.Value
		key, b = s.luaValue(b)
		v = lua.Bool(true)
		if kind == "map" {
			v, b = s.luaValue(b)
		}
		t.Set(key, v)
	}
	return field(s.state, kind, t.Value()), b
}

// field makes a table of one field.
func field(state *lua.State, name string, v lua.Value) lua.Value {
	t := state.NewTable(0, 1)
	t.Set(state.NewString(name), v)
	return t.Value()
}

// failure makes the table that stands for the error of a command.
func failure(state *lua.State, text string) lua.Value {
	return field(state, "err", state.NewString(text))
}

// answer converts the result of a script. It counts the memory again, because a table or string may be in the result many times.
func (s *sandbox) answer(v lua.Value, depth int) Value {
	s.state.Allocate(answerSize)
	s.state.Work(1)
	switch v.Kind() {
	case lua.StringKind:
		return s.answerText(v)
	case lua.NumberKind:
		return lua.Truncate(v.Float())
	case lua.BoolKind:
		switch {
		case s.proto == 3:
			return v.IsTrue()
		case v.IsTrue():
			return int64(1)
		}
	case lua.TableKind:
		if depth == maxNested {
			return errTooNested
		}
		return s.tableAnswer(v.Table(), depth+1)
	}
	return nil
}

func (s *sandbox) answerText(v lua.Value) string {
	s.offer(len(v.String()))
	s.state.Allocate(len(v.String()))
	return v.String()
}

func (s *sandbox) tableAnswer(t *lua.Table, depth int) Value {
	if scalar := s.scalarAnswer(t); scalar != nil {
		return scalar
	}
	if pairs := t.Field("map").Table(); pairs != nil {
		m := Map{}
		for key, v := range pairs.All {
			m = append(m, Pair{s.answer(key, depth), s.answer(v, depth)})
		}
		return m
	}
	if members := t.Field("set").Table(); members != nil {
		set := Set{}
		for key := range members.All {
			set = append(set, s.answer(key, depth))
		}
		return set
	}
	list := make(Array, 0, min(t.Len(), 16)) // a table with holes can claim any length
	for i := 1; !t.Item(i).IsNil(); i++ {
		list = append(list, s.answer(t.Item(i), depth))
	}
	return list
}

// scalarAnswer converts a table such as {ok = "OK"}. It returns nil for other tables.
func (s *sandbox) scalarAnswer(t *lua.Table) Value {
	if text := t.Field("err"); text.IsString() {
		return Failure(s.answerText(text))
	}
	if text := t.Field("ok"); text.IsString() {
		return Status(s.answerText(text))
	}
	if n := t.Field("double"); n.IsNumber() {
		return Double(n.Float())
	}
	if digits := t.Field("big_number"); digits.IsString() {
		return s.answerText(digits)
	}
	verbatim := t.Field("verbatim_string").Table()
	if verbatim != nil && verbatim.Field("format").IsString() && verbatim.Field("string").IsString() {
		return s.answerText(verbatim.Field("string"))
	}
	return nil
}
