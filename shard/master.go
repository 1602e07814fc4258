package shard

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/consensus"
	"github.com/ringraft/ringraft/shard/internal/health"
	"github.com/ringraft/ringraft/shard/internal/timing"
)

// In standalone mode, the leader of the meta group is the master, and the other groups hand their leadership to it. Every node is a
// member of the meta group, so all name the same master. That group has no preferred leader, so a node that returns changes nothing.
// Only speed depends on the master: every node still serves every key. See docs/decisions/0091-sentinel.md.

// candidateLife is how long a node's addresses count without a new question, while the node stays reachable.
const candidateLife = 10 * time.Second

// masterCandidate is a node that can be the master: it votes in the meta group.
type masterCandidate struct {
	ID              string
	Redis, Sentinel string // host:port, or ""
	Down            bool   // this node does not reach it
	Witness         bool   // it votes, but is never the master

	standalone bool
	asked      time.Time // zero: it may have restarted with other flags
}

// masterTracker knows which node is the master. Any goroutine may use it.
type masterTracker struct {
	standalone bool
	surveys    bool                // the node needs the addresses of the candidates
	meta       func() *metaReplica // nil until the node has started
	known      atomic.Pointer[map[string]masterCandidate]
}

// newMaster returns a tracker. It knows no master unless the node is standalone or serves Redis clients.
func newMaster(standalone, servesRedis bool, meta func() *metaReplica) *masterTracker {
	m := &masterTracker{standalone: standalone, surveys: standalone || servesRedis, meta: meta}
	m.known.Store(new(map[string]masterCandidate))
	return m
}

// Current returns the master, and the term in which it was elected. The ID is "" while this node reaches none. The channel is closed
// when the meta group has another leader. It is nil before the node has started.
func (m *masterTracker) Current() (_ masterCandidate, term uint64, changed <-chan struct{}) {
	g := m.meta()
	if g == nil {
		return masterCandidate{}, 0, nil
	}
	changed = g.replica.LeaderContext().Done() // before the leader: it may change meanwhile
	leader, known := (*m.known.Load())[g.replica.Leader()]
	if !known || !g.reaches(leader.ID) || leader.Witness {
		return masterCandidate{}, 0, changed
	}
	return leader, g.replica.Term(), changed
}

// Leader returns the id of the master, even if its addresses are not known yet. It returns "" while this node reaches none.
func (m *masterTracker) Leader() string {
	g := m.meta()
	if g == nil {
		return ""
	}
	leader := g.replica.Leader()
	if leader == "" || !g.reaches(leader) || g.current().IsWitness(leader) {
		return ""
	}
	return leader
}

// Statuses asks some nodes, all at once. It returns nothing before this node has started.
func (m *masterTracker) Statuses(ctx context.Context, nodes []string) []op.NodeStatus {
	g := m.meta()
	if g == nil {
		return nil
	}
	return g.statuses(ctx, nodes)
}

// Candidates returns those that have answered since this node's start, by id.
func (m *masterTracker) Candidates() (all []masterCandidate) {
	known := *m.known.Load()
	for _, id := range slices.Sorted(maps.Keys(known)) {
		c := known[id]
		c.Down = !m.meta().reaches(id)
		all = append(all, c)
	}
	return all
}

// run keeps the addresses of the candidates up to date, so that they are known before a failover.
func (m *masterTracker) run(ctx context.Context) {
	for running := m.surveys; running; running = tasks.Pause(ctx, consensus.UntilNext(timing.Tick)) {
		m.survey(ctx, m.meta())
	}
}

func (m *masterTracker) survey(ctx context.Context, g *metaReplica) {
	voters, next := g.replica.Voters(), map[string]masterCandidate{}
	maps.Copy(next, *m.known.Load())
	maps.DeleteFunc(next, func(id string, _ masterCandidate) bool { return !slices.Contains(voters, id) })
	var due []string
	for _, id := range voters {
		switch c, known := next[id]; {
		case g.reaches(id) && time.Since(c.asked) > candidateLife:
			due = append(due, id)
		case known && !g.reaches(id):
			c.asked = time.Time{}
			next[id] = c
		}
	}
	for _, s := range g.statuses(ctx, due) {
		if s.State != health.StateDown {
			next[s.Node] = masterCandidate{ID: s.Node, Redis: s.Redis, Sentinel: s.Sentinel, Witness: s.Witness, standalone: s.Standalone, asked: time.Now()}
		}
	}
	m.known.Store(&next)
}

// better returns the nodes that should lead a group instead of self, the best first.
func (m *masterTracker) better(placed placement.Group, self string) []string {
	nodes := placed.Warm()
	if m.standalone {
		switch master, _, _ := m.Current(); {
		case master.ID == "" || master.ID == self:
			return nil
		case master.standalone && slices.Contains(nodes, master.ID): // a node in cluster mode would hand the group on
			return []string{master.ID}
		}
	}
	return nodes[:max(slices.Index(nodes, self), 0)]
}

// inOrder sorts the voters of a group for an election. In standalone mode all groups have one order, so they tend to elect the same node.
func (m *masterTracker) inOrder(voters []string) []string {
	if m.standalone {
		return slices.Sorted(slices.Values(voters))
	}
	return voters
}

// successors returns the nodes to which a leader may hand a group, the best first.
func (m *masterTracker) successors(placed placement.Group) []string {
	nodes := m.inOrder(placed.Warm())
	master, _, _ := m.Current()
	if i := slices.Index(nodes, master.ID); i > 0 && m.standalone {
		nodes[0], nodes[i] = nodes[i], nodes[0]
	}
	return nodes
}

// target returns the node for an operator's transfer of a group that this node leads, or "" for the best other one. A node that has
// just become the master keeps the group: it has followed an earlier transfer of the same drain.
func (m *masterTracker) target(o op.Transfer) string {
	if g := m.meta(); o.To == "" && m.standalone && g.replica.Leads() && !g.replica.LedFor(timing.MinLeadership) {
		return g.self.ID
	}
	return o.To
}

// yield makes node the master, if this one is. Otherwise a group that was handed to node would come back.
func (m *masterTracker) yield(ctx context.Context, node string) error {
	g := m.meta()
	if !m.standalone || !g.replica.Leads() || node == g.self.ID {
		return nil
	}
	if !slices.Contains(g.replica.Voters(), node) {
		return g.handOver(ctx)
	}
	return g.replica.HandOver(ctx, node)
}

// Candidate is a node that can be the master: it votes in the meta group.
type Candidate struct {
	ID              string
	Redis, Sentinel string // host:port, or ""
	Down            bool   // this node does not reach it
	Witness         bool   // it votes, but is never the master
}

func publicCandidate(c masterCandidate) Candidate {
	return Candidate{ID: c.ID, Redis: c.Redis, Sentinel: c.Sentinel, Down: c.Down, Witness: c.Witness}
}

// Master knows which node is the master. It knows none without [Config.Standalone] or [Config.Redis]. Any goroutine may use it.
type Master struct{ tracker *masterTracker }

// Master returns the part of the node that knows the master.
func (n *Node) Master() *Master { return &n.master }

// Current returns the master, and the term in which it was elected. The ID is "" while this node reaches none. The channel is closed
// when the meta group has another leader. It is nil before the node has started.
func (m *Master) Current() (_ Candidate, term uint64, changed <-chan struct{}) {
	master, term, changed := m.tracker.Current()
	return publicCandidate(master), term, changed
}

// Leader returns the id of the master, even if its addresses are not known yet. It returns "" while this node reaches none.
func (m *Master) Leader() string { return m.tracker.Leader() }

// Statuses asks some nodes, all at once. It returns nothing before this node has started.
func (m *Master) Statuses(ctx context.Context, nodes []string) []op.NodeStatus {
	return m.tracker.Statuses(ctx, nodes)
}

// Candidates returns those that have answered since this node's start, by id.
func (m *Master) Candidates() (all []Candidate) {
	for _, c := range m.tracker.Candidates() {
		all = append(all, publicCandidate(c))
	}
	return all
}
