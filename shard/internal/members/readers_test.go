package members

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/consensus"
	"github.com/ringraft/ringraft/shard/internal/meta"
)

// TestReadersNeverVote follows random changes of a group that has readers, which are given up at any step. Voters become readers,
// and the other way round. In the end the members are those that the map names, and no reader has a vote.
func TestReadersNeverVote(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		nodes := []string{"a", "b", "c", "d", "e"}
		m := placement.Map{Epoch: 1, Groups: []placement.Group{{ID: 1}}}
		var members []consensus.Member
		for _, node := range nodes[:3] {
			r := placement.Replica{Node: node, Generation: 1}
			m.Groups[0].Replicas, members = append(m.Groups[0].Replicas, r), append(members, consensus.Member{Replica: r, Votes: true})
		}
		for range 5 {
			g := m.Groups[0]
			c := placement.Change{Reader: rapid.Bool().Draw(t, "of a reader")}
			free := slices.DeleteFunc(slices.Clone(nodes), func(node string) bool {
				_, found := g.Member(node)
				return found && (c.Reader || slices.Contains(meta.NodesOf(g), node))
			})
			if len(free) > 0 {
				c.Add.Node = rapid.SampledFrom(free).Draw(t, "to")
			}
			switch {
			case !c.Reader:
				c.Drop, c.Keep = &g.Replicas[rapid.IntRange(0, 2).Draw(t, "from")], rapid.Bool().Draw(t, "keep")
			case len(g.Readers) > 0:
				c.Drop = &g.Readers[0]
				if rapid.Bool().Draw(t, "only drop") {
					c.Add.Node = ""
				}
			}
			if c.Add.Node == "" && (!c.Reader || c.Drop == nil) {
				continue
			}
			m, _ = m.WithChange(1, c)
			members = carryOut(t, &m, members)
			if g = m.Groups[0]; len(members) != len(g.Members()) {
				t.Fatalf("the members are %+v, the map has %+v", members, g)
			}
			for _, member := range members {
				if all := map[bool][]placement.Replica{true: g.Replicas, false: g.Readers}; !slices.Contains(all[member.Votes], member.Replica) {
					t.Fatalf("the members are %+v, the map has %+v", members, g)
				}
			}
		}
	})
}

// carryOut does all steps of a group's change, or gives it up. Then it cleans up.
func carryOut(t *rapid.T, m *placement.Map, members []consensus.Member) []consensus.Member {
	id, giveUp := m.Epoch, rapid.IntRange(0, 12).Draw(t, "given up at")
	for n := 0; n < 50; n++ {
		if n == giveUp {
			*m = m.WithoutChange(1, id, false)
		}
		voters := slices.DeleteFunc(slices.Clone(members), func(m consensus.Member) bool { return !m.Votes })
		if len(voters) < 3 || len(voters) > 4 {
			t.Fatalf("%d replicas vote: %+v", len(voters), members)
		}
		s := nextStep(m.Groups[0], members, rapid.SampledFrom(voters).Draw(t, "leader").Node, rapid.Bool().Draw(t, "caught up"), true)
		at := slices.IndexFunc(members, func(m consensus.Member) bool { return m.Replica == s.replica })
		switch s.do {
		case stepNone:
			return members
		case stepAdmit:
			members = append(members, consensus.Member{Replica: s.replica})
		case stepVote:
			if c := m.Groups[0].Change; c != nil && c.Reader {
				t.Fatalf("a reader gets a vote: %+v", m.Groups[0])
			}
			members[at].Votes = true
		case stepExpel:
			members = slices.Delete(members, at, at+1)
		case stepEnd:
			*m = m.WithoutChange(1, id, true)
		}
	}
	t.Fatalf("no end: %+v, %+v", m.Groups[0], members)
	return nil
}
