// Package loss decides whether a group has lost its majority for good. It has no clock, and calls nobody.
//
// The meta leader asks each possible voter of a leaderless group for its [State], about once a second, and gives the answers to a [Watch].
//
// # Invariants
//
//   - Only a replica's own node can say that it is lost. A replica without an answer may have all its data.
//   - A lost replica never votes again.
//   - A group is lost only if no replica can lead it, whatever the silent ones have.
//
// See docs/decisions/0122-resets.md.
package loss

import (
	"slices"

	"github.com/ringraft/ringraft/placement"
)

// Question names a replica on the node that is asked.
type Question struct {
	Group      uint64 `codec:"group"`
	Generation uint64 `codec:"generation"`
}

// State is what a node says of a replica. The zero State says nothing.
type State struct {
	Lost bool `codec:"lost,omitempty"` // it is in quarantine, or deleted
	// The others describe a replica that runs.
	Runs   bool                `codec:"runs,omitempty"`
	Leads  bool                `codec:"leads,omitempty"`
	Voters []placement.Replica `codec:"voters,omitempty"` // by its newest configuration
}

// Survey has the states of a group's possible voters.
type Survey map[placement.Replica]State

// Watch remembers the last surveys. Its zero value is ready.
type Watch struct {
	last map[uint64]Survey // by group
}

// Lost returns the groups that can never commit again. surveys has only the groups without a known leader.
//
// The answers of a survey are not of one instant: with the help of a replica that was lost a moment later, another one may have changed its
// configuration since its answer. So a replica counts as lost from its second such answer on. The caller leaves more than the time of a
// read lease between two surveys, so the leases have ended too.
func (w *Watch) Lost(groups []placement.Group, surveys map[uint64]Survey) (lost []placement.Group) {
	for _, g := range groups {
		now := surveys[g.ID]
		isLost := func(r placement.Replica) bool { return now[r].Lost && w.last[g.ID][r].Lost }
		if now != nil && !mayElect(g, now, isLost) {
			lost = append(lost, g)
		}
	}
	w.last = surveys
	return lost
}

// mayElect reports whether some replica leads, or has a configuration in which a majority may have its data.
func mayElect(g placement.Group, survey Survey, isLost func(placement.Replica) bool) bool {
	remaining := slices.DeleteFunc(g.PossibleVoters(), isLost)
	return slices.ContainsFunc(remaining, func(r placement.Replica) bool {
		state := survey[r]
		if !state.Runs {
			return 2*len(remaining) > fewestVoters(g)
		}
		votes := 0
		for _, voter := range state.Voters {
			if slices.Contains(remaining, voter) {
				votes++
			}
		}
		return state.Leads || 2*votes > len(state.Voters)
	})
}

// fewestVoters returns the size of the smallest configuration that a group may have. A dead voter is removed before its successor votes.
func fewestVoters(g placement.Group) int { return len(g.Replicas) - 1 }
