package library

import (
	"slices"
	"strings"

	"github.com/ringraft/ringraft/server/resp/script/internal/lua"
)

func stringLibrary() map[string]lua.Builtin {
	return map[string]lua.Builtin{
		"byte":    stringByte,
		"char":    stringChar,
		"find":    stringFind,
		"format":  stringFormat,
		"gfind":   stringGmatch,
		"gmatch":  stringGmatch,
		"gsub":    stringGsub,
		"len":     func(c lua.Call) int { return c.PushNumber(float64(len(c.Text(1)))) },
		"lower":   func(c lua.Call) int { return changeCase(c, 'A', 'Z') },
		"match":   stringMatch,
		"rep":     stringRep,
		"reverse": stringReverse,
		"sub":     stringSub,
		"upper":   func(c lua.Call) int { return changeCase(c, 'a', 'z') },
	}
}

// place returns the n-th argument, a position from 1 on. A negative one counts from the end.
func place(c lua.Call, n, otherwise, length int) int {
	i := otherwise
	if c.Has(n) {
		i = c.Long(n)
	}
	if i < 0 {
		i = max(length+i+1, 0)
	}
	return i
}

func stringByte(c lua.Call) int {
	s := c.Text(1)
	from := place(c, 2, 1, len(s))
	to := place(c, 3, from, len(s))
	from, to = max(from, 1), min(to, len(s))
	if from > to {
		return 0
	}
	if to-from+c.Count() >= MaxValues {
		c.Fail("stack overflow (string slice too long)")
	}
	c.Work(to - from)
	for i := from; i <= to; i++ {
		c.Push(lua.Int(int(s[i-1])))
	}
	return to - from + 1
}

func stringChar(c lua.Call) int {
	b := make([]byte, c.Count())
	for i := range b {
		n := c.Int(i + 1)
		if n < 0 || n > 255 {
			c.BadArg(i+1, "invalid value")
		}
		b[i] = byte(n)
	}
	return c.Push(c.StringOf(b))
}

// changeCase changes the case of the letters from first to last.
func changeCase(c lua.Call, first, last byte) int {
	s := c.Text(1)
	c.Allocate(len(s))
	c.Scan(len(s))
	b := []byte(s)
	for i := range b {
		if first <= b[i] && b[i] <= last {
			b[i] ^= 'a' - 'A'
		}
	}
	return c.Push(c.StringOf(b))
}

func stringRep(c lua.Call) int {
	s := c.Text(1)
	count := max(c.Int(2), 0)
	return c.Push(c.MakeString(count*len(s), func() string { return strings.Repeat(s, count) }))
}

func stringReverse(c lua.Call) int {
	s := c.Text(1)
	c.Allocate(len(s))
	c.Scan(len(s))
	b := []byte(s)
	slices.Reverse(b)
	return c.Push(c.StringOf(b))
}

func stringSub(c lua.Call) int {
	s := c.Text(1)
	c.Int(2)
	from := max(place(c, 2, 1, len(s)), 1)
	to := min(place(c, 3, -1, len(s)), len(s))
	if from > to {
		return c.Push(c.CopyString(""))
	}
	return c.Push(c.CopyString(s[from-1 : to]))
}

// stringFind returns the bounds of a pattern or plain text, and its captures.
func stringFind(c lua.Call) int {
	s, pattern := c.Text(1), c.Text(2)
	from := min(max(place(c, 3, 1, len(s)), 1)-1, len(s))
	c.Scan(len(pattern))
	if c.Arg(4).IsTrue() || !strings.ContainsAny(cString(pattern), "^$*+?.([%-") {
		i := strings.Index(s[from:], pattern)
		if i < 0 {
			c.Scan(len(s) - from)
			return c.Push(lua.Nil())
		}
		c.Scan(i)
		return c.Push(lua.Int(from+i+1), lua.Int(from+i+len(pattern)))
	}
	m := newMatcher(c, s, pattern)
	start, end := m.find(from)
	if start < 0 {
		return c.Push(lua.Nil())
	}
	return c.Push(lua.Int(start+1), lua.Int(end)) + m.pushCaptures(start, end, false)
}

func stringMatch(c lua.Call) int {
	s, pattern := c.Text(1), c.Text(2)
	m := newMatcher(c, s, pattern)
	start, end := m.find(min(max(place(c, 3, 1, len(s)), 1)-1, len(s)))
	if start < 0 {
		return c.Push(lua.Nil())
	}
	return m.pushCaptures(start, end, true)
}

// stringGmatch returns a function that returns the next match. An anchor has no meaning in its
// pattern.
func stringGmatch(c lua.Call) int {
	s := c.Text(1)
	c.Scan(len(c.Text(2)))
	pattern := cString(c.Text(2))
	at := 0
	nextMatch := func(c lua.Call) int {
		m := matcher{c: c, src: s, pat: pattern}
		start, end := m.find(at)
		if start < 0 {
			at = len(s) + 1
			return 0
		}
		at = max(end, start+1)
		return m.pushCaptures(start, end, true)
	}
	return c.Push(c.NewBuiltin(nextMatch, c.Arg(1), c.Arg(2)))
}

// stringGsub replaces matches. The replacement is a text, a table, or a function.
func stringGsub(c lua.Call) int {
	s, pattern := c.Text(1), c.Text(2)
	by := c.Arg(3)
	most := c.IntOr(4, len(s)+1)
	switch by.Kind() {
	case lua.StringKind, lua.NumberKind, lua.TableKind, lua.FunctionKind:
	default:
		c.BadArg(3, "string/function/table expected")
	}
	m := newMatcher(c, s, pattern)
	b := c.NewBuilder()
	n, at := 0, 0
	for n < most {
		c.Work(1)
		m.level = 0
		end := m.match(at, 0)
		if end >= 0 {
			n++
			m.replace(&b, by, at, end)
		}
		switch {
		case end > at:
			at = end
		case at < len(s):
			b.Add(s[at : at+1])
			at++
		default:
			at = len(s) + 1
		}
		if at > len(s) || m.anchored {
			break
		}
	}
	if at < len(s) {
		b.Add(s[at:])
	}
	return c.Push(b.Finish(), lua.Int(n))
}

// replace adds the replacement of a match.
func (m *matcher) replace(b *lua.Builder, by lua.Value, start, end int) {
	var v lua.Value
	held := m.c.Held()
	switch by.Kind() {
	case lua.TableKind:
		v = m.c.Index(by, m.capture(0, start, end))
	case lua.FunctionKind:
		v = m.invoke(by, start, end)
	default:
		m.expand(b, by.String(), start, end)
		return
	}
	m.c.Release(m.c.Held() - held) // the captures
	switch {
	case !v.IsTrue():
		b.Add(m.src[start:end])
	case v.HasText():
		b.Add(v.String())
	default:
		m.c.Fail("invalid replacement value (a %s)", v.Kind())
	}
}

// expand adds the text of a replacement, in which %0 to %9 stand for what has matched.
func (m *matcher) expand(b *lua.Builder, text string, start, end int) {
	for {
		m.c.Work(1)
		plain, rest, found := strings.Cut(text, "%")
		b.Add(plain)
		switch {
		case !found:
			return
		case rest == "":
			b.Add("\x00") // Redis reads the end of the C string
			return
		case rest[0] == '0':
			b.Add(m.src[start:end])
		case '1' <= rest[0] && rest[0] <= '9':
			held := m.c.Held()
			capture := m.capture(int(rest[0]-'1'), start, end)
			m.c.Release(m.c.Held() - held)
			b.Add(capture.String())
		default:
			b.Add(rest[:1])
		}
		text = rest[1:]
	}
}
