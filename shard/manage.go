package shard

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/compat"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/consensus"
	"github.com/ringraft/ringraft/shard/internal/health"
	"github.com/ringraft/ringraft/shard/internal/meta"
	"github.com/ringraft/ringraft/shard/internal/timing"
)

// The leader of the meta group decides which groups get other replicas, and who votes in the meta group.

// management is what that leader remembers. Only manage uses it, but for running and silent.told.
type management struct {
	running   atomic.Bool
	surveyed  time.Time        // when this leader has last asked all nodes
	report    placement.Report // what they answered
	silent    silentNodes      // that it does not reach
	evened    atomic.Uint64    // the newest generation of replicas with which this node has seen even leaders
	cooled    bool             // this leader has made replicas cold since, which changes the preferred leaders
	inspected uint64           // the epoch of the last map that noteEvenLeaders has seen
}

// manage does that in the background, if this node leads the meta group.
func (m *metaReplica) manage() {
	m.noteEvenLeaders()
	if !compat.At(m.current().FeatureLevel).Elastic || !m.replica.Leads() && m.silent.told.Load() == nil {
		return
	}
	m.background.StartUnlessRunning(&m.running, func() {
		if !m.replica.Leads() {
			m.silent.known = nil
			m.silent.told.Store(nil)
			return
		}
		ctx, cancel := context.WithTimeout(m.ctx, 2*consensus.WriteTimeout)
		defer cancel()
		if m.clock.Status().Skew != 0 || m.slow() && m.replica.LedFor(timing.MinLeadership) {
			// The groups of a standalone cluster choose in the same order, so they all move once.
			successors := slices.Sorted(slices.Values(m.replica.Voters()))
			_, err := m.peers.handOver(ctx, m.replica, successors, m.replica.HandOver)
			if err == nil {
				return
			}
		}
		m.giveUpSilent(ctx)
		m.arrangeVoters(ctx)
		m.plan(ctx)
		m.evenLeaders(ctx)
		m.followData(ctx)
	})
}

// plan begins the changes that groups need. It asks all nodes only if there may be some, and from time to time.
func (m *metaReplica) plan(ctx context.Context) {
	cluster := *m.current()
	if len(cluster.Next(m.lastReport(cluster))) == 0 && time.Since(m.surveyed) < surveyPeriod(cluster) {
		return
	}
	m.surveyed, m.report = time.Now(), health.NewReport(m.statuses(ctx, meta.NodeIDs(cluster)))
	for _, split := range cluster.BlockingSplits(m.report) {
		const why = "a repair comes first"
		aborted := m.propose(ctx, meta.Command{End: &meta.ChangeEnd{Group: split.Group, ID: split.Change.ID}, Why: why})
		if err := aborted.Err(); err != nil {
			m.log.Debug("the split cannot be aborted now", "group", split.Group, "err", err)
			return
		}
		m.log.Info("the split was aborted", "group", split.Group, "child", split.Change.Child.Group, "reason", why)
		cluster = *m.current()
	}
	if division, due := cluster.NextDivision(m.report); due {
		divided := m.propose(ctx, meta.Command{Division: &division})
		if err := divided.Err(); err != nil {
			m.log.Debug("the groups' shares cannot change now", "err", err)
			return
		}
		cluster = cluster.WithDivision(division).WithLimits()
	}
	for _, p := range cluster.Next(m.report) {
		command := meta.Command{Begin: &p}
		if p.Change.Roles != nil {
			command.Why = p.Change.Why
		}
		if err := m.propose(ctx, command).Err(); err != nil {
			m.log.Debug("membership change cannot start", "group", p.Group, "err", err)
			return
		}
		if p.Change.Roles != nil {
			m.cooled = m.cooled || p.Change.Drop != nil
			m.log.Info("a replica changes its role", "group", p.Group, "reason", p.Summary().String())
			continue
		}
		m.log.Info("membership change started", "group", p.Group, "peer", p.Change.Add.Node, "reason", p.Change.Why)
	}
}

// evenLeaders spreads the leaders for cluster clients, once after replicas have moved. So an operator's transfer lasts until the next move.
func (m *metaReplica) evenLeaders(ctx context.Context) {
	cluster := *m.current()
	generation := newestGeneration(cluster)
	moved := generation > max(m.evened.Load(), 1) || m.cooled
	changing := slices.ContainsFunc(cluster.Groups, func(g placement.Group) bool { return g.Change != nil || g.Undivided })
	if !moved || changing || !m.report.ClusterPort || cluster.Settings.Unbalanced != 0 {
		return
	}
	for _, leader := range cluster.EvenLeaders() {
		result := m.propose(ctx, meta.Command{Prefer: &meta.Preference{Group: leader.Group, Node: leader.Node}})
		if err := result.Err(); err != nil {
			m.log.Debug("the preferred leader cannot change now", "group", leader.Group, "err", err)
			return
		}
	}
	m.evened.Store(generation)
	m.cooled = false
}

// noteEvenLeaders runs on all nodes, so that the next meta leader does not repeat evenLeaders.
func (m *metaReplica) noteEvenLeaders() {
	cluster := *m.current()
	if cluster.Epoch == m.inspected {
		return
	}
	m.inspected = cluster.Epoch
	generation := newestGeneration(cluster)
	changing := slices.ContainsFunc(cluster.Groups, func(g placement.Group) bool { return g.Change != nil })
	if !changing && generation > m.evened.Load() && len(cluster.EvenLeaders()) == 0 {
		m.evened.Store(generation)
	}
}

// newestGeneration grows with each move and split. It is 1 for a first map.
func newestGeneration(cluster placement.Map) (generation uint64) {
	for _, g := range cluster.Groups {
		for _, r := range g.Replicas {
			generation = max(generation, r.Generation)
		}
	}
	return generation
}

// surveyTime is the time between two surveys for each node, while groups share their room.
const surveyTime = 100 * time.Millisecond

// surveyPeriod returns how long the sizes of the groups are good for.
func surveyPeriod(cluster placement.Map) time.Duration {
	if cluster.SharesRoom() {
		return min(time.Duration(len(cluster.Nodes))*surveyTime, health.CalmPeriod)
	}
	return health.CalmPeriod
}

// followData hands the leadership to a node with warm replicas, if this one is the master of a standalone cluster and has none. It would have to
// forward every command.
func (m *metaReplica) followData(ctx context.Context) {
	cluster := m.current()
	idle := func(node string) bool {
		return !slices.ContainsFunc(cluster.Replicas(node), func(id uint64) bool {
			g, _ := cluster.Group(id)
			return !g.IsCold(node)
		})
	}
	if !m.report.Standalone || !idle(m.self.ID) || !m.replica.LedFor(timing.MinLeadership) {
		return
	}
	hosts := slices.DeleteFunc(slices.Clone(m.replica.Voters()), func(id string) bool {
		node, _ := cluster.Node(id)
		return idle(id) || node.State != placement.Member || m.report.Unfit[id]
	})
	if _, err := m.peers.handOver(ctx, m.replica, hosts, m.replica.HandOver); err != nil {
		m.log.Debug("no node with replicas can become the master now", "err", err)
	}
}

// lastReport returns the sizes that the last survey found, and the nodes that are silent now. It takes all roles to be as the map says,
// so plan asks the nodes until a change of roles is complete.
func (m *metaReplica) lastReport(cluster placement.Map) placement.Report {
	return placement.Report{
		Silent: m.unreachable(cluster), Absent: m.silent.absent(), Bytes: m.report.Bytes, Memory: m.report.Memory, Logical: m.report.Logical,
		Usage: m.report.Usage, Dormant: m.report.Dormant, Standalone: m.report.Standalone, ClusterPort: m.report.ClusterPort,
	}
}

// unreachable returns the nodes that this one does not reach.
func (m *metaReplica) unreachable(cluster placement.Map) map[string]bool {
	silent := map[string]bool{}
	for _, node := range cluster.Nodes {
		silent[node.ID] = !m.reaches(node.ID)
	}
	return silent
}

func (m *metaReplica) reaches(node string) bool { return node == m.self.ID || m.peers.Reachable(node) }

// voterStep is one change of the meta group's members.
type voterStep struct {
	do      voterAction
	replica placement.Replica
}

type voterAction int

const (
	voterNone  voterAction = iota
	voterAdmit             // make the replica a member without a vote
	voterVote              // give it a vote
	voterLeave             // hand over the leadership: the leader itself must go
	voterExpel             // remove the replica
)

// arrangeVoters makes one step towards the members that the meta group should have: all nodes get the map, and some vote.
func (m *metaReplica) arrangeVoters(ctx context.Context) {
	cluster, members := *m.current(), m.replica.Members()
	next := nextMetaStep(cluster, members, m.self.ID, m.reaches)
	var err error
	switch next.do {
	case voterAdmit:
		err = m.replica.Admit(ctx, consensus.Member{Replica: next.replica})
	case voterVote:
		if m.peers.settled(ctx, next.replica, settling{Group: meta.Group, Generation: next.replica.Generation, End: m.replica.Applied()}) {
			err = m.replica.Admit(ctx, consensus.Member{Replica: next.replica, Votes: true})
		}
	case voterExpel:
		err = m.replica.Expel(ctx, next.replica)
	case voterLeave:
		err = m.handOver(ctx)
	case voterNone:
		if voters := m.replica.Voters(); len(voters) > 0 && !slices.Equal(slices.Sorted(slices.Values(voters)), cluster.Voters()) {
			slices.Sort(voters)
			err = asError(m.propose(ctx, meta.Command{Voters: voters}).Err())
		}
	}
	if err != nil {
		m.log.Debug("the members of the meta group cannot change now", "err", err)
	}
}

// wantedMetaVoters returns how many nodes should vote in the meta group. Each majority needs a data node, since a witness must not lead.
func wantedMetaVoters(cluster placement.Map) int {
	data, witnesses := 0, 0
	for _, node := range cluster.Nodes {
		switch {
		case node.State != placement.Member:
		case node.Witness:
			witnesses++
		default:
			data++
		}
	}
	return placement.VotersOf(data + min(witnesses, max(data-1, 1)))
}

// nextMetaStep returns what the meta group lacks.
func nextMetaStep(cluster placement.Map, members []consensus.Member, self string, reachable func(node string) bool) voterStep {
	var missing, spare []placement.Replica // not members yet; without a vote, and fit for one
	voting := 0
	for _, node := range cluster.Nodes {
		if node.State == placement.Lost {
			continue
		}
		r := placement.Replica{Node: node.ID, Generation: max(node.Joined, meta.FirstGeneration)}
		i := slices.IndexFunc(members, func(m consensus.Member) bool { return m.Replica == r })
		stays := node.State == placement.Member
		switch {
		case i < 0:
			missing = append(missing, r)
		case members[i].Votes && stays:
			voting++
		case !members[i].Votes && stays && reachable(node.ID):
			spare = append(spare, r)
		}
	}
	for _, m := range members {
		if node, known := cluster.Node(m.Node); !known || node.State == placement.Lost || m.Generation != max(node.Joined, meta.FirstGeneration) {
			return voterStep{voterExpel, m.Replica}
		}
	}
	want := wantedMetaVoters(cluster)
	if want == 2 && voting == 1 { // two of two would be needed
		want = 1
	}
	zones := newVoterZones(cluster, members)
	witnesses := zones.witnesses()
	if 2*(len(witnesses)+1) > want { // one more would not be a minority
		spare = slices.DeleteFunc(spare, func(r placement.Replica) bool { return cluster.IsWitness(r.Node) })
	}
	tooManyWitnesses := 2*len(witnesses) > want
	witnesses = slices.DeleteFunc(witnesses, func(r placement.Replica) bool { return r.Node == self })
	switch {
	case len(missing) > 0:
		return voterStep{voterAdmit, missing[0]}
	case voting < want && len(spare) > 0:
		return voterStep{voterVote, spare[0]}
	case voting == want && tooManyWitnesses && len(spare) > 0:
		return voterStep{voterVote, spare[0]}
	case voting > want && tooManyWitnesses && len(witnesses) > 0:
		return voterStep{voterExpel, slices.MaxFunc(witnesses, zones.compare)}
	case voting > want:
		return voterStep{voterExpel, zones.surplus(self)} // it comes back without a vote
	}
	for _, m := range members { // a node that leaves gives up its vote, and then still gets the map
		if node, _ := cluster.Node(m.Node); m.Votes && node.State == placement.Leaving && voting > 0 {
			if m.Node == self {
				return voterStep{voterLeave, m.Replica}
			}
			return voterStep{voterExpel, m.Replica}
		}
	}
	if next, found := zones.better(spare, reachable); found {
		return voterStep{voterVote, next}
	}
	return voterStep{}
}
