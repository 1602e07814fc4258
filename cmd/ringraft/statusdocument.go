package main

import (
	"cmp"
	"slices"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard"
)

// statusDocument is what cluster status prints in JSON.
type statusDocument struct {
	State     string        `json:"state"`    // healthy, degraded or unavailable
	Summary   string        `json:"summary"`  // the state and the worst problem
	Problems  []string      `json:"problems"` // the worst first
	ClusterID string        `json:"cluster_id"`
	Epoch     uint64        `json:"epoch"`
	Risk      string        `json:"risk,omitempty"` // see [placement.Settings.Risk]
	Nodes     []nodeStatus  `json:"nodes"`
	Groups    []groupStatus `json:"groups"`
	Meta      groupStatus   `json:"meta"`
	// Memory is nil if no node answers.
	Memory *memoryStatus `json:"memory,omitempty"`
	// Changes are in progress.
	Changes []changeDocument `json:"changes,omitempty"`

	lasting string // the summary without what changes all the time
	settled bool   // nothing moves, and nothing is about to
}

type nodeStatus struct {
	ID     string `json:"id"`
	Native string `json:"native"`
	Peer   string `json:"peer"`
	Redis  string `json:"redis,omitempty"` // "" also if the node does not answer
	State  string `json:"state"`           // up, draining, full, slow, down, leaving or lost
	Zone   string `json:"zone,omitempty"`
	// Version is that of the program, "" if the node does not answer.
	Version string `json:"version,omitempty"`
	// Used is the logical bytes of its replicas, and Limit the sum of their limits. Both are 0 if the node does not answer.
	Used  int64 `json:"used_bytes,omitempty"`
	Limit int64 `json:"limit_bytes,omitempty"`
}

type groupStatus struct {
	ID       uint64          `json:"id"`
	Leader   string          `json:"leader"` // "" if there is none
	Term     uint64          `json:"term"`
	Keys     int64           `json:"keys"`
	Bytes    int64           `json:"bytes"` // logical
	Sessions int64           `json:"sessions"`
	Held     int64           `json:"session_bytes"` // the part of Bytes that is sessions and their answers
	Locks    int64           `json:"locks"`         // keys that transactions have locked
	Replicas []replicaStatus `json:"replicas"`
}

type replicaStatus struct {
	Node    string `json:"node"`
	Role    string `json:"role"`        // leader, follower, reader, candidate, starting, quarantined, outdated; down if its node does not answer
	Applied uint64 `json:"applied"`     // log index
	Lag     uint64 `json:"lag"`         // entries behind the highest commit index that a replica knows
	Used    int64  `json:"memory_used"` // bytes that its records take in memory
	Held    int64  `json:"memory_held"` // bytes of the memory that they lie in
	Reason  string `json:"reason,omitempty"`
}

// down is the state of a node that does not answer, and the role of its replicas.
const down = "down"

// newStatusDocument joins the cluster map, which has all nodes and replicas, with what the nodes
// report.
func newStatusDocument(m placement.Map, answers []op.NodeStatus) statusDocument {
	byNode := make(map[string]op.NodeStatus, len(answers))
	for _, a := range answers {
		byNode[a.Node] = a
	}
	health := shard.Diagnose(m, answers)
	doc := newVerdict(health.State(), health.String())
	doc.settled = shard.Settled(m, answers)
	if len(health.Problems) > 0 {
		doc.lasting = doc.State + ": " + health.Problems[0].String()
	}
	for _, p := range health.Problems {
		doc.Problems = append(doc.Problems, health.Now(p))
	}
	doc.ClusterID, doc.Epoch, doc.Risk = m.Cluster, m.Epoch, m.Settings.Risk()
	doc.Memory = newMemoryStatus(m, answers)
	var ids []string
	for _, n := range m.Nodes {
		answer := byNode[n.ID]
		memory := recordsOn(answer)
		doc.Nodes = append(doc.Nodes, nodeStatus{
			ID: n.ID, Native: n.Native, Peer: n.Peer, Redis: answer.Redis, State: cmp.Or(string(n.State), answer.State, down), Zone: n.Zone, Version: answer.Version,
			Used: memory.Used, Limit: memory.Limit,
		})
		ids = append(ids, n.ID)
	}
	doc.Meta = newGroupStatus(0, ids, byNode, false)
	for _, g := range m.Groups {
		var nodes []string
		for _, r := range g.Members() {
			nodes = append(nodes, r.Node)
		}
		doc.Groups = append(doc.Groups, newGroupStatus(g.ID, nodes, byNode, true))
		if g.Change != nil {
			doc.Changes = append(doc.Changes, newChange(g, byNode))
		}
	}
	return doc
}

// newVerdict returns a document with nothing but the state.
func newVerdict(state, summary string) statusDocument {
	return statusDocument{State: state, Summary: summary, lasting: summary, Problems: []string{}, Nodes: []nodeStatus{}, Groups: []groupStatus{}, Meta: newGroupStatus(0, nil, nil, false)}
}

// newGroupStatus sums up the replicas of a group on nodes, in that order. If a node reports no replica,
// that is down if expected, else left out. Two replicas may call themselves leader if one of them has
// not heard of the other's election. The higher term wins.
func newGroupStatus(id uint64, nodes []string, byNode map[string]op.NodeStatus, expected bool) groupStatus {
	g := groupStatus{ID: id, Replicas: []replicaStatus{}}
	var commit, ahead uint64
	var leading uint64 // term of the leader
	for _, node := range nodes {
		replicas := slices.Clone(byNode[node].Replicas)
		replicas = slices.DeleteFunc(replicas, func(r op.ReplicaStatus) bool { return r.Group != id })
		if len(replicas) == 0 && expected {
			replicas = []op.ReplicaStatus{{Role: down}}
		}
		for _, r := range replicas {
			g.Term = max(g.Term, r.Term)
			commit = max(commit, r.Commit)
			if r.Role == "leader" && r.Term >= leading {
				g.Leader, leading = node, r.Term
			}
			if r.Applied >= ahead {
				ahead, g.Keys, g.Bytes = r.Applied, r.Keys, r.Bytes
				g.Sessions, g.Held, g.Locks = r.Sessions, r.SessionBytes, r.Locks
			}
			g.Replicas = append(g.Replicas, replicaStatus{
				Node: node, Role: r.Role, Applied: r.Applied, Used: r.MemoryUsed, Held: r.MemoryHeld, Reason: r.Reason,
			})
		}
	}
	for i := range g.Replicas {
		g.Replicas[i].Lag = commit - min(commit, g.Replicas[i].Applied)
	}
	return g
}
