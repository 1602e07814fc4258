package shard

import (
	"context"
	"slices"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/shard/health"
	"github.com/ringraft/ringraft/shard/internal/meta"
	"github.com/ringraft/ringraft/shard/internal/peercall"
)

// A survey collects statuses for a diagnosis. It asks around broken links, so a node is down only if nobody gets its answer.
// The planner does not: it needs nodes that it reaches itself.

// passedLinks is how many links of each node an answer about all nodes has. So its size does not grow with the square of their number.
const passedLinks = 4

func (rp *reporter) survey(ctx context.Context, nodes []string, call statusCall) []clusterop.NodeStatus {
	direct := rp.askStatuses(ctx, nodes, call)
	answers := slices.Clone(direct)
	tasks.InParallel(direct, func(i int, s clusterop.NodeStatus) {
		if s.State != health.StateDown || rp.peers.Reachable(s.Node) {
			return
		}
		relay, found := clusterop.RelayTo(s.Node, direct)
		if !found || relay == rp.cfg.ID {
			return
		}
		var passed clusterop.NodeStatus
		err := rp.peers.Ask(ctx, relay, peercall.Status, statusCall{Brief: call.Brief, AllLinks: call.AllLinks, Of: s.Node}, &passed)
		if err == nil && passed.Node == s.Node {
			answers[i] = passed
		}
	})
	return answers
}

func (rp *reporter) fullSurvey(ctx context.Context, nodes []string) []clusterop.NodeStatus {
	return rp.survey(ctx, nodes, statusCall{})
}

// briefSurvey is a survey at a cost that does not depend on the number of rules.
func (rp *reporter) briefSurvey(ctx context.Context, nodes []string) []clusterop.NodeStatus {
	return rp.survey(ctx, nodes, statusCall{Brief: true})
}

// answerClient answers the operation Status.
func (rp *reporter) answerClient(ctx context.Context, o clusterop.Status) []clusterop.NodeStatus {
	if !o.All {
		return []clusterop.NodeStatus{rp.finishedStatus(ctx, statusCall{AllLinks: true})}
	}
	answers := rp.survey(ctx, meta.NodeIDs(*rp.cluster.Map()), statusCall{AllLinks: true})
	for i, s := range answers {
		answers[i].Links = s.Links[:min(len(s.Links), passedLinks)]
	}
	return answers
}

// answerNode answers peercall.Status.
func (rp *reporter) answerNode(ctx context.Context, call statusCall) clusterop.NodeStatus {
	node := call.Of
	call.Of = ""
	switch {
	case node == "":
		return rp.finishedStatus(ctx, call)
	case rp.meta() == nil || !rp.peers.Reachable(node):
		return clusterop.NodeStatus{Node: node, State: health.StateDown}
	}
	return rp.askStatuses(ctx, []string{node}, call)[0]
}

// links returns those of this node: the broken ones, the other notable ones, and then the rest. The node must have started.
func (rp *reporter) links(all bool) []clusterop.Link {
	var broken, notable, others []clusterop.Link
	for _, node := range rp.cluster.Map().Nodes {
		if node.ID == rp.cfg.ID {
			continue
		}
		l := rp.peers.Link(node.ID)
		l.Probation = rp.fitness.Probation(node.ID).Milliseconds()
		switch {
		case l.Broken():
			broken = append(broken, l)
		case l.Notable():
			notable = append(notable, l)
		case all:
			others = append(others, l)
		}
	}
	return slices.Concat(broken, notable, others)
}

// Survey returns the status of all nodes, with all their links.
func (n *Node) Survey(ctx context.Context) []clusterop.NodeStatus {
	if !n.readiness.isOpen() {
		return nil
	}
	return n.reporter.survey(ctx, meta.NodeIDs(n.Map()), statusCall{AllLinks: true})
}
