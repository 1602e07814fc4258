package glob

import (
	"bytes"
	"iter"
	"strings"
)

// indexedPrefix is how many bytes of a pattern's literal prefix an Index uses. It bounds the lookups for one name.
const indexedPrefix = 128

// Index finds the patterns that match a name. It looks only at those whose literal prefix the name has. Of these, it runs only those whose
// longest other literal is in the name: a compiled pattern has 2 KiB, so thousands of them fit into no cache of a processor.
//
// The zero value is empty. Only one goroutine may use it at a time.
type Index struct {
	byPrefix  map[string][]indexEntry
	positions map[string]int         // of each pattern, among those with its prefix
	lengths   [indexedPrefix + 1]int // how many patterns have a prefix of each length
}

type indexEntry struct {
	text     string
	literal  string // a part of text that each match contains
	compiled *Pattern
}

// Len returns the number of patterns.
func (x *Index) Len() int { return len(x.positions) }

// Add adds a pattern, unless it is there.
func (x *Index) Add(pattern string) {
	if _, known := x.positions[pattern]; known {
		return
	}
	if x.positions == nil {
		x.positions = map[string]int{}
		x.byPrefix = map[string][]indexEntry{}
	}
	prefix := prefixOf(pattern)
	x.positions[pattern] = len(x.byPrefix[prefix])
	x.byPrefix[prefix] = append(x.byPrefix[prefix], indexEntry{pattern, longestLiteral(pattern[len(prefix):]), Compile([]byte(pattern))})
	x.lengths[len(prefix)]++
}

// Remove removes a pattern, if it is there.
func (x *Index) Remove(pattern string) {
	position, known := x.positions[pattern]
	if !known {
		return
	}
	prefix := prefixOf(pattern)
	entries := x.byPrefix[prefix]
	last := len(entries) - 1
	entries[position] = entries[last]
	x.positions[entries[position].text] = position
	delete(x.positions, pattern)
	entries[last] = indexEntry{}
	x.byPrefix[prefix] = entries[:last]
	if last == 0 {
		delete(x.byPrefix, prefix)
	}
	x.lengths[len(prefix)]--
}

// Matching yields the patterns that match a name. The index must not change meanwhile.
func (x *Index) Matching(name []byte) iter.Seq[string] {
	return func(yield func(string) bool) {
		for e := range x.candidates(name) {
			if e.compiled.Match(name) && !yield(e.text) {
				return
			}
		}
	}
}

// candidates yields the entries whose literals the name has.
func (x *Index) candidates(name []byte) iter.Seq[*indexEntry] {
	return func(yield func(*indexEntry) bool) {
		if x.Len() == 0 {
			return
		}
		for length := range min(len(name), indexedPrefix) + 1 {
			if x.lengths[length] == 0 {
				continue
			}
			entries := x.byPrefix[string(name[:length])]
			for i := range entries {
				if bytes.Contains(name[length:], []byte(entries[i].literal)) && !yield(&entries[i]) {
					return
				}
			}
		}
	}
}

func prefixOf(pattern string) string { return pattern[:min(literalLength(pattern), indexedPrefix)] }

// literalLength returns how many of the first bytes of a pattern stand for themselves.
func literalLength(pattern string) int {
	if n := strings.IndexAny(pattern, special); n >= 0 {
		return n
	}
	return len(pattern)
}

// longestLiteral returns the longest run of bytes that stand for themselves.
func longestLiteral(pattern string) (longest string) {
	for len(pattern) > 0 {
		n := literalLength(pattern)
		if n > len(longest) {
			longest = pattern[:n]
		}
		if n == 0 {
			_, n = parseItem(pattern)
		}
		pattern = pattern[n:]
	}
	return longest
}
