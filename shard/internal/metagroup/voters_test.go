package metagroup

import (
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/consensus"
	"github.com/ringraft/ringraft/shard/internal/meta"
)

// TestWitnessesAreAMinorityOfTheMetaGroup, so that each majority has a node that may lead.
func TestWitnessesAreAMinorityOfTheMetaGroup(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ nodes, voters, want string }{
		{"d1 w1 w2", "d1", "d1"},
		{"d1 d2 w1", "d1", "d1 d2 w1"},
		{"d1 d2 w1 w2 w3", "d1 d2 w1 w2 w3", "d1 d2 w3"},
		{"d1 d2 w1 w2", "d1 w1 w2", "d1 d2 w2"},
		{"d1 d2 d3 w1 w2 w3", "d1 d2 w1 w2 w3", "d1 d2 d3 w2 w3"},
	} {
		var cluster placement.Map
		var members []consensus.Member
		for _, id := range strings.Fields(c.nodes) {
			cluster.Nodes = append(cluster.Nodes, placement.Node{ID: id, Witness: id[0] == 'w'})
			members = append(members, consensus.Member{Replica: placement.Replica{Node: id, Generation: meta.FirstGeneration}, Votes: strings.Contains(c.voters, id)})
		}
		var next voterStep
		for range 10 {
			next = nextVoterStep(cluster, members, "d1", func(string) bool { return true })
			if i := slices.IndexFunc(members, func(m consensus.Member) bool { return m.Replica == next.replica }); i >= 0 {
				members[i].Votes = next.do == voterVote
			}
		}
		var voters []string
		for _, r := range newVoterDomains(cluster, members).voters {
			voters = append(voters, r.Node)
		}
		if got := strings.Join(voters, " "); got != c.want || next.do != voterNone {
			t.Errorf("%+v: %s vote, next step %v", c, got, next)
		}
	}
}
