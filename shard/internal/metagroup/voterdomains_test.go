package metagroup

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/consensus"
	"github.com/ringraft/ringraft/shard/internal/meta"
)

func TestVotesLeaveAMachineWithAMajorityAndSettle(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		machines := rapid.SliceOfN(rapid.IntRange(0, 3), 3, 12).Draw(t, "machines")
		zones := rapid.SampledFrom([][]string{{""}, {"a"}, {"a", "b"}, {"a", "b", "c"}}).Draw(t, "zones")
		voters := placement.VotersOf(len(machines))
		var cluster placement.Map
		var members []consensus.Member
		nodesOn := map[int]int{}
		safeSeats := 0
		for i, machine := range machines {
			r := placement.Replica{Node: fmt.Sprintf("n%02d", i), Generation: meta.FirstGeneration}
			cluster.Nodes = append(cluster.Nodes, placement.Node{ID: r.Node, Zone: zones[machine%len(zones)], Machine: fmt.Sprint(machine)})
			cluster.Groups = append(cluster.Groups, placement.Group{Replicas: []placement.Replica{r}})
			members = append(members, consensus.Member{Replica: r, Votes: i < voters})
			nodesOn[machine]++
			if nodesOn[machine] <= voters/2 {
				safeSeats++
			}
		}
		for steps := 0; ; steps++ {
			next := nextVoterStep(cluster, members, "n00", func(string) bool { return true })
			if next.do == voterNone {
				break
			}
			if steps > 20 {
				t.Fatal("the votes keep moving")
			}
			i := slices.IndexFunc(members, func(m consensus.Member) bool { return m.Replica == next.replica })
			members[i].Votes = next.do == voterVote
		}
		domains := newVoterDomains(cluster, members)
		for _, r := range domains.voters {
			if safeSeats >= voters && 2*domains.onMachine(r) > voters {
				t.Fatalf("%v vote, most of them on the machine of %s", domains.voters, r.Node)
			}
		}
	})
}
