package placement

import (
	"fmt"
	"slices"
	"strings"
)

// Vacate returns the moves after which a node that leaves or is lost has no replicas. It refuses if the other nodes cannot take
// them all.
func (pl Planner) Vacate(node string, s NodeState) ([]Proposal, error) {
	next, err := pl.cluster.WithState(node, s)
	if err != nil {
		return nil, err
	}
	moves, after := NewPlanner(next, pl.report).Foresee()
	if len(after.Groups.namedOn(node)) == 0 {
		return moves, nil
	}
	pl.report.Memory, pl.report.Logical = nil, nil
	_, emptied := NewPlanner(next, pl.report).Foresee()
	if len(emptied.Groups.namedOn(node)) > 0 {
		return nil, refuse("node", "no other node can take its replicas")
	}
	if pl.cluster.sized() {
		return nil, refuse("node", "the other nodes have no room for its records, unless you delete some, or set max-bytes to %s until it has left",
			FormatSize(max(emptied.WithLimits().Capacity()/int64(len(pl.cluster.Groups))>>20<<20, MinCapacity)))
	}
	bytes := int64(0)
	for _, g := range pl.cluster.Groups.namedOn(node) {
		bytes += pl.report.Bytes[g]
	}
	return nil, refuse("node", "the other nodes have no room for its %.1f GiB: they fill at most %d %% of --memory", float64(bytes)/(1<<30), Fullest)
}

// CheckSilent returns nil if others should replace a node that has been silent for too long.
func (pl Planner) CheckSilent(node string) error {
	home, _ := pl.cluster.Node(node)
	silent, silentNear, near := 0, 0, 0 // the last two: in its zone
	for _, n := range pl.cluster.Nodes {
		if n.State == Lost {
			continue
		}
		if n.Zone == home.Zone {
			near++
		}
		if pl.report.Silent[n.ID] {
			silent++
			if n.Zone == home.Zone {
				silentNear++
			}
		}
	}
	switch {
	case 3*silent > len(pl.cluster.Nodes):
		return refuse("node", "more than a third of all nodes are silent")
	case home.Zone != "" && near > 1 && silentNear == near:
		return refuse("node", "all %d nodes of zone %s are silent, and the other zones have the data", near, home.Zone)
	}
	if err := pl.CheckMajorities(node); err != nil {
		return err
	}
	if _, err := pl.Vacate(node, Lost); err != nil {
		return err
	}
	lost, _ := pl.cluster.WithState(node, Lost) // Vacate has done so too
	_, after := NewPlanner(lost, pl.report).Foresee()
	after = after.WithLimits()
	if after.Capacity() < pl.cluster.Capacity() && NewPlanner(after, pl.report).shortOfRoom() {
		return refuse("node", "the other nodes would have little room left for writes")
	}
	return nil
}

// CheckMajorities returns an error if a group would have no majority without a node. Other replicas may be silent, too.
func (pl Planner) CheckMajorities(node string) error {
	p := round{Map: pl.cluster, Report: pl.report}
	for _, g := range pl.cluster.Groups {
		at := g.on(node)
		others := slices.DeleteFunc(p.sound(g), func(place int) bool { return place == at })
		if at >= 0 && 2*len(others) <= len(g.Replicas) {
			return refuse("node", "group %d has no majority without it", g.ID)
		}
	}
	return nil
}

// Risks says for people what could go wrong before these changes are done.
func (pl Planner) Risks(changes []Proposal) (risks []string) {
	p := round{Map: pl.cluster, Report: pl.report}
	var stuck, bare, unfit []string // groups without a majority, groups that need all that is left, and nodes
	add := func(all *[]string, name string) {
		if !slices.Contains(*all, name) {
			*all = append(*all, name)
		}
	}
	for _, c := range changes {
		if g, known := pl.cluster.Group(c.Group); known {
			switch sound := len(p.sound(g)); {
			case 2*sound <= len(g.Replicas):
				add(&stuck, fmt.Sprint(g.ID))
			case 2*(sound-1) <= len(g.Replicas):
				add(&bare, fmt.Sprint(g.ID))
			}
		}
		for _, n := range pl.cluster.Nodes {
			if c.Change.adds(n.ID) && (pl.report.Silent[n.ID] || pl.report.Unfit[n.ID]) {
				add(&unfit, n.ID)
			}
		}
	}
	if len(stuck) > 0 {
		risks = append(risks, "no majority, so no change until that is fixed: groups "+strings.Join(stuck, ", "))
	}
	if len(bare) > 0 {
		risks = append(risks, "no writes if one more node fails before the end: groups "+strings.Join(bare, ", "))
	}
	if len(unfit) > 0 {
		risks = append(risks, "not ready for replicas now, see ringraft cluster status: "+strings.Join(unfit, ", "))
	}
	return risks
}
