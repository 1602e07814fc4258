package workload

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
)

// Tally counts what a run did to a cluster.
type Tally struct {
	mu         sync.Mutex
	Operations map[Outcome]int
	faults     map[string]int
	others     map[string]int // events that are no faults
}

func NewTally() *Tally {
	return &Tally{Operations: map[Outcome]int{}, faults: map[string]int{}, others: map[string]int{}}
}

func (t *Tally) Operation(out Outcome) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.Operations[out]++
}

func (t *Tally) Fault(kind string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.faults[kind]++
}

func (t *Tally) Event(kind string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.others[kind]++
}

// Add counts what another one has counted.
func (t *Tally) Add(other *Tally) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for out, n := range other.Operations {
		t.Operations[out] += n
	}
	for kind, n := range other.faults {
		t.faults[kind] += n
	}
}

// Done returns how many operations have been done.
func (t *Tally) Done() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.Operations[Done]
}

func (t *Tally) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	var parts []string
	if did, no, doubt := t.Operations[Done], t.Operations[Refused], t.Operations[Unknown]; did+no+doubt > 0 {
		parts = append(parts, fmt.Sprintf("%d operations (%d done, %d refused, %d unknown)", did+no+doubt, did, no, doubt))
	}
	parts = append(parts, byKind("faults", t.faults))
	if len(t.others) > 0 {
		parts = append(parts, byKind("other events", t.others))
	}
	return strings.Join(parts, ", ")
}

func byKind(what string, counts map[string]int) string {
	all := 0
	var kinds []string
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		all += counts[kind]
		kinds = append(kinds, fmt.Sprintf("%s %d", kind, counts[kind]))
	}
	return fmt.Sprintf("%d %s (%s)", all, what, strings.Join(kinds, ", "))
}
