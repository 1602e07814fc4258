package library

import (
	"strings"

	"github.com/ringraft/ringraft/server/resp/script/internal/lua"
)

const (
	maxCaptures = 32   // in a pattern
	maxDepth    = 5000 // of calls of match
)

// The lengths of captures that have no text.
const (
	openCapture     = -1 // its end is not reached yet
	positionCapture = -2 // it is a position
)

// matcher matches a pattern of Lua. Each try of an item counts as a step of the run, so no pattern
// takes long.
type matcher struct {
	c        lua.Call
	src, pat string // pat is without its anchor
	anchored bool
	level    int // captures begun
	captures [maxCaptures]struct{ start, len int }
	depth    int
}

func newMatcher(c lua.Call, src, pat string) matcher {
	m := matcher{c: c, src: src}
	c.Scan(len(pat))
	m.pat, m.anchored = strings.CutPrefix(cString(pat), "^")
	return m
}

// find returns the bounds of the first match from an offset on, or -1.
func (m *matcher) find(from int) (start, end int) {
	for at := from; at <= len(m.src); at++ {
		m.level = 0
		if end := m.match(at, 0); end >= 0 {
			return at, end
		}
		if m.anchored {
			break
		}
	}
	return -1, -1
}

// match matches the pattern from p on with the text from s on. It returns the end of the match, or
// -1.
func (m *matcher) match(s, p int) int {
	if m.depth++; m.depth > maxDepth {
		m.c.Fail("pattern too complex (the limit is %d repetitions and captures)", maxDepth)
	}
	defer func() { m.depth-- }()
	for p < len(m.pat) {
		m.c.Work(1)
		switch m.pat[p] {
		case '(':
			return m.open(s, p+1)
		case ')':
			return m.close(s, p+1)
		case '$':
			if p+1 == len(m.pat) {
				if s == len(m.src) {
					return s
				}
				return -1
			}
		case '%':
			if p+1 < len(m.pat) {
				if next, after, special := m.special(s, p+1); special {
					if next < 0 {
						return -1
					}
					s, p = next, after
					continue
				}
			}
		}
		end := m.itemEnd(p)
		m.c.Scan(end - p)
		switch byteAt(m.pat, end) {
		case '?':
			if m.one(s, p, end) {
				if e := m.match(s+1, end+1); e >= 0 {
					return e
				}
			}
			p = end + 1
		case '*':
			return m.longest(s, p, end)
		case '+':
			if !m.one(s, p, end) {
				return -1
			}
			return m.longest(s+1, p, end)
		case '-':
			return m.shortest(s, p, end)
		default:
			if !m.one(s, p, end) {
				return -1
			}
			s, p = s+1, end
		}
	}
	return s
}

// byteAt returns a byte of s, or 0 outside of it.
func byteAt(s string, i int) byte {
	if 0 <= i && i < len(s) {
		return s[i]
	}
	return 0
}

// longest matches an item as often as possible, then less often.
func (m *matcher) longest(s, p, end int) int {
	n := 0
	for m.one(s+n, p, end) {
		n++
	}
	for ; n >= 0; n-- {
		if e := m.match(s+n, end+1); e >= 0 {
			return e
		}
	}
	return -1
}

// shortest matches an item as seldom as possible.
func (m *matcher) shortest(s, p, end int) int {
	for {
		if e := m.match(s, end+1); e >= 0 {
			return e
		}
		if !m.one(s, p, end) {
			return -1
		}
		s++
	}
}

// special matches %b(), %f[] and %1. Other escapes match one byte, like any item.
func (m *matcher) special(s, p int) (next, after int, special bool) {
	switch ch := m.pat[p]; {
	case ch == 'b':
		return m.balanced(s, p+1), p + 3, true
	case ch == 'f':
		p++
		if byteAt(m.pat, p) != '[' {
			m.c.Fail("missing '[' after '%%f' in pattern")
		}
		end := m.itemEnd(p)
		m.c.Scan(end - p)
		if m.inSet(byteAt(m.src, s-1), p, end) || !m.inSet(byteAt(m.src, s), p, end) {
			return -1, end, true
		}
		return s, end, true
	case '0' <= ch && ch <= '9':
		return m.again(s, int(ch)-'1'), p + 1, true
	}
	return 0, 0, false
}

// balanced matches %b(): from an opening byte to its closing byte.
func (m *matcher) balanced(s, p int) int {
	if p+1 >= len(m.pat) {
		m.c.Fail("unbalanced pattern")
	}
	if s >= len(m.src) || m.src[s] != m.pat[p] {
		return -1
	}
	open, shut, deep := m.pat[p], m.pat[p+1], 1
	for i := s + 1; i < len(m.src); i++ {
		m.c.Work(1)
		switch m.src[i] {
		case shut:
			if deep--; deep == 0 {
				return i + 1
			}
		case open:
			deep++
		}
	}
	return -1
}

// again matches the text of the n-th capture.
func (m *matcher) again(s, n int) int {
	if n < 0 || n >= m.level || m.captures[n].len == openCapture {
		m.c.Fail("invalid capture index")
	}
	text := m.src[m.captures[n].start:][:max(m.captures[n].len, 0)]
	m.c.Scan(len(text))
	if m.captures[n].len == positionCapture || !strings.HasPrefix(m.src[s:], text) {
		return -1
	}
	return s + len(text)
}

func (m *matcher) open(s, p int) int {
	if m.level == maxCaptures {
		m.c.Fail("too many captures")
	}
	length := openCapture
	if byteAt(m.pat, p) == ')' {
		length, p = positionCapture, p+1
	}
	m.captures[m.level].start, m.captures[m.level].len = s, length
	m.level++
	end := m.match(s, p)
	if end < 0 {
		m.level--
	}
	return end
}

func (m *matcher) close(s, p int) int {
	n := m.level - 1
	for ; n >= 0 && m.captures[n].len != openCapture; n-- {
	}
	if n < 0 {
		m.c.Fail("invalid pattern capture")
	}
	m.captures[n].len = s - m.captures[n].start
	end := m.match(s, p)
	if end < 0 {
		m.captures[n].len = openCapture
	}
	return end
}

// itemEnd returns the end of the item at p.
func (m *matcher) itemEnd(p int) int {
	switch m.pat[p] {
	case '%':
		if p+1 == len(m.pat) {
			m.c.Fail("malformed pattern (ends with '%%')")
		}
		return p + 2
	case '[':
		p++
		if byteAt(m.pat, p) == '^' {
			p++
		}
		for first := true; first || byteAt(m.pat, p) != ']'; first = false {
			if byteAt(m.pat, p) == '%' {
				p++
			}
			if p++; p >= len(m.pat) {
				m.c.Fail("malformed pattern (missing ']')")
			}
		}
	}
	return p + 1
}

// one reports whether the item from p to end matches the byte at s.
func (m *matcher) one(s, p, end int) bool {
	if s >= len(m.src) {
		return false
	}
	m.c.Work(1)
	m.c.Scan(end - p)
	switch m.pat[p] {
	case '.':
		return true
	case '%':
		return inClass(m.src[s], m.pat[p+1])
	case '[':
		return m.inSet(m.src[s], p, end)
	}
	return m.src[s] == m.pat[p]
}

// inSet reports whether b is in the set from p to end, brackets included.
func (m *matcher) inSet(b byte, p, end int) bool {
	p++
	within := true
	if m.pat[p] == '^' {
		within, p = false, p+1
	}
	for end--; p < end; p++ {
		switch {
		case m.pat[p] == '%' && p+1 < end:
			if p++; inClass(b, m.pat[p]) {
				return within
			}
		case p+2 < end && m.pat[p+1] == '-':
			if m.pat[p] <= b && b <= m.pat[p+2] {
				return within
			}
			p += 2
		case m.pat[p] == b:
			return within
		}
	}
	return !within
}

// inClass reports whether b is in the class of a letter, for example d for digits. A capital letter
// is the opposite class. Any other byte stands for itself.
func inClass(b, class byte) bool {
	letter := 'a' <= b && b <= 'z' || 'A' <= b && b <= 'Z'
	digit := '0' <= b && b <= '9'
	graphic := '!' <= b && b <= '~'
	var in bool
	switch class | ('a' - 'A') {
	case 'a':
		in = letter
	case 'd':
		in = digit
	case 'l':
		in = 'a' <= b && b <= 'z'
	case 'u':
		in = 'A' <= b && b <= 'Z'
	case 's':
		in = b == ' ' || '\t' <= b && b <= '\r'
	case 'c':
		in = b < ' ' || b == 127
	case 'p':
		in = graphic && !letter && !digit
	case 'w':
		in = letter || digit
	case 'x':
		in = digit || 'a' <= b|0x20 && b|0x20 <= 'f'
	case 'z':
		in = b == 0
	default:
		return b == class
	}
	return in == (class >= 'a')
}

// capture returns the n-th capture of a match. Without captures, the first is the whole match.
func (m *matcher) capture(n, start, end int) lua.Value {
	if n >= m.level {
		if n > 0 {
			m.c.Fail("invalid capture index")
		}
		return m.c.CopyString(m.src[start:end])
	}
	switch at := m.captures[n]; at.len {
	case openCapture:
		m.c.Fail("unfinished capture")
	case positionCapture:
		return lua.Int(at.start + 1)
	default:
		return m.c.CopyString(m.src[at.start:][:at.len])
	}
	return lua.Nil()
}

// pushCaptures pushes all captures, and returns their number. If there are none, it pushes the whole match if that is wanted.
func (m *matcher) pushCaptures(start, end int, whole bool) int {
	n := m.level
	if n == 0 && whole {
		n = 1
	}
	for i := range n {
		m.c.Push(m.capture(i, start, end))
	}
	return n
}

// invoke calls a function with the captures, or else with the whole match.
func (m *matcher) invoke(f lua.Value, start, end int) lua.Value {
	args := make([]lua.Value, 0, 4)
	for i := range max(m.level, 1) {
		args = append(args, m.capture(i, start, end))
	}
	return m.c.Invoke(f, args...)
}
