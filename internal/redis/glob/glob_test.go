package glob

import (
	"bytes"
	"strings"
	"testing"
)

const longestPattern = 16 << 20

func TestPatternsMatchAsThoseOfRedis(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		pattern, s string
		want       bool
	}{
		{"", "", true}, {"", "a", false}, {"*", "", true}, {"**", "abc", true}, {"a*c", "abbbc", true}, {"a*c", "abbb", false},
		{"*a*b*c*", "xxaxxbxxc", true}, {"?", "", false}, {"a?c", "abc", true}, {"[abc]", "b", true}, {"[^abc]", "b", false},
		{"[a-c]x", "bx", true}, {"[c-a]x", "bx", true}, {"[a-c", "b", true}, {`\*`, "*", true}, {`\*`, "a", false}, {`[\]]`, "]", true},
		{"a[b]", "a[b]", false}, {`a\[b\]`, "a[b]", true}, {`a\`, `a\`, true}, {"[", "[", false}, {"[]a", "a", false},
		{"[^", "x", true}, {"[^", "", false}, {strings.Repeat("?", 70) + "*", strings.Repeat("x", 70), true}, {strings.Repeat("?", 70), strings.Repeat("x", 69), false},
		{"*aaaaaaaaaaaaaaaaaaaaaaaab", strings.Repeat("a", 100_000), false},
	} {
		if got := Compile([]byte(tc.pattern)).Match([]byte(tc.s)); got != tc.want {
			t.Errorf("glob(%q, %.20q) = %v, want %v", tc.pattern, tc.s, got, tc.want)
		}
		if got := Matches(tc.pattern, []byte(tc.s)); got != tc.want {
			t.Errorf("Matches(%q, %.20q) = %v, want %v", tc.pattern, tc.s, got, tc.want)
		}
	}
}

// TestHostilePatternsAreCheap: a key costs at most a step for 64 items of the pattern and each
// of its bytes. Tried one place after the other, these would take years.
func TestHostilePatternsAreCheap(t *testing.T) {
	t.Parallel()
	key := bytes.Repeat([]byte("a"), maxName)
	for _, pattern := range []string{
		strings.Repeat("*a", maxName/2) + "b",
		strings.Repeat("*[ab]", 1000) + "c",
		"*[" + strings.Repeat("b-c", longestPattern/3) + "]",
		strings.Repeat("*", longestPattern) + "b",
	} {
		g := Compile([]byte(pattern))
		if words := len(g.at); words > maxName/64+1 {
			t.Errorf("%.20q takes %d words for each byte", pattern, words)
		}
		for range 100 {
			if g.Match(key) {
				t.Errorf("%.20q matches", pattern)
			}
		}
	}
	if g := Compile([]byte(strings.Repeat("?", maxName+1) + "*")); !g.Never || g.Match(key) {
		t.Error("a pattern that is longer than any key may match")
	}
}

// FuzzGlob compares patterns with a matcher that tries one place after the other.
func FuzzGlob(f *testing.F) {
	f.Add("a*[^b-d]?", "axxcz")
	f.Add(`\*[\]-a`, "*^")
	f.Add("*ab*ab", "abaabab")
	f.Fuzz(func(t *testing.T, pattern, s string) {
		if len(pattern) > 100 || len(s) > 1000 {
			return
		}
		if got, want := Compile([]byte(pattern)).Match([]byte(s)), tried([]byte(pattern), []byte(s)); got != want || Matches(pattern, []byte(s)) != want {
			t.Errorf("%q and %q: %v, want %v", pattern, s, got, want)
		}
	})
}

// tried reports whether s is of a pattern. After a mismatch it goes back to the last star.
func tried(pattern, s []byte) bool {
	var behind, from []byte // the pattern behind the last star, and where that began
	starred := false
	for len(s) > 0 {
		if len(pattern) > 0 && pattern[0] == '*' {
			pattern = pattern[1:]
			behind, from, starred = pattern, s, true
			continue
		}
		if n, ok := takesByte(pattern, s[0]); ok {
			pattern, s = pattern[n:], s[1:]
			continue
		}
		if !starred {
			return false
		}
		from = from[1:]
		pattern, s = behind, from
	}
	return len(bytes.TrimLeft(pattern, "*")) == 0
}

// takesByte matches one byte, and returns the length of what stands for it.
func takesByte(pattern []byte, b byte) (n int, ok bool) {
	switch {
	case len(pattern) == 0:
		return 0, false
	case pattern[0] == '?':
		return 1, true
	case pattern[0] == '[':
		return inSet(pattern, b)
	case pattern[0] == '\\' && len(pattern) > 1:
		return 2, pattern[1] == b
	}
	return 1, pattern[0] == b
}

// inSet matches a byte against the set at the start of pattern. One that is not closed
// ends with the pattern.
func inSet(pattern []byte, b byte) (n int, ok bool) {
	n = 1
	inverse := len(pattern) > n && pattern[n] == '^'
	if inverse {
		n++
	}
	for ; n < len(pattern) && pattern[n] != ']'; n++ {
		low := pattern[n]
		if low == '\\' && n+1 < len(pattern) {
			n++
			ok = ok || pattern[n] == b
			continue
		}
		high := low
		if n+2 < len(pattern) && pattern[n+1] == '-' {
			high = pattern[n+2]
			n += 2
		}
		ok = ok || min(low, high) <= b && b <= max(low, high)
	}
	return min(n+1, len(pattern)), ok != inverse
}
