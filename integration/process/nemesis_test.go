package process

import (
	"context"
	"math/rand/v2"
	"sync"
	"syscall"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/workload"
)

// longSoak is how long a soak must be to have pauses that are longer than a disk may hang.
const longSoak = 3 * time.Minute

// liveNemesis does to a cluster of processes what crashes, schedulers and networks do.
type liveNemesis struct {
	cluster *livecluster.Cluster
	seed    uint64
	random  *rand.Rand
	tally   *workload.Tally
	acts    []liveAct
	before  func()        // runs before each harm; may be nil
	heals   []func()      // in reverse
	relief  time.Duration // between two harms
}

// liveAct is one kind of harm, which heal ends.
type liveAct struct {
	kind string
	do   func()
}

func newLiveNemesis(c *livecluster.Cluster) *liveNemesis {
	seed := suite.NewSeed()
	c.T.Logf("the same harm again: go test ./integration/process -run '^%s$' -seed %d", c.T.Name(), seed)
	n := &liveNemesis{cluster: c, seed: seed, random: rand.New(rand.NewPCG(seed, 0)), tally: workload.NewTally(), relief: liveRelief}
	n.acts = []liveAct{
		{"kill of a leader", func() { n.kill(n.leader()) }},
		{"pause of a leader", func() { n.pause(n.leader()) }},
		{"kill of a majority", func() { n.kill(n.some(len(c.Nodes)/2 + 1)...) }},
		{"transfers", n.storm},
		{"kill of all", func() { n.kill(c.Nodes...) }},
		{"kill of a node", func() { n.kill(n.some(1)...) }},
		{"pause of a follower", func() { n.pause(n.follower()) }},
		{"pause of a majority", func() { n.pause(n.some(len(c.Nodes)/2 + 1)...) }},
	}
	if *suite.SoakFlag >= longSoak {
		n.acts = append(n.acts, liveAct{"pause of all for 11 s", func() { n.pauseFor(11*time.Second, c.Nodes...) }},
			liveAct{"pause of a node for 30 s", func() { n.pauseFor(30*time.Second, n.leader()) }})
	}
	return n
}

// few keeps only some kinds of harm, which differ from run to run, unless the test is to take long.
func (n *liveNemesis) few(kinds int) {
	if *suite.SoakFlag == 0 && !*suite.LongFlag {
		n.shuffle()
		n.acts = n.acts[:kinds]
	}
}

func (n *liveNemesis) shuffle() {
	n.random.Shuffle(len(n.acts), func(i, k int) { n.acts[i], n.acts[k] = n.acts[k], n.acts[i] })
}

// strike does the harm of its turn; all kinds come before one comes again.
func (n *liveNemesis) strike(turn int) {
	if n.before != nil {
		n.before()
	}
	if turn > 0 && turn%len(n.acts) == 0 { // so each kind follows other kinds in the next round
		n.shuffle()
	}
	act := n.acts[turn%len(n.acts)]
	n.tally.Fault(act.kind)
	n.cluster.T.Logf("time=%s level=FAULT %s", time.Now().UTC().Format(time.RFC3339Nano), act.kind) // sorts with the logs of the nodes
	act.do()
}

// heal ends all harm.
func (n *liveNemesis) heal() {
	for len(n.heals) > 0 {
		last := len(n.heals) - 1
		heal := n.heals[last]
		n.heals = n.heals[:last] // first, or a heal that fails the test would run again
		heal()
	}
}

func (n *liveNemesis) later(heal func()) { n.heals = append(n.heals, heal) }

// some returns count different nodes.
func (n *liveNemesis) some(count int) (list []*livecluster.Node) {
	for _, i := range n.random.Perm(len(n.cluster.Nodes))[:count] {
		list = append(list, n.cluster.Nodes[i])
	}
	return list
}

// leader returns the node that leads some group.
func (n *liveNemesis) leader() *livecluster.Node {
	groups := n.cluster.ClusterMap().Groups
	return n.cluster.Leader(groups[n.random.IntN(len(groups))].ID)
}

// follower returns a node that does not lead some group.
func (n *liveNemesis) follower() *livecluster.Node {
	others := n.cluster.Others(n.leader())
	return others[n.random.IntN(len(others))]
}

// kill ends the processes as one.
func (n *liveNemesis) kill(nodes ...*livecluster.Node) {
	for _, node := range nodes {
		node.Signal(syscall.SIGKILL)
		n.later(node.Start)
	}
	for _, node := range nodes {
		<-node.Ended()
	}
}

func (n *liveNemesis) pause(nodes ...*livecluster.Node) {
	for _, node := range nodes {
		node.Pause()
		n.later(node.Resume)
	}
}

// pauseFor pauses nodes for longer than harm lasts otherwise.
func (n *liveNemesis) pauseFor(d time.Duration, nodes ...*livecluster.Node) {
	n.pause(nodes...)
	_ = suite.Sleep(n.cluster.T.Context(), d)
}

// storm hands all leaderships over, to and fro, until it is healed.
func (n *liveNemesis) storm() {
	ctx, stop := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	for _, g := range n.cluster.ClusterMap().Groups {
		random := rand.New(rand.NewPCG(n.random.Uint64(), g.ID))
		wg.Go(func() {
			for ctx.Err() == nil {
				to := n.cluster.Nodes[random.IntN(len(n.cluster.Nodes))].ID
				try, cancel := context.WithTimeout(ctx, time.Second)
				_, _ = direct.Of(n.cluster.Client).Transfer(try, g.ID, to) // some cannot be
				cancel()
			}
		})
	}
	n.later(func() {
		stop()
		wg.Wait()
	})
}

// weather puts a proxy before each node and adds what proxies can do. It returns how
// to dial through them.
func (n *liveNemesis) weather() map[string]*weatherProxy {
	proxies := map[string]*weatherProxy{}
	for _, node := range n.cluster.Nodes {
		proxies[node.Native] = startWeatherProxy(n.cluster.T, node.Native)
	}
	turn := func(w weather) func() {
		return func() {
			for _, p := range proxies {
				p.turn(w)
				n.later(func() { p.turn(fair) })
			}
		}
	}
	n.acts = append(n.acts, liveAct{"dropped replies", turn(muted)}, liveAct{"delayed replies", turn(slow)}, liveAct{"broken connections", turn(breaks)})
	return proxies
}

// recover heals, and looks whether a write to every group succeeds in time.
func (n *liveNemesis) recover() {
	n.cluster.T.Helper()
	n.heal()
	ctx, cancel := context.WithTimeout(n.cluster.T.Context(), suite.Timeout)
	defer cancel()
	m := n.cluster.ClusterMap()
	for _, g := range m.Groups {
		for {
			_, err := n.cluster.Client.Set(ctx, string(workload.KeyOf(m, g.ID)), []byte("well"))
			if err == nil {
				break
			}
			if ctx.Err() != nil {
				n.cluster.T.Fatalf("group %d takes no write within %v after all is healed: %v", g.ID, suite.Timeout, err)
			}
		}
	}
}

// newCaller returns a caller with a client of its own.
func (n *liveNemesis) newCaller(ctx context.Context, cfg client.Config) *liveCaller {
	n.cluster.T.Helper()
	cfg.ConnsPerNode, cfg.RequestTimeout = 1, liveCallTimeout
	var cl *client.Client
	suite.Eventually(n.cluster.T, "a client connects", func() (err error) {
		cl, err = n.cluster.Dial(cfg)
		return err
	})
	n.cluster.T.Cleanup(func() { cl.Close() })
	return &liveCaller{ctx, cl, n.tally}
}
