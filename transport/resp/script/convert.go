package script

import (
	"bytes"
	"strconv"

	lua "github.com/yuin/gopher-lua"
)

// lua returns what a script gets of the first answer in b, and the answers after it.
func (c call) lua(b []byte) (v lua.LValue, rest []byte) {
	line, rest, _ := bytes.Cut(b, []byte("\r\n"))
	kind, text := line[0], line[1:]
	switch kind {
	case '+':
		return c.status(text), rest
	case '-':
		return c.failure(string(text)), rest
	}
	n, _ := strconv.Atoi(string(text)) // 0 if there is no number
	switch {
	case kind == ':':
		return lua.LNumber(n), rest
	case kind == ',':
		f, _ := parseNumber(string(text)) // the host has written it
		return c.field("double", lua.LNumber(f)), rest
	case kind == '_' || n < 0:
		if c.proto == 3 {
			return lua.LNil, rest
		}
		return lua.LFalse, rest // so that lists have no holes
	case kind == '$':
		return c.text(string(rest[:n])), rest[n+2:]
	case kind == '=':
		return c.text(string(rest[len("txt:"):n])), rest[n+2:]
	case kind == '*':
		list := c.newList(n)
		for i := range n {
			v, rest = c.lua(rest)
			list.RawSetInt(i+1, v)
		}
		return list, rest
	}
	t := c.newTable(0, n)
	for range n {
		var key lua.LValue
		key, rest = c.lua(rest)
		v = lua.LTrue
		if kind == '%' {
			v, rest = c.lua(rest)
		}
		t.RawSet(key, v)
	}
	if kind == '%' {
		return c.field("map", t), rest
	}
	return c.field("set", t), rest
}

// status returns the table of a status reply. Equal replies in a row share one, unless the script has changed it. Otherwise a loop of
// SET would use up the memory.
func (c call) status(text []byte) *lua.LTable {
	if t := c.lastStatus; t != nil && t.Metatable == lua.LNil {
		key, value := t.Next(lua.LNil)
		if old, isText := value.(lua.LString); isText && string(old) == string(text) && key == lua.LString("ok") {
			if next, _ := t.Next(key); next == lua.LNil {
				return t
			}
		}
	}
	c.lastStatus = c.field("ok", c.text(string(text)))
	return c.lastStatus
}

// field makes a table of one field.
func (c call) field(name string, v lua.LValue) *lua.LTable {
	t := c.newTable(0, 1)
	t.RawSetString(name, v)
	return t
}

// failure makes the table that stands for the error of a command.
func (c call) failure(text string) *lua.LTable { return c.field("err", c.text(text)) }

// errTooNested is the answer if a script's result has too many levels.
const errTooNested = Failure("ERR reached lua stack limit")

// value converts the result of a script. It asks for memory again, because a table may be in the
// result many times.
func (s *sandbox) value(v lua.LValue, depth int) Value {
	if !s.budget.take(slotCost) || !s.budget.spend(1) {
		return nil
	}
	switch v := v.(type) {
	case lua.LString:
		s.budget.take(2 * len(v))
		return string(v)
	case lua.LNumber:
		return integer(float64(v))
	case lua.LBool:
		switch {
		case s.proto == 3:
			return bool(v)
		case bool(v):
			return int64(1)
		}
	case *lua.LTable:
		if depth == maxNested {
			return errTooNested
		}
		return s.tableValue(v, depth+1)
	}
	return nil
}

// integer drops the fraction. For a number that is too large, it returns the same as Redis.
func integer(f float64) int64 {
	if f != f || f >= 1<<63 || f < -1<<63 {
		return -1 << 63
	}
	return int64(f)
}

func (s *sandbox) tableValue(t *lua.LTable, depth int) Value {
	if text, ok := t.RawGetString("err").(lua.LString); ok {
		s.budget.take(2 * len(text))
		return Failure(text)
	}
	if text, ok := t.RawGetString("ok").(lua.LString); ok {
		s.budget.take(2 * len(text))
		return Status(text)
	}
	if n, ok := t.RawGetString("double").(lua.LNumber); ok {
		return Double(n)
	}
	if pairs, ok := t.RawGetString("map").(*lua.LTable); ok {
		m := Map{}
		for key, v := pairs.Next(lua.LNil); key != lua.LNil && s.budget.take(keyCost); key, v = pairs.Next(key) {
			m = append(m, Pair{s.value(key, depth), s.value(v, depth)})
		}
		return m
	}
	if members, ok := t.RawGetString("set").(*lua.LTable); ok {
		set := Set{}
		for key, _ := members.Next(lua.LNil); key != lua.LNil && s.budget.take(keyCost); key, _ = members.Next(key) {
			set = append(set, s.value(key, depth))
		}
		return set
	}
	list := Array{}
	if n := t.Len(); s.budget.take(stringCost + n*slotCost) {
		list = make(Array, 0, n)
	}
	for i := 1; s.budget.over == nil; i++ {
		v := t.RawGet(lua.LNumber(i))
		if v == lua.LNil {
			break
		}
		list = append(list, s.value(v, depth))
	}
	return list
}
