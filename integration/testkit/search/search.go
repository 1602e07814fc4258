// Package search is for tests: it follows all runs of a protocol in a world so small that this is possible.
package search

import (
	"fmt"
	"slices"
	"strings"
)

// Model is a protocol in a small world. S is all that can differ between two moments. E says what happens in a step.
type Model[S comparable, E any] interface {
	Start() S
	// Steps calls take with each state that one step leads to.
	Steps(from S, take func(next S, what E))
	// Wrong returns what a state proves to be wrong, or "".
	Wrong(S) string
}

// Ender is a model that must be able to end from each state.
type Ender[S comparable] interface {
	Ended(S) bool
}

// Result is what a search has found.
type Result struct {
	States int
	All    bool     // no state was left out
	Wrong  string   // empty if nothing is wrong
	Trace  []string // the shortest way there
}

func (r Result) String() string {
	if r.Wrong == "" {
		return fmt.Sprintf("%d states, all: %t", r.States, r.All)
	}
	return fmt.Sprintf("%d states. %s:\n  %s", r.States, r.Wrong, strings.Join(r.Trace, "\n  "))
}

// Run follows all runs of a model, the shorter ones first. It ends at the first wrong state, or after limit states. If the
// model is an [Ender], it then looks for a state from which no way leads to an end.
func Run[S comparable, E any](m Model[S, E], limit int) Result {
	found := newStates[S]()
	found.add(m.Start(), 0)
	ender, ends := m.(Ender[S])
	var ways ways
	for at := 0; at < found.count; at++ {
		state := *found.at(at)
		if wrong := m.Wrong(state); wrong != "" {
			return Result{States: found.count, Wrong: wrong, Trace: trace(m, found, at)}
		}
		if found.count >= limit {
			return Result{States: found.count}
		}
		m.Steps(state, func(next S, _ E) {
			if to := found.add(next, at); ends && to != at {
				ways = append(ways, way{uint32(at), uint32(to)})
			}
		})
	}
	if ends {
		if at, dead := ways.deadEnd(found.count, func(i int) bool { return ender.Ended(*found.at(i)) }); dead {
			return Result{States: found.count, Wrong: "it can never end", Trace: trace(m, found, at)}
		}
	}
	return Result{States: found.count, All: true}
}

// trace returns the events on the way to a state.
func trace[S comparable, E any](m Model[S, E], found *states[S], to int) []string {
	var events []string
	for to != 0 {
		from, what := found.from(to), ""
		m.Steps(*found.at(from), func(next S, e E) {
			if what == "" && next == *found.at(to) {
				what = fmt.Sprint(e)
			}
		})
		events, to = append(events, what), from
	}
	slices.Reverse(events)
	return events
}
