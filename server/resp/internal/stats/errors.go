package stats

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
)

// These bound the kinds of errors that are counted. Redis has the same limits.
const (
	maxErrorKinds = 128
	maxKindLength = 30 // bytes
)

// asFieldName replaces what divides the text of INFO, as Redis does. Scripts choose their own errors.
var asFieldName = strings.NewReplacer(":", "_", "#", "_", "\r", "_", "\n", "_")

// Errors counts error replies by their first word. The zero value works.
type Errors struct {
	Total atomic.Int64

	mu     sync.Mutex
	byKind map[string]int64
}

// Add counts an error.
func (e *Errors) Add(text string) {
	kind, _, isWord := strings.Cut(text[:min(len(text), maxKindLength+1)], " ")
	if !isWord {
		kind = "ERR"
	}
	kind = asFieldName.Replace(kind)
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
