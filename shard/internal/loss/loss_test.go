package loss

import (
	"strings"
	"testing"

	"github.com/ringraft/ringraft/placement"
)

func replicas(nodes string) (all []placement.Replica) {
	for _, node := range strings.Fields(nodes) {
		all = append(all, placement.Replica{Node: node, Generation: 1})
	}
	return all
}

// survey takes the states by node: "lost", "leads", or the voters of a replica that runs.
func survey(states map[string]string) map[uint64]Survey {
	s := Survey{}
	for node, state := range states {
		switch state {
		case "lost":
			s[replicas(node)[0]] = State{Lost: true}
		case "leads":
			s[replicas(node)[0]] = State{Runs: true, Leads: true, Voters: replicas("a b c")}
		default:
			s[replicas(node)[0]] = State{Runs: true, Voters: replicas(state)}
		}
	}
	return map[uint64]Survey{1: s}
}

func TestAGroupIsLostOnlyIfNoReplicaCanLead(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		voters, joins, strays string
		states                map[string]string
		lost                  bool
	}{
		"a single voter":                    {"a", "", "", map[string]string{"a": "lost"}, true},
		"a silent single voter":             {"a", "", "", nil, false},
		"all are silent":                    {"a b c", "", "", nil, false},
		"one is lost, and two are silent":   {"a b c", "", "", map[string]string{"a": "lost"}, false},
		"one is lost, and one is silent":    {"a b c", "", "", map[string]string{"a": "lost", "b": "a b c"}, false},
		"two are lost, and one is silent":   {"a b c", "", "", map[string]string{"a": "lost", "b": "lost"}, true},
		"the survivor still leads":          {"a b c", "", "", map[string]string{"a": "lost", "b": "lost", "c": "leads"}, false},
		"two of five are lost":              {"a b c d e", "", "", map[string]string{"a": "lost", "b": "lost"}, false},
		"three of five are lost":            {"a b c d e", "", "", map[string]string{"a": "lost", "b": "lost", "c": "lost"}, true},
		"a new replica has no vote yet":     {"a b c", "d", "", map[string]string{"a": "lost", "b": "lost", "c": "b c", "d": ""}, true},
		"a new replica has its vote":        {"a b c", "d", "", map[string]string{"a": "lost", "b": "lost", "c": "b c d", "d": "b c"}, false},
		"a silent new replica may have one": {"a b c", "d", "", map[string]string{"a": "lost", "b": "lost", "c": "b c"}, false},
		"a silent stray may have a vote":    {"a b c", "", "x", map[string]string{"a": "lost", "c": "lost"}, false},
		"a stray is deleted":                {"a b c", "", "x", map[string]string{"a": "lost", "c": "lost", "x": "lost"}, true},
		"an old configuration":              {"a b c", "", "", map[string]string{"a": "lost", "b": "lost", "c": "a c z"}, true},
	} {
		g := placement.Group{ID: 1, Replicas: replicas(c.voters), Strays: replicas(c.strays)}
		if c.joins != "" {
			g.Change = &placement.Change{Add: replicas(c.joins)[0]}
		}
		var w Watch
		first := w.Lost([]placement.Group{g}, survey(c.states))
		second := w.Lost([]placement.Group{g}, survey(c.states))
		if len(first) > 0 || (len(second) > 0) != c.lost {
			t.Errorf("%s: lost at once: %t, and later: %t; want false and %t", name, len(first) > 0, len(second) > 0, c.lost)
		}
	}
}
