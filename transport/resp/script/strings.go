package script

import (
	"slices"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

// bytesPerStep is how many bytes can be searched or copied in the time of an instruction.
const bytesPerStep = 64

func stringLibrary() map[string]builtin {
	return map[string]builtin{
		"byte":    stringByte,
		"char":    stringChar,
		"find":    stringFind,
		"format":  stringFormat,
		"gmatch":  stringGmatch,
		"gsub":    stringGsub,
		"len":     func(c call) int { return c.pushNumber(float64(len(c.str(1)))) },
		"lower":   func(c call) int { return c.changeCase('A', 'Z') },
		"match":   stringMatch,
		"rep":     stringRep,
		"reverse": stringReverse,
		"sub":     stringSub,
		"upper":   func(c call) int { return c.changeCase('a', 'z') },
	}
}

// place returns the n-th argument, a position from 1 on. A negative one counts from the end.
func (c call) place(n, otherwise, length int) int {
	i := c.intOr(n, otherwise)
	if i < 0 {
		i = max(length+i+1, 0)
	}
	return i
}

func stringByte(c call) int {
	s := c.str(1)
	from := c.place(2, 1, len(s))
	to := c.place(3, from, len(s))
	from, to = max(from, 1), min(to, len(s))
	if from > to {
		return 0
	}
	if to-from >= maxResults {
		c.fail("string slice too long")
	}
	c.work(to - from)
	for i := from; i <= to; i++ {
		c.push(lua.LNumber(s[i-1]))
	}
	return to - from + 1
}

func stringChar(c call) int {
	b := make([]byte, c.L.GetTop())
	for i := range b {
		n := c.int(i + 1)
		if n < 0 || n > 255 {
			c.badArg(i+1, "invalid value")
		}
		b[i] = byte(n)
	}
	return c.pushText(string(b))
}

// changeCase changes the case of the letters from first to last.
func (c call) changeCase(first, last byte) int {
	s := c.str(1)
	c.demand(len(s))
	b := []byte(s)
	for i := range b {
		if first <= b[i] && b[i] <= last {
			b[i] ^= 'a' - 'A'
		}
	}
	return c.pushText(string(b))
}

func stringRep(c call) int {
	s, n := c.str(1), c.int(2)
	if n <= 0 || s == "" {
		return c.push(lua.LString(""))
	}
	n = min(n, maxMemory/len(s)) // that is already more than there is
	c.demand(n*len(s) + stringCost)
	return c.push(lua.LString(strings.Repeat(s, n)))
}

func stringReverse(c call) int {
	s := c.str(1)
	c.demand(len(s))
	b := []byte(s)
	slices.Reverse(b)
	return c.pushText(string(b))
}

// stringSub shares the bytes of the string that it is part of.
func stringSub(c call) int {
	s := c.str(1)
	c.int(2)
	from := max(c.place(2, 1, len(s)), 1)
	to := min(c.place(3, -1, len(s)), len(s))
	c.demand(stringCost)
	if from > to {
		return c.push(lua.LString(""))
	}
	return c.push(lua.LString(s[from-1 : to]))
}

// stringFind returns the bounds of a pattern or plain text, and its captures.
func stringFind(c call) int {
	s, pattern := c.str(1), c.str(2)
	from := min(max(c.place(3, 1, len(s)), 1)-1, len(s))
	if c.has(4) && lua.LVAsBool(c.L.Get(4)) || !strings.ContainsAny(pattern, "^$*+?.([%-") {
		c.work((len(s) - from) / bytesPerStep)
		i := strings.Index(s[from:], pattern)
		if i < 0 {
			return c.push(lua.LNil)
		}
		return c.push(lua.LNumber(from+i+1), lua.LNumber(from+i+len(pattern)))
	}
	m := newMatcher(c, s, pattern)
	start, end := m.find(from)
	if start < 0 {
		return c.push(lua.LNil)
	}
	return c.push(lua.LNumber(start+1), lua.LNumber(end)) + c.push(m.captured(start, end, false)...)
}

func stringMatch(c call) int {
	s, pattern := c.str(1), c.str(2)
	m := newMatcher(c, s, pattern)
	start, end := m.find(min(max(c.place(3, 1, len(s)), 1)-1, len(s)))
	if start < 0 {
		return c.push(lua.LNil)
	}
	return c.push(m.captured(start, end, true)...)
}

// stringGmatch returns a function that returns the next match. An anchor has no meaning in its
// pattern.
func stringGmatch(c call) int {
	s, pattern := c.str(1), c.str(2)
	c.demand(functionCost)
	at := 0
	return c.push(c.L.NewFunction(func(L *lua.LState) int {
		c := call{c.sandbox, L, "gmatch"}
		m := newMatcher(c, s, pattern)
		m.pat, m.anchored = pattern, false
		start, end := m.find(at)
		if start < 0 {
			at = len(s) + 1
			return c.push(lua.LNil)
		}
		if at = end; end == start {
			at++
		}
		return c.push(m.captured(start, end, true)...)
	}))
}

// stringGsub replaces matches. The replacement is a text, a table, or a function.
func stringGsub(c call) int {
	s, pattern := c.str(1), c.str(2)
	by := c.L.Get(3)
	switch by.Type() {
	case lua.LTString, lua.LTNumber, lua.LTTable, lua.LTFunction:
	default:
		c.badArg(3, "string/function/table expected")
	}
	most := c.intOr(4, len(s)+1)
	m, b := newMatcher(c, s, pattern), builder{c: c}
	n, at := 0, 0
	for n < most {
		m.level = 0
		end := m.match(at, 0)
		if end >= 0 {
			n++
			b.replace(m, by, at, end)
		}
		switch {
		case end > at:
			at = end
		case at < len(s):
			b.add(s[at : at+1])
			at++
		default:
			at = len(s) + 1
		}
		if at > len(s) || m.anchored {
			break
		}
	}
	if at < len(s) {
		b.add(s[at:])
	}
	return c.pushText(string(b.bytes)) + c.push(lua.LNumber(n))
}

// builder joins parts of a text. It asks for the memory that they take.
type builder struct {
	c     call
	bytes []byte
}

func (b *builder) add(part string) {
	if size := len(b.bytes) + len(part); size > cap(b.bytes) {
		size = max(size, 2*cap(b.bytes), 64)
		b.c.demand(size)
		b.bytes = append(make([]byte, 0, size), b.bytes...)
	}
	b.bytes = append(b.bytes, part...)
}

// replace adds the replacement of a match.
func (b *builder) replace(m *matcher, by lua.LValue, start, end int) {
	var v lua.LValue
	switch by := by.(type) {
	case *lua.LTable:
		v = b.c.L.GetTable(by, m.captured(start, end, true)[0])
	case *lua.LFunction:
		v = b.c.invoke(by, m.captured(start, end, true)...)
	default:
		b.expand(m, b.c.display(by), start, end)
		return
	}
	switch {
	case lua.LVIsFalse(v):
		b.add(m.src[start:end])
	case lua.LVCanConvToString(v):
		b.add(b.c.display(v))
	default:
		b.c.fail("invalid replacement value (a %s)", v.Type())
	}
}

// expand adds the text of a replacement, in which %0 to %9 stand for what has matched.
func (b *builder) expand(m *matcher, text string, start, end int) {
	for {
		b.c.work(1)
		plain, rest, found := strings.Cut(text, "%")
		b.add(plain)
		switch {
		case !found:
			return
		case rest == "":
			b.add("%")
			return
		case rest[0] == '0':
			b.add(m.src[start:end])
		case '1' <= rest[0] && rest[0] <= '9':
			b.add(b.c.display(m.capture(int(rest[0]-'1'), start, end)))
		default:
			b.add(rest[:1])
		}
		text = rest[1:]
	}
}
