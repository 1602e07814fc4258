package integration

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
)

// tally counts what a run did to a cluster.
type tally struct {
	mu         sync.Mutex
	operations map[outcome]int
	faults     map[string]int
	others     map[string]int // events that are no faults
}

func newTally() *tally {
	return &tally{operations: map[outcome]int{}, faults: map[string]int{}, others: map[string]int{}}
}

func (t *tally) operation(out outcome) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.operations[out]++
}

func (t *tally) fault(kind string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.faults[kind]++
}

func (t *tally) event(kind string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.others[kind]++
}

// add counts what another one has counted.
func (t *tally) add(other *tally) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for out, n := range other.operations {
		t.operations[out] += n
	}
	for kind, n := range other.faults {
		t.faults[kind] += n
	}
}

// done returns how many operations have been done.
func (t *tally) done() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.operations[done]
}

func (t *tally) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	var parts []string
	if did, no, doubt := t.operations[done], t.operations[refused], t.operations[unknown]; did+no+doubt > 0 {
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
