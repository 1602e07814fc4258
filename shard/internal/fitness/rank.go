package fitness

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
)

// tier is the first criterion of a rank.
type tier int

const (
	sound      tier = iota
	onTrial         // it keeps failing
	impaired        // it has a fault, or has had one lately
	lastResort      // its priority is 0
	unusable        // clients cannot reach it
)

// rank is lower for a better leader.
type rank struct {
	tier     tier
	priority int
	distance int // 1 if the node is far away. That is no defect, and the clients may be there too
}

func rankOf(f clusterop.Fitness, probation bool) rank {
	r := rank{priority: f.Priority()}
	switch {
	case f.Has(clusterop.BlockedPort):
		r.tier = unusable
	case f.Priority() == 0:
		r.tier = lastResort
	case f.Fault != "" && f.Fault != clusterop.Distance:
		r.tier = impaired
	case probation:
		r.tier = onTrial
	}
	if f.Fault != "" {
		r.distance = 1
	}
	return r
}

func (r rank) compare(other rank) int {
	return cmp.Or(cmp.Compare(r.tier, other.tier), cmp.Compare(r.priority, other.priority), cmp.Compare(r.distance, other.distance))
}

// Ranking orders the nodes as leaders, at one moment. In the zero value, all are equal.
type Ranking struct {
	self        string
	cluster     *placement.Map
	fitness     func(node string) clusterop.Fitness
	running     func(node string) bool
	onProbation func(node string) bool // nil: none is
}

func (r Ranking) of(node string) rank {
	if r.fitness == nil {
		return rank{}
	}
	return rankOf(r.fitness(node), r.onProbation != nil && r.onProbation(node))
}

// Agreed returns the ranking without probations, which differ from node to node.
func (r Ranking) Agreed() Ranking {
	r.onProbation = nil
	return r
}

// Sorted returns the nodes with the best first. Equal ones keep their order.
func (r Ranking) Sorted(nodes []string) []string {
	return slices.SortedStableFunc(slices.Values(nodes), func(a, b string) int { return r.of(a).compare(r.of(b)) })
}

// Differ reports whether one of the nodes is better than another.
func (r Ranking) Differ(nodes []string) bool {
	return slices.ContainsFunc(nodes, func(node string) bool { return r.of(node) != r.of(nodes[0]) })
}

// Outranks reports whether a node is a better leader than another. One that is not to stay in the cluster never is.
func (r Ranking) Outranks(node, other string) bool {
	if r.of(node).compare(r.of(other)) >= 0 {
		return false
	}
	placed, _ := r.cluster.Node(node)
	return placed.State == placement.Member && !placed.Witness
}

// Better returns the nodes that should lead instead of this one, the best first: those that outrank it, and the preferred ones of its
// own rank.
func (r Ranking) Better(nodes, preferred []string) []string {
	own := r.of(r.self)
	isWorse := func(node string) bool {
		isPreferred := slices.Contains(preferred, node) && r.of(node).compare(own) <= 0
		return !isPreferred && !r.Outranks(node, r.self)
	}
	return r.Sorted(slices.DeleteFunc(slices.Clone(nodes), isWorse))
}

// Shuns reports whether a node leads only while no other can.
func (r Ranking) Shuns(node string) bool { return r.of(node).tier >= lastResort }

// Why says why a node outranks another, or returns "".
func (r Ranking) Why(node, other string) string {
	if !r.Outranks(node, other) {
		return ""
	}
	better, worse := r.of(node), r.of(other)
	byPriority := worse.tier == lastResort || worse.tier == better.tier && worse.priority != better.priority
	switch {
	case byPriority:
		return fmt.Sprintf("its priority is %d, and that of %s is %d", worse.priority, node, better.priority)
	case worse.tier == onTrial:
		return "it keeps failing"
	}
	return r.fitness(other).Reason
}
