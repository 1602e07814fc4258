package admin

import (
	"fmt"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
)

// This file has doctor's findings about the routing of requests in a cluster with several groups.

const (
	// fewRequests is the smallest sample that gets advice.
	fewRequests = 1000
	// Advice is due if one in so many requests is forwarded, or causes a transaction over several groups. One such transaction may stand for
	// a whole pipeline.
	forwardedShare = 4
	spanningShare  = 200
	// orderedShare is the same for commands that keep an order over groups. Each costs as much as ten reads.
	orderedShare = 50
)

// traffic sums the counts of the nodes since their start.
type traffic struct {
	Requests  int64 `json:"requests"`
	Forwarded int64 `json:"forwarded"`
	Spanning  int64 `json:"cross_group_transactions"`
	Ordered   int64 `json:"ordered_commands"`

	sharded     bool // some nodes lack some groups
	servesRedis bool
	standalone  bool
	port        string // the cluster port of some node, or ""
}

func newTraffic(m placement.Map, nodes []clusterop.NodeStatus) traffic {
	t := traffic{sharded: len(m.Nodes) > m.WantedCopies() && len(m.Groups) > 1}
	for _, n := range nodes {
		t.Requests += n.Answered
		t.Forwarded += n.Forwarded
		t.Spanning += n.CrossGroupTxns
		t.Ordered += n.OrderedCommands
		t.servesRedis = t.servesRedis || n.Redis != "" || n.RedisCluster != ""
		t.standalone = t.standalone || n.Standalone
		if t.port == "" {
			t.port = n.RedisCluster
		}
	}
	return t
}

func (t traffic) String() string {
	return fmt.Sprintf("since the nodes started: %d requests, %d forwarded, %d transactions over several groups", t.Requests, t.Forwarded, t.Spanning)
}

// findings says how Redis clients could use the cluster better.
func (t traffic) findings(m placement.Map) (found []string) {
	if !t.servesRedis || t.Requests < fewRequests {
		return nil
	}
	if t.sharded && t.Forwarded*forwardedShare >= t.Requests {
		found = append(found, "nodes forward many requests: "+t.portAdvice(m))
	}
	switch {
	case t.Ordered*orderedShare >= t.Requests:
		found = append(found, t.orderFinding(m))
	case t.sharded && t.Spanning*spanningShare >= t.Requests:
		found = append(found, "many writes need a two-phase commit: give related keys the same {tag}, and send pipelines to the port of --resp-cluster, or set --resp-order key")
	}
	return found
}

func (t traffic) orderFinding(m placement.Map) string {
	alternative := "move to a cluster with --groups 1, which keeps the order at no cost"
	if t.sharded {
		alternative = t.portAdvice(m)
	}
	return fmt.Sprintf("pipelines spend their time on the order of writes over several groups (%d of %d requests): "+
		"if only the order of each key matters, as in a cache, set --resp-order key; or %s", t.Ordered, t.Requests, alternative)
}

func (t traffic) portAdvice(m placement.Map) string {
	switch {
	case m.Hash == op.XXHash:
		return "convert the cluster to Redis's slots, see docs/reference/slots.md, and then connect Redis Cluster clients to the port of --resp-cluster"
	case t.port == "":
		return "start the nodes with --resp-cluster, and connect Redis Cluster clients to that port"
	}
	return "connect Redis Cluster clients to the port of --resp-cluster, such as " + t.port
}

// idleNodes returns a finding if the clients of the cluster port cannot use all nodes.
func (t traffic) idleNodes(m placement.Map, doc StatusDocument) []string {
	nodes := len(slices.DeleteFunc(slices.Clone(m.Nodes), func(n placement.Node) bool { return n.Witness }))
	leaders := len(groupsLed(doc))
	if t.port == "" || nodes <= m.WantedCopies() || len(m.Readers) > 0 || leaders >= nodes || !doc.settled || len(doc.Problems) > 0 {
		return nil
	}
	finding := fmt.Sprintf("only %d of %d nodes lead a group, and cluster clients use only those: ", leaders, nodes)
	switch {
	case len(m.Groups) < nodes:
		return []string{finding + fmt.Sprintf("run ringraft cluster groups %d", nodes)}
	case t.standalone:
		return []string{finding + "turn standalone mode off once no client needs the single master"}
	}
	return nil // the leaders spread when they need more processors
}

// smallRanges returns a finding if some replicas have no cluster port of their own.
func smallRanges(nodes []clusterop.NodeStatus) []string {
	var worst clusterop.NodeStatus
	short := 0
	for _, n := range nodes {
		if n.MissingPorts > 0 {
			short++
		}
		if n.MissingPorts > worst.MissingPorts {
			worst = n
		}
	}
	if short == 0 {
		return nil
	}
	return []string{fmt.Sprintf("the range of --resp-cluster is too small on %d of %d nodes, and %s needs %d more: restart them with a port for each replica",
		short, len(nodes), worst.Node, worst.MissingPorts)}
}
