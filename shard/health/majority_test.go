package health

import (
	"slices"
	"testing"

	"github.com/ringraft/ringraft/placement"
)

func TestGroupIsLostOnlyAfterAnElection(t *testing.T) {
	type step struct {
		name              string
		down, quarantined []string
		led               bool
		checks            int
		lost              bool
	}
	var now step
	m := &placement.Map{Epoch: 1, Groups: []placement.Group{{ID: 1, Replicas: []placement.Replica{{Node: "n1"}, {Node: "n2"}, {Node: "n3"}}}}}
	w := &MajorityWatch{
		Self: "n4", Patience: 3, StartPatience: 10,
		Map:         func() *placement.Map { return m },
		Led:         func(uint64) bool { return now.led },
		Reachable:   func(node string) bool { return !slices.Contains(now.down, node) },
		Refused:     func(string) bool { return true },
		Quarantined: func(node string, _ uint64) bool { return slices.Contains(now.quarantined, node) },
	}
	two := []string{"n1", "n2"}
	for _, now = range []step{
		{name: "this node has just started", down: two, checks: 10},
		{name: "the others stay away", down: two, checks: 1, lost: true},
		{name: "one returns between two checks", down: two[:1]},
		{name: "a long election", down: two[:1], checks: 20},
		{name: "only the leader is reachable", down: two, led: true, checks: 20},
		{name: "this node wakes from a pause", down: two, checks: 3},
		{name: "one is down, and one in quarantine", down: two[:1], quarantined: two[1:], checks: 1, lost: true},
	} {
		for range now.checks {
			w.Check()
		}
		if err := w.Refusal(1); err.NoMajority() != now.lost {
			t.Errorf("%s: the refusal is %v", now.name, err)
		}
	}
}
