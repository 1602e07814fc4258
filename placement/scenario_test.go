package placement_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/scenario"
	"github.com/ringraft/ringraft/placement"
)

// TestPlanScenarios runs testdata/scenarios: what becomes of a cluster map as nodes and groups
// join and leave. See plans.do for the commands.
func TestPlanScenarios(t *testing.T) {
	t.Parallel()
	scenario.Each(t, "testdata/scenarios/*.txt", func(t *testing.T, path string) {
		t.Parallel()
		p := &plans{t: t}
		scenario.Run(t, path, p.do)
	})
}

// plans is the map that a scenario changes.
type plans struct {
	t *testing.T
	placement.Map
}

func (p *plans) do(command string) string {
	w := scenario.Words(strings.Fields(command))
	before, err := p.Map, error(nil)
	switch name := w.Next(); name {
	case "cluster": // groups=N replicas=N NODE…: a new one
		groups, replicas := scenario.Int(p.t, w.Option("groups")), scenario.Int(p.t, w.Option("replicas"))
		var nodes []placement.Node
		for _, id := range w {
			nodes = append(nodes, placement.Node{ID: id})
		}
		if p.Map, err = placement.New("c1", nodes, int(groups), int(replicas), placement.Settings{}); err == nil {
			return p.whole()
		}
	case "map":
		return p.whole()
	case "node": // ID [peer=ADDRESS] [zone=ZONE]: joins, or has another address or zone
		p.Map = p.WithNode(placement.Node{ID: w.Next(), Peer: w.Option("peer"), Zone: w.Option("zone")})
	case "state": // NODE [STATE]: a member without one
		p.Map, err = p.WithState(w.Next(), placement.NodeState(w.Next()))
	case "readers": // ZONE N
		p.Map, err = p.WithReaders(w.Next(), int(scenario.Int(p.t, w.Next())))
	case "settle": // does all that Next proposes
		return p.settle()
	case "prefer": // GROUP NODE
		p.Map, err = p.WithPreferred(uint64(scenario.Int(p.t, w.Next())), w.Next())
	case "set": // SETTING VALUE
		p.Map, err = p.WithSetting(w.Next(), w.Next())
	case "features": // LEVEL
		p.Map, err = p.WithFeatures(uint64(scenario.Int(p.t, w.Next())))
	case "groups": // N: divides groups
		return p.divide(int(scenario.Int(p.t, w.Next())))
	default:
		p.t.Fatalf("there is no command %q", name)
	}
	switch {
	case err != nil:
		return "refused: " + err.Error()
	case p.Epoch == before.Epoch:
		return "nothing changes"
	}
	return fmt.Sprintf("epoch %d", p.Epoch)
}

// divide asks for a number of groups, and tells how they are made.
func (p *plans) divide(groups int) string {
	m, err := p.WithGroups(groups)
	if err != nil {
		return "refused: " + err.Error()
	}
	moves, after := placement.NewPlanner(m, placement.Report{}).Foresee()
	var lines []string
	for _, move := range moves {
		lines = append(lines, fmt.Sprintf("group %d: %s", move.Group, move.Change.Why))
	}
	p.Map = after
	return strings.Join(lines, "\n")
}

// settle tells which replicas move.
func (p *plans) settle() string {
	moves, after := placement.NewPlanner(p.Map, placement.Report{}).Foresee()
	p.Map = after
	var b strings.Builder
	for _, move := range moves {
		b.WriteString(move.Summary().String() + "\n")
	}
	for _, g := range p.Groups {
		fmt.Fprintf(&b, "group %d on%s\n", g.ID, names(g))
	}
	return b.String()
}

// names lists the nodes of a group, the readers behind a slash.
func names(g placement.Group) string {
	var b strings.Builder
	for i, r := range g.Members() {
		if i == len(g.Replicas) {
			b.WriteString(" /")
		}
		b.WriteString(" " + r.Node)
	}
	return b.String()
}

// whole prints the map.
func (p *plans) whole() string {
	var b strings.Builder
	fmt.Fprintf(&b, "epoch %d, max-bytes %d\n", p.Epoch, p.Settings.MaxBytes)
	held := held(p.Map)
	for _, g := range p.Groups {
		fmt.Fprintf(&b, "group %d: %d slots on%s\n", g.ID, held[g.ID], names(g))
	}
	for _, n := range p.Nodes {
		fmt.Fprintf(&b, "%s%s: groups %v\n", n.ID, strings.TrimSuffix(" at "+n.Peer, " at "), p.Replicas(n.ID))
	}
	return b.String()
}
