// Package glob matches keys and channels with the patterns of Redis.
package glob

import (
	"bytes"
	"strings"
)

// These are op.MaxKey and op.MaxLongKey. Package op depends on this one.
const (
	maxName = 4 << 10
	maxKey  = 32 << 10
)

// Pattern is a pattern of Redis:
//
//   - `*` matches any bytes.
//   - `?` matches one byte.
//   - `[a-c^]` matches one byte of a set, and `[^a-c]` one byte outside it.
//   - A backslash takes the next byte literally.
//
// The pattern has n items, each of which matches one byte, and stars between them. match follows
// all possible positions at once: bit i of a set means that the first i items have matched. So each
// byte takes one step per 64 items, whatever the pattern.
type Pattern struct {
	Never bool     // it has more items than a name has bytes, so nothing matches
	n     int      // number of items
	takes []uint64 // a row as long as stars for each byte: bit i means that the i-th item matches it
	stars []uint64 // bit i means that a star follows the first i items
	at    []uint64 // the present positions
}

// Compile parses a pattern for names of up to 4 KiB. Time and memory grow linearly with its length.
func Compile(pattern []byte) *Pattern { return compile(pattern, maxName) }

// CompileForKeys is Compile for the longest keys.
func CompileForKeys(pattern []byte) *Pattern { return compile(pattern, maxKey) }

func compile(pattern []byte, maxItems int) *Pattern {
	words := min(len(pattern), maxItems)/64 + 1 // enough for the most items that it can have
	g := &Pattern{takes: make([]uint64, 256*words), stars: make([]uint64, words), at: make([]uint64, words)}
	for len(pattern) > 0 {
		if pattern[0] == '*' {
			g.stars[g.n/64] |= 1 << (g.n % 64)
			pattern = bytes.TrimLeft(pattern, "*")
			continue
		}
		if g.n == maxItems {
			g.Never = true
			return g
		}
		item, size := parseItem(pattern)
		pattern = pattern[size:]
		g.n++
		for b := range 256 {
			if item.has(byte(b)) {
				g.row(byte(b))[g.n/64] |= 1 << (g.n % 64)
			}
		}
	}
	g.at = g.at[:g.n/64+1]
	return g
}

func (g *Pattern) row(b byte) []uint64 { return g.takes[int(b)*len(g.stars):] }

// Match reports whether s matches the pattern.
func (g *Pattern) Match(s []byte) bool {
	if g.Never {
		return false
	}
	clear(g.at)
	g.at[0] = 1
	for _, b := range s {
		takes := g.row(b)
		var carry, reached uint64
		for w, at := range g.at {
			next := (at<<1|carry)&takes[w] | at&g.stars[w]
			carry = at >> 63
			g.at[w] = next
			reached |= next
		}
		if reached == 0 {
			return false
		}
	}
	return g.at[g.n/64]>>(g.n%64)&1 == 1
}

// Matches is Match without a compiled pattern. It needs no memory, but up to len(pattern) steps per byte, so it is not for the patterns of
// any client.
func Matches(pattern string, s []byte) bool {
	p, i := 0, 0
	afterStar, starEnd := -1, 0 // the last star takes s up to starEnd
	for i < len(s) {
		if p < len(pattern) && pattern[p] == '*' {
			p++
			afterStar = p
			starEnd = i
			continue
		}
		if p < len(pattern) {
			item, size := parseItem(pattern[p:])
			if item.has(s[i]) {
				p += size
				i++
				continue
			}
		}
		if afterStar < 0 {
			return false
		}
		starEnd++
		p = afterStar
		i = starEnd
	}
	return strings.TrimLeft(pattern[p:], "*") == ""
}

// byteSet is a set of bytes.
type byteSet [4]uint64

// add adds the bytes from low to high, both included.
func (s *byteSet) add(low, high byte) {
	for w := int(low) / 64; w <= int(high)/64; w++ {
		from, to := max(int(low), 64*w), min(int(high), 64*w+63)
		s[w] |= ^uint64(0) >> (63 - (to - from)) << (from % 64)
	}
}

func (s *byteSet) has(b byte) bool { return s[b/64]>>(b%64)&1 == 1 }

// parseItem returns the bytes that match the first item of a pattern, and the item's length.
func parseItem[Text string | []byte](pattern Text) (set byteSet, n int) {
	switch {
	case pattern[0] == '?':
		set.add(0, 255)
	case pattern[0] == '[':
		return parseByteSet(pattern)
	case pattern[0] == '\\' && len(pattern) > 1:
		set.add(pattern[1], pattern[1])
		return set, 2
	default:
		set.add(pattern[0], pattern[0])
	}
	return set, 1
}

// parseByteSet parses a set in brackets. Without a closing bracket, the set ends with the pattern.
func parseByteSet[Text string | []byte](pattern Text) (set byteSet, n int) {
	n = 1
	inverse := len(pattern) > n && pattern[n] == '^'
	if inverse {
		n++
	}
	for ; n < len(pattern) && pattern[n] != ']'; n++ {
		low := pattern[n]
		if low == '\\' && n+1 < len(pattern) {
			n++
			set.add(pattern[n], pattern[n])
			continue
		}
		high := low
		if n+2 < len(pattern) && pattern[n+1] == '-' {
			high = pattern[n+2]
			n += 2
		}
		set.add(min(low, high), max(low, high))
	}
	if inverse {
		for i := range set {
			set[i] = ^set[i]
		}
	}
	return set, min(n+1, len(pattern))
}

// special has the bytes of a pattern that do not stand for themselves.
const special = `*?[\`

// LiteralPrefix returns the text with which every match begins.
func LiteralPrefix(pattern []byte) []byte {
	if n := bytes.IndexAny(pattern, special); n >= 0 {
		return pattern[:n]
	}
	return pattern
}
