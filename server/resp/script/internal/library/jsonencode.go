package library

import (
	"fmt"
	"math"
	"strings"

	"github.com/ringraft/ringraft/server/resp/script/internal/lua"
)

// encode is cjson.encode.
func (s *jsonSettings) encode(c lua.Call) int {
	if c.Count() != 1 {
		c.BadArg(1, "expected 1 argument")
	}
	e := encoder{Builder: c.NewBuilder(), jsonSettings: s, c: c}
	e.value(c.Arg(1), 0)
	return c.Push(e.Finish())
}

// encoder writes JSON.
type encoder struct {
	lua.Builder
	*jsonSettings
	c lua.Call
}

func (e *encoder) value(v lua.Value, depth int) {
	e.c.Work(1)
	switch v.Kind() {
	case lua.StringKind:
		e.text(v.String())
	case lua.NumberKind:
		e.number(v.Float())
	case lua.BoolKind:
		e.Add(v.String())
	case lua.TableKind:
		e.table(v.Table(), depth+1)
	case lua.NilKind, lua.NullKind:
		e.Add("null")
	default:
		e.c.Fail("Cannot serialise %s: type not supported", v.Kind())
	}
}

func (e *encoder) table(t *lua.Table, depth int) {
	if depth > min(e.encodeDepth, maxDocumentDepth) {
		e.c.Fail("Cannot serialise, excessive nesting (%d)", depth)
	}
	if n := e.listLength(t); n > 0 {
		e.list(t, n, depth)
	} else {
		e.object(t, depth)
	}
}

func (e *encoder) number(f float64) {
	isInvalid := math.IsInf(f, 0) || math.IsNaN(f)
	switch {
	case isInvalid && e.encodeInvalid == off:
		e.c.Fail("Cannot serialise number: must not be NaN or Inf")
	case isInvalid && e.encodeInvalid == asNull:
		e.Add("null")
	case math.IsNaN(f):
		e.Add("nan")
	default:
		e.Add(lua.FormatNumber(f, e.precision))
	}
}

// listLength returns the greatest index of a table that is written as a list. For an object, it is not positive.
func (e *encoder) listLength(t *lua.Table) int {
	last := 0
	items := 0
	for key := range t.All {
		switch index := key.Float(); {
		case index < 1 || index != math.Trunc(index):
			return 0
		case index > math.MaxInt32: // it overflows in Redis, so timestamps in milliseconds make an object
			last = math.MinInt32
		default:
			last = max(last, int(index))
		}
		items++
	}
	if e.sparseRatio == 0 || last <= e.sparseSafe || last <= items*e.sparseRatio {
		return last
	}
	if e.sparseConvert == off {
		e.c.Fail("Cannot serialise table: excessively sparse array")
	}
	return 0
}

func (e *encoder) list(t *lua.Table, n, depth int) {
	e.Add("[")
	for i := 1; i <= n; i++ {
		if i > 1 {
			e.Add(",")
		}
		e.value(t.Item(i), depth)
	}
	e.Add("]")
}

func (e *encoder) object(t *lua.Table, depth int) {
	e.Add("{")
	first := true
	for key, v := range t.All {
		if !first {
			e.Add(",")
		}
		first = false
		switch key.Kind() {
		case lua.StringKind:
			e.text(key.String())
		case lua.NumberKind:
			e.Add(`"`)
			e.number(key.Float())
			e.Add(`"`)
		default:
			e.c.Fail("Cannot serialise %s: table key must be a number or string", key.Kind())
		}
		e.Add(":")
		e.value(v, depth)
	}
	e.Add("}")
}

func (e *encoder) text(s string) {
	e.Add(`"`)
	e.c.Scan(len(s))
	from := 0
	for i := range len(s) {
		if escape := escapeOf(s[i]); escape != "" {
			e.Add(s[from:i])
			e.Add(escape)
			from = i + 1
		}
	}
	e.Add(s[from:])
	e.Add(`"`)
}

// The bytes in escaped are written as a backslash and the letter at the same place in escapes.
const (
	escaped = "\"\\/\b\f\n\r\t"
	escapes = `"\/bfnrt`
)

// escapeOf returns how a byte is written, or "" if it is written as it is.
func escapeOf(b byte) string {
	if b >= ' ' && b != '"' && b != '\\' && b != '/' && b != 127 {
		return ""
	}
	if i := strings.IndexByte(escaped, b); i >= 0 {
		return `\` + escapes[i:i+1]
	}
	return fmt.Sprintf(`\u%04x`, b)
}
