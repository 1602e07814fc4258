package web

import (
	"bytes"
	"maps"
	"net/http"
	"slices"

	"github.com/ringraft/ringraft/internal/redis/database"
)

// maxPrefixes is how many longer prefixes a selection counts. It ignores those that it meets later.
const maxPrefixes = 200

// selection keeps the lowest names that match a search, in bounded memory.
type selection struct {
	db       int
	prefix   []byte
	contains [][]byte // after the prefix, in this order

	names    window[struct{}]
	prefixes map[string]*int // matches by their name up to the next colon
}

type prefixLine struct {
	text
	Keys int `json:"keys"`
}

func newSelection(r *http.Request) (*selection, error) {
	db, err := number(r, "db", database.Count-1)
	s := &selection{db: db, prefix: []byte(r.FormValue("prefix")), prefixes: map[string]*int{}}
	s.names = window[struct{}]{size: keysAtOnce, from: []byte(r.FormValue("from"))}
	for _, part := range r.Form["contains"] {
		s.contains = append(s.contains, []byte(part))
	}
	return s, err
}

func (s *selection) offer(key []byte) {
	db, name := database.Split(key)
	if db != s.db || !s.match(name) {
		return
	}
	s.countPrefix(name)
	s.names.offer(name, struct{}{})
}

func (s *selection) match(name []byte) bool {
	rest, found := bytes.CutPrefix(name, s.prefix)
	for i := 0; found && i < len(s.contains); i++ {
		_, rest, found = bytes.Cut(rest, s.contains[i])
	}
	return found
}

func (s *selection) countPrefix(name []byte) {
	colon := bytes.IndexByte(name[len(s.prefix):], ':')
	if colon < 0 {
		return
	}
	prefix := name[:len(s.prefix)+colon+1]
	if count := s.prefixes[string(prefix)]; count != nil {
		*count++
	} else if len(s.prefixes) < maxPrefixes {
		s.prefixes[string(prefix)] = new(1)
	}
}

func (s *selection) prefixLines() []prefixLine {
	lines := []prefixLine{}
	for _, prefix := range slices.Sorted(maps.Keys(s.prefixes)) {
		lines = append(lines, prefixLine{textOf([]byte(prefix)), *s.prefixes[prefix]})
	}
	return lines
}
