package process

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/redisload"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/placement"
)

// dialOneOf returns a function that connects to one of the nodes, or returns nil.
func dialOneOf(nodes ...*livecluster.Node) func(*rand.Rand) *redisconn.Conn {
	return func(random *rand.Rand) *redisconn.Conn {
		conn, err := nodes[random.IntN(len(nodes))].DialRedis()
		if err != nil {
			return nil
		}
		return &redisconn.Conn{Socket: conn, In: bufio.NewReader(conn)}
	}
}

func awaitPipelines(t *testing.T, load *redisload.Counters, when string) {
	t.Helper()
	wanted := load.Pipelines.Load() + 300
	suite.Eventually(t, "pipelines get on "+when, func() error {
		if left := wanted - load.Pipelines.Load(); left > 0 {
			return fmt.Errorf("%d are missing", left)
		}
		return nil
	})
}

// TestPipelinesKeepTheirOrderOnSixNodes while leaders stand still and die, and half of the nodes run release 1.5.
func TestPipelinesKeepTheirOrderOnSixNodes(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	previous, current := cluster.ProgramAt(t, release150), livecluster.Program(t)
	c := livecluster.New(t, 6, "--groups", "6")
	for _, node := range c.Nodes {
		node.Program = previous
	}
	c.StartAll()
	upgrade := func(nodes []*livecluster.Node) {
		for _, node := range nodes {
			restartWith(node, current)
			waitCaughtUpUnderLoad(c)
		}
	}
	first := []*livecluster.Node{c.Nodes[0], c.Nodes[2], c.Nodes[4]}
	upgrade(first)
	entry := c.Nodes[0]
	load := redisload.NewCounters(t, "counter")
	stop := load.Begin(time.Millisecond, dialOneOf(entry), dialOneOf(first...)) // release 1.5 keeps no order among the reads of a pipeline
	defer stop()
	harm := func(when string) {
		groups := c.ClusterMap().Groups
		remote := groups[slices.IndexFunc(groups, func(g placement.Group) bool { return !slices.Contains(g.Warm(), entry.ID) })].ID
		awaitPipelines(t, load, when)
		leader := c.Leader(remote)
		leader.Pause()
		awaitPipelines(t, load, "beside a stalled leader, "+when)
		leader.Resume()
		waitCaughtUpUnderLoad(c)
		leader = c.Leader(remote)
		leader.Kill()
		awaitPipelines(t, load, "after a failover, "+when)
		leader.Start()
		waitCaughtUpUnderLoad(c)
	}
	harm("in a mix of releases")
	upgrade([]*livecluster.Node{c.Nodes[1], c.Nodes[3], c.Nodes[5]})
	suite.Eventually(t, "the cluster is upgraded", func() error { return runOld(c, current, "cluster", "upgrade", "--maxmemory-policy", "noeviction") })
	harm("while the groups move to copysets")
	stop()
	load.Check()
}

func TestThreeNodesGrowToTwelveAndShrinkUnderLoad(t *testing.T) {
	suite.OnlyLong(t, "TestSimAnUpgradedClusterGathersOnCopysets adds three nodes")
	c := livecluster.New(t, 12, "--groups", "12", "--memory", "512MiB", "--heartbeat", "2s")
	founders, joiners := c.Nodes[:3], c.Nodes[3:]
	for i, node := range c.Nodes {
		at := slices.Index(node.Args, "--init")
		node.Args[at+1] = fmt.Sprintf("n1=%s,n2=%s,n3=%s", founders[0].Peer, founders[1].Peer, founders[2].Peer)
		if i >= len(founders) {
			node.Args[at] = "--join"
			node.Args[at+1] = founders[0].Peer
		}
	}
	all := c.Nodes
	defer func() { c.Nodes = all }()
	c.Nodes = founders
	c.StartAll()
	const keys = 2000
	for i := range keys {
		c.Set(fmt.Sprint("key", i), fmt.Sprintf("%10000d", i))
	}
	load := redisload.NewCounters(t, "counter")
	stop := load.Begin(5*time.Millisecond, dialOneOf(founders[0]), dialOneOf(founders...))
	defer stop()
	settle := func(nodes, pairs, leaders int) {
		t.Helper()
		settled := suite.ComesTrue(10*time.Minute, func() bool {
			m := c.ClusterMap()
			changing := slices.ContainsFunc(m.Groups, func(g placement.Group) bool { return g.Change != nil })
			leading := map[string]bool{}
			for _, g := range m.Groups {
				leading[g.Warm()[0]] = true
			}
			return len(m.Nodes) == nodes && !changing && placement.SharingPairs(m) == pairs && len(leading) <= leaders
		})
		if !settled {
			t.Fatalf("%d nodes have not settled: %+v", nodes, c.ClusterMap().Groups)
		}
		awaitPipelines(t, load, fmt.Sprint("on ", nodes, " nodes"))
	}
	for _, node := range joiners {
		node.Start()
	}
	settle(12, 12, 4)
	for _, node := range joiners {
		c.CommandLine().Want(nil, "cluster", "drain", node.ID)
		c.CommandLine().Want(nil, "cluster", "remove", node.ID)
	}
	settle(3, 3, 1)
	stop()
	load.Check()
	if n := load.Errors.Load(); n > 0 {
		t.Errorf("%d pipelines have failed", n)
	}
	for i := range keys {
		c.Want(fmt.Sprint("key", i), fmt.Sprintf("%10000d", i))
	}
}
