package shard

import (
	"context"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
)

// If a node has no replica of a group, a neighbour may have one: another node in its zone. Reads that any replica can answer go
// there first.

// neighbour returns a neighbour with a replica of a group, or "".
func (rd *reader) neighbour(m *placement.Map, group uint64) string {
	here, _ := m.Node(rd.self)
	if here.Zone == "" {
		return ""
	}
	g, _ := m.Group(group)
	for _, r := range g.Members() {
		if at, _ := m.Node(r.Node); at.Zone == here.Zone && r.Node != rd.self && rd.peers.Reachable(r.Node) {
			return r.Node
		}
	}
	return ""
}

// askNeighbour lets a neighbour answer the first reads, if they are at level Fresh, and returns how many it has answered. If it has
// no lease, it answers none.
func (r *remoteReads) askNeighbour(ctx context.Context, waiting []remoteRead) int {
	fresh := 0
	for fresh < len(waiting) && waiting[fresh].req.Level == op.Fresh {
		fresh++
	}
	if fresh == 0 || r.here(r.group) != nil {
		return 0
	}
	node := r.neighbour()
	if node == "" {
		return 0
	}
	ctx, cancel := context.WithTimeout(ctx, silentTime)
	defer cancel()
	_, answers, err := r.peers.latest(ctx, node, newQuestion(r.group, nil), waiting[:fresh])
	if err != nil {
		return 0
	}
	return answerAll(waiting, node, answers)
}

// tellFresh answers reads at level Fresh for a neighbour, without asking others. It returns false if that is not possible for all of
// them.
func (g *group) tellFresh(requests [][]byte) (answers []byte, ok bool) {
	var latest op.Result
	answers = appendPart(nil, latest.AppendTo(nil))
	for i := 0; i < len(requests) && len(answers) < answerBytes; i++ {
		req, err := g.decodeRead(requests[i])
		if err != nil || req.Level != op.Fresh {
			return nil, false
		}
		res, here := g.latestHere(req.Op.(op.Read))
		if !here {
			return nil, false
		}
		answers = appendPart(answers, res.AppendTo(nil))
	}
	return answers, len(requests) > 0
}
