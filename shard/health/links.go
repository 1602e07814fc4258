package health

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
)

// This file finds the problems of links between nodes that run. Each problem has one node, and its peers in one direction. So a node
// that is cut off from fifty others makes one sentence.

// Direction says which way the links of a problem fail.
type Direction int

// The directions, as the node of a problem sees them.
const (
	Outgoing Direction = 1 << iota
	Incoming
	BothWays = Outgoing | Incoming
)

// route is one direction of a link.
type route struct{ from, to string }

// checkLinks ignores links to nodes that are down, or were not asked.
func (d *diagnosis) checkLinks(m placement.Map) {
	broken, lossy := map[route]string{}, map[route]string{} // with their details
	for _, from := range sortedKeys(d.nodes) {
		for _, l := range d.nodes[from].Links {
			switch {
			case !d.runs(m, from) || !d.runs(m, l.To):
			case l.Broken():
				broken[route{from, l.To}] = fmt.Sprintf("from %s to %s: %s", from, l.To, l.Error)
			case d.nodes[from].Fitness.Has(clusterop.PacketLoss) || d.nodes[l.To].Fitness.Has(clusterop.PacketLoss): // LossyNode says it
			default:
				noteLoss(lossy, route{from, l.To}, l.Out)
				noteLoss(lossy, route{l.To, from}, l.Back)
			}
		}
	}
	d.addLinkProblems(BrokenLink, broken)
	d.addLinkProblems(LossyLink, lossy)
}

func (d *diagnosis) runs(m placement.Map, node string) bool {
	s, asked := d.nodes[node]
	placed, _ := m.Node(node)
	return asked && s.State != StateDown && placed.State != placement.Lost
}

func noteLoss(lossy map[route]string, r route, packets clusterop.Packets) {
	if packets.Lossy() {
		lossy[r] = fmt.Sprintf("%.0f%% from %s to %s", 100*packets.Loss(), r.from, r.to)
	}
}

// addLinkProblems takes the node with most failing links first, until all routes have a problem. It empties routes.
func (d *diagnosis) addLinkProblems(cause Cause, routes map[route]string) {
	for len(routes) > 0 {
		p := widestProblem(routes)
		p.Cause = cause
		for _, peer := range p.Peers {
			for _, r := range []route{{p.Nodes[0], peer}, {peer, p.Nodes[0]}} {
				p.Detail = cmp.Or(p.Detail, routes[r])
				delete(routes, r)
			}
		}
		d.found = append(d.found, p)
	}
}

// widestProblem returns the node and the direction with most peers.
func widestProblem(routes map[route]string) Problem {
	type side struct {
		node      string
		direction Direction
	}
	peers := map[side][]string{}
	for r := range routes {
		_, bothWays := routes[route{r.to, r.from}]
		if bothWays {
			peers[side{r.from, BothWays}] = append(peers[side{r.from, BothWays}], r.to)
			continue
		}
		peers[side{r.from, Outgoing}] = append(peers[side{r.from, Outgoing}], r.to)
		peers[side{r.to, Incoming}] = append(peers[side{r.to, Incoming}], r.from)
	}
	widest := slices.MinFunc(slices.Collect(maps.Keys(peers)), func(a, b side) int {
		return cmp.Or(len(peers[b])-len(peers[a]), cmp.Compare(a.direction, b.direction), cmp.Compare(a.node, b.node))
	})
	return Problem{Nodes: []string{widest.node}, Peers: slices.Sorted(slices.Values(peers[widest])), Direction: widest.direction}
}

// linkFact says which links of a problem fail, and in which direction.
func (p Problem) linkFact() string {
	from, to := names(p.Nodes), names(p.Peers)
	if p.Direction == Incoming {
		from, to = to, from
	}
	switch {
	case p.Cause == LossyLink && p.Direction == BothWays:
		return from + " loses packets to and from " + to
	case p.Cause == LossyLink:
		return "packets from " + from + " to " + to + " are lost"
	case p.Direction == BothWays && len(p.Peers) == 1:
		return from + " and " + to + " cannot reach each other"
	case p.Direction == BothWays:
		return from + " is cut off from " + to + " in both directions"
	}
	return from + " cannot reach " + to
}

// linkSentence returns the sentence of BrokenLink or LossyLink, with a detail unless that is "".
func (p Problem) linkSentence(detail string) string {
	if p.Cause == LossyLink {
		return withDetail(p.linkFact(), detail) + ": check the network between them"
	}
	return withDetail(p.linkFact(), detail) + ": these nodes run, so check the network and the firewalls between them, and stop no node"
}

func withDetail(fact, detail string) string {
	if detail == "" {
		return fact
	}
	return fact + " (" + detail + ")"
}

// involves reports whether a node is at one end of the links of a problem.
func (p Problem) involves(node string) bool {
	return slices.Contains(p.Nodes, node) || slices.Contains(p.Peers, node)
}

// explainSilence says why the nodes of a problem do not answer. One has stopped if its host refuses connections. Otherwise it may run
// behind a broken link.
func (d *diagnosis) explainSilence(p *Problem) {
	for _, node := range p.Nodes {
		var detail string
		refused := false
		for _, from := range sortedKeys(d.nodes) {
			l := d.nodes[from].LinkTo(node)
			refused = refused || l.Refused
			if l.Broken() {
				detail = cmp.Or(detail, fmt.Sprintf("from %s to %s: %s", from, node, l.Error))
			}
		}
		if !refused {
			p.MayRun = true
			p.Detail = cmp.Or(p.Detail, detail)
		}
	}
}

// connected returns as many of some nodes as all reach each other.
func (d *diagnosis) connected(nodes []string) []string {
	cuts := func(node string) (count int) {
		for _, other := range nodes {
			if d.nodes[node].LinkTo(other).Broken() || d.nodes[other].LinkTo(node).Broken() {
				count++
			}
		}
		return count
	}
	for len(nodes) > 0 {
		worst := slices.MaxFunc(nodes, func(a, b string) int { return cuts(a) - cuts(b) })
		if cuts(worst) == 0 {
			break
		}
		nodes = slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return node == worst })
	}
	return nodes
}

// checkFitness adds the faults of a node that need attention. The others are notices.
func (d *diagnosis) checkFitness(s clusterop.NodeStatus) {
	switch {
	case s.Fitness.Has(clusterop.BlockedPort):
		d.found = append(d.found, Problem{Cause: BlockedPort, Nodes: []string{s.Node}, Detail: s.Fitness.Reason})
	case s.Fitness.Has(clusterop.PacketLoss):
		d.found = append(d.found, Problem{Cause: LossyNode, Nodes: []string{s.Node}, Detail: s.Fitness.Reason})
	}
}
