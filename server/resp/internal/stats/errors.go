package stats

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
)

// maxErrorKinds bounds the kinds of errors that are counted. Redis has the same limit.
const maxErrorKinds = 128

// Errors counts error replies by their first word. The zero value works.
type Errors struct {
	Total atomic.Int64

	mu     sync.Mutex
	byKind map[string]int64
}

// Add counts an error.
func (e *Errors) Add(text string) {
	kind, _, _ := strings.Cut(text[:min(len(text), 64)], " ")
	e.Total.Add(1)
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.byKind == nil {
		e.byKind = map[string]int64{}
	}
	if _, known := e.byKind[kind]; known || len(e.byKind) < maxErrorKinds {
		e.byKind[kind]++
	}
}

// Lines returns the section Errorstats of INFO.
func (e *Errors) Lines() (lines []string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, kind := range slices.Sorted(maps.Keys(e.byKind)) {
		lines = append(lines, fmt.Sprintf("errorstat_%s:count=%d", kind, e.byKind[kind]))
	}
	return lines
}

func (e *Errors) reset() {
	e.mu.Lock()
	defer e.mu.Unlock()
	clear(e.byKind)
	e.Total.Store(0)
}
