package shard

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/clustertime"
	"github.com/ringraft/ringraft/internal/compat"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/consensus"
	"github.com/ringraft/ringraft/shard/internal/batch"
	"github.com/ringraft/ringraft/shard/internal/health"
	"github.com/ringraft/ringraft/shard/internal/meta"
	"github.com/ringraft/ringraft/shard/internal/timing"
	"github.com/ringraft/ringraft/shard/internal/witness"
)

// The meta group owns the cluster map. Every change of the map goes through its leader.

// metaConfig is what the meta group needs from its node.
type metaConfig struct {
	self        placement.Node                               // this node, as the cluster map should have it
	members     map[string]string                            // the nodes that formed the cluster, with their incarnations
	joined      uint64                                       // the epoch at which this node has joined; 0: it is one of them
	firstMap    func(context.Context) (placement.Map, error) // plans a new cluster
	log         *slog.Logger
	clock       clustertime.Source
	current     func() *placement.Map
	hasSavedMap func() bool
	changed     func(placement.Map)                                       // gets each new map
	cert        func() placement.Certificate                              // that this node uses now
	slow        func() bool                                               // whether the disk is slow
	statuses    func(ctx context.Context, nodes []string) []op.NodeStatus // asks nodes for their status
	health      *health.Monitor
	peers       *peerClient
	fail        func(error) // ends the node

	// See consensus.Config.
	witnessed  []witness.Progress
	onConflict func()
}

// metaReplica is this node's part of the meta group.
type metaReplica struct {
	metaConfig
	replica *consensus.Replica
	state   *meta.State
	news    tasks.Signal // the map has changed
	management

	ctx        context.Context
	stop       context.CancelFunc
	wg         sync.WaitGroup
	background tasks.Group // see manage
}

// openMeta starts this node's replica of the meta group. Its first members are the nodes that
// formed the cluster.
func openMeta(c metaConfig, host *consensus.Host) (*metaReplica, error) {
	state := meta.NewState(c.changed)
	r, err := host.Open(consensus.Config{
		Group: meta.Group, Generation: max(c.joined, meta.FirstGeneration), Members: metaMembers(c.members), Joining: c.joined != 0,
		Machine: consensus.SmallMachine(state), Blank: func() []byte { return op.EncodeDetail(meta.Command{}) },
		Witnessed: c.witnessed, Sole: meta.SoleVoter(c.self.ID, c.current().Voters()), OnConflict: c.onConflict, RecoveryGap: recoveredIndexes / 2,
	})
	if err != nil {
		return nil, err
	}
	m := &metaReplica{metaConfig: c, replica: r, state: state, news: tasks.NewSignal()}
	m.ctx, m.stop = context.WithCancel(context.Background())
	m.wg.Go(m.runMaintenance)
	return m, nil
}

// metaMembers returns the first members of the meta group. An odd number of nodes votes, the first
// ones by id.
func metaMembers(members map[string]string) consensus.Members {
	var all []placement.Replica
	for _, id := range slices.Sorted(maps.Keys(members)) {
		all = append(all, placement.Replica{Node: id, Generation: meta.FirstGeneration})
	}
	voters := placement.VotersOf(len(all))
	return consensus.Members{Voters: all[:voters], Readers: all[voters:]}
}

// runMaintenance proposes what is missing in the cluster map. The leader proposes the first map. Every node
// proposes its own addresses and its certificate.
func (m *metaReplica) runMaintenance() {
	for {
		leader := m.replica.LeaderContext()
		if err := m.maintain(); err != nil {
			m.log.Debug("cluster map not brought up to date yet", "err", err)
		}
		select {
		case <-m.ctx.Done():
			return
		case <-leader.Done():
		case <-m.news:
		case <-time.After(consensus.UntilNext(2 * timing.Tick)):
		}
	}
}

func (m *metaReplica) maintain() error {
	if m.self.Witness {
		if err := m.yieldAsWitness(); err != nil {
			m.log.Debug("the meta group keeps its leader", "err", err)
		}
	}
	current := m.current() // perhaps from the data directory, because the log shows nothing until a leader has reached this node
	if current.Epoch == 0 {
		if !m.replica.Leads() || m.self.Witness {
			return nil
		}
		first, err := m.firstMap(m.ctx)
		if err != nil {
			return err
		}
		return asError(m.propose(m.ctx, meta.Command{Init: &first}).Err())
	}
	if known, _ := current.Node(m.self.ID); known.Joined > m.joined {
		return nil // the entry is that of this node's successor
	}
	if err := checkWitness(m.self, m.joined, current); err != nil {
		m.fail(err)
		return err
	}
	if m.isOutdatedIn(current) && m.hasSavedMap() { // see the invariants of package formation
		return asError(m.introduce().Err())
	}
	if c := m.cert(); c.Ends > m.clock.Now()+current.WallOffset && compat.At(current.FeatureLevel).NodeCertificates && !current.Uses(c) {
		return asError(m.change(m.ctx, meta.Command{Used: &c}).Err())
	}
	return nil
}

// isOutdatedIn reports whether a map has this node with other addresses or flags.
func (m *metaReplica) isOutdatedIn(cluster *placement.Map) bool {
	known, isMember := cluster.Node(m.self.ID)
	self := atLevel(m.self, cluster)
	self.Joined = known.Joined
	self.State = known.State
	return isMember && known != self
}

// introduce sends this node's new addresses to the meta group. The leader may know only the old
// ones, and so cannot reach this node. Then this node does not know who leads. So it asks all nodes
// that it can reach. It does no harm if the change is made twice.
func (m *metaReplica) introduce() meta.Result {
	c := meta.Command{Node: new(atLevel(m.self, m.current()))}
	p := m.change(m.ctx, c)
	for _, n := range m.current().Nodes {
		if p.Err().Is(op.ErrUnavailable) && n.ID != m.self.ID && m.peers.Reachable(n.ID) {
			p = m.peers.change(m.ctx, n.ID, callPropose, c)
		}
	}
	return p
}

// atLevel returns a node without what older versions in the cluster would drop. Otherwise their maps would differ.
func atLevel(n placement.Node, cluster *placement.Map) placement.Node {
	if !compat.At(cluster.FeatureLevel).MemoryRules {
		n.Room = 0
	}
	if !compat.At(cluster.FeatureLevel).ColdReplicas {
		n.Witness = false
	}
	return n
}

func asError(err *op.Error) error {
	if err == nil {
		return nil
	}
	return err
}

// change sends c to the leader of the meta group, on whatever node, and waits for the outcome.
func (m *metaReplica) change(ctx context.Context, c meta.Command) meta.Result {
	if m.replica.Leads() {
		return m.propose(ctx, c)
	}
	leader := m.replica.Leader()
	if leader == "" || leader == m.self.ID {
		return meta.Failed(op.Unavailable("%s", m.health.Trouble(meta.Group)))
	}
	return m.peers.change(ctx, leader, callPropose, c)
}

// changeRepeatedly is change, but tries again while the meta group has no leader, or the leader does not answer. So the change may
// be made twice, unless it adds a secret.
func (m *metaReplica) changeRepeatedly(ctx context.Context, c meta.Command) meta.Result {
	return repeatChange(ctx, c, m.change)
}

// repeatChange calls change until it has a final outcome. Once a try may have been applied, a later error is no refusal.
func repeatChange(ctx context.Context, c meta.Command, change func(context.Context, meta.Command) meta.Result) meta.Result {
	ctx, cancel := context.WithTimeout(ctx, consensus.WriteTimeout)
	defer cancel()
	once := c.User != nil && len(c.User.Secrets) > 0 && !c.Revoke // a secret that is added twice would displace the user's other one
	patience, doubted := consensus.CallTimeout, false
	if once {
		patience = consensus.WriteTimeout
	}
	for try := 0; ; try++ {
		attempt, done := context.WithTimeout(ctx, patience)
		p := change(attempt, c)
		done()
		doubted = doubted || p.Err().Is(op.ErrUnknownOutcome)
		if p.Err().Next() != op.AskLater || doubted && once || timing.Retries.Pause(ctx, try) != nil {
			if doubted && p.Unmet { // perhaps because of the earlier try
				p = meta.Failed(op.UnknownOutcome("the leader of the meta group did not answer, and the user has changed since"))
			}
			if doubted && p.Kind != 0 {
				p.Kind = op.KindUnknown
			}
			return p
		}
	}
}

// longestReason is how many bytes of a reason the history keeps.
const longestReason = 300

// propose makes a change. Only the leader of the meta group can do this.
func (m *metaReplica) propose(ctx context.Context, c meta.Command) meta.Result {
	if !m.replica.Leads() {
		return meta.Failed(op.Unavailable("this node does not lead the meta group"))
	}
	m.clock.Settle(m.ctx) // certificates end by this time
	if next, _ := c.Apply(*m.current()); compat.At(next.FeatureLevel).ClusterEvents {
		c.Time = m.clock.Now() + next.WallOffset
		c.Why = c.Why[:min(len(c.Why), longestReason)]
	} else {
		c.Time, c.Why = 0, ""
	}
	ctx, cancel := context.WithTimeout(ctx, consensus.WriteTimeout)
	defer cancel()
	res := m.replica.Do(ctx, op.EncodeDetail(c))
	if res.Err != nil {
		return meta.Failed(batch.Failure(res.Err))
	}
	return res.Answer.(meta.Result) // meta.State always answers with a Result
}

// endChange tells the meta group that a change is over.
func (m *metaReplica) endChange(ctx context.Context, c meta.ChangeEnd) error {
	return asError(m.changeRepeatedly(ctx, meta.Command{End: &c, Why: c.Why}).Err())
}

// confirmsGroup asks the meta leader whether the newest map says the same of a group. Before each change of the voters, that
// keeps a leader with an old map from undoing what others have done since.
func (m *metaReplica) confirmsGroup(ctx context.Context, placed placement.Group) bool {
	leader := m.replica.Leader()
	if leader == m.self.ID {
		return m.latestGroup(ctx, placed.ID).Same(placed)
	}
	var now placement.Group
	return leader != "" && m.peers.ask(ctx, leader, callGroup, placed.ID, &now) == nil && now.Same(placed)
}

// latestGroup returns what the newest map says of a group, if this node leads the meta group.
func (m *metaReplica) latestGroup(ctx context.Context, id uint64) (g placement.Group) {
	ctx, cancel := context.WithTimeout(ctx, consensus.ReadTimeout)
	defer cancel()
	if _, err := m.replica.AwaitReadIndex(ctx); err == nil {
		g, _ = m.current().Group(id)
	}
	return g
}

// handOver hands the leadership of the meta group to another voter.
func (m *metaReplica) handOver(ctx context.Context) error {
	_, err := m.peers.handOver(ctx, m.replica, m.replica.Voters(), m.replica.HandOver)
	return err
}

func (m *metaReplica) close() error {
	m.stop()
	m.wg.Wait()
	_ = m.background.Close(context.Background()) // m.ctx has ended, and with it all waiting
	return m.replica.Close()
}

// noteMap wakes the maintenance after a change of the map.
func (m *metaReplica) noteMap() { m.news.Send() }
