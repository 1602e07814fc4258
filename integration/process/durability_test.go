package process

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/placement"
)

// losePower makes the next start of a killed node find that its machine has started again.
func losePower(n *livecluster.Node) {
	n.T.Helper()
	mark := filepath.Join(n.Data, "unsynced")
	if _, err := os.Stat(mark); err != nil {
		n.T.Fatal(err)
	}
	if err := os.WriteFile(mark, []byte("an earlier start"), 0o600); err != nil {
		n.T.Fatal(err)
	}
}

// setDurability returns once all nodes write without waiting for their disks.
func setDurability(c *livecluster.Cluster, value string) {
	c.T.Helper()
	c.CommandLine().Want(nil, "cluster", "config", "set", "durability", value)
	awaitUnsynced(c)
}

func awaitUnsynced(c *livecluster.Cluster) {
	c.T.Helper()
	for _, n := range c.Nodes {
		suite.Eventually(c.T, n.ID+" writes without waiting for the disk", func() error {
			_, err := os.Stat(filepath.Join(n.Data, "unsynced"))
			return err
		})
	}
}

// waitReplaced waits until all replicas that a node had in an earlier map are replaced.
func waitReplaced(c *livecluster.Cluster, n *livecluster.Node, before placement.Map) {
	c.T.Helper()
	for _, old := range before.Groups { // one at a time, so each gets its own time
		suite.Eventually(c.T, "the replicas of "+n.ID+" are replaced", func() error {
			g, _ := c.ClusterMap().Group(old.ID)
			if now, member := g.Member(n.ID); member && now.Generation <= before.Epoch || g.Change != nil || len(g.Replicas) < before.Copies {
				return fmt.Errorf("group %d: %+v", g.ID, g)
			}
			return nil
		})
	}
}

// cutPower ends a node as a power cut does. Its replicas are replaced when it is back.
func (n *liveNemesis) cutPower(node *livecluster.Node) {
	before := n.cluster.ClusterMap()
	node.Kill()
	losePower(node)
	n.later(func() {
		node.Start()
		waitReplaced(n.cluster, node, before)
	})
}

// TestDurabilityOfTheSystem: killed processes lose nothing. If a machine loses its power, its replicas are replaced. If all do, each
// group can go on from the replica with the most writes.
func TestDurabilityOfTheSystem(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := livecluster.Start(t, 3)
	ringraft := c.CommandLine()
	setDurability(c, "os")
	key := func(i int) string { return fmt.Sprint("key", i) }
	all := func() {
		t.Helper()
		for i := range 100 {
			c.Want(key(i), fmt.Sprint(i))
		}
	}
	for i := range 100 {
		c.Set(key(i), fmt.Sprint(i))
	}
	for _, n := range c.Nodes {
		n.Kill()
	}
	for _, n := range c.Nodes {
		n.Start()
	}
	c.WaitReady()
	all()

	one := c.Nodes[2]
	before := c.ClusterMap()
	one.Kill()
	losePower(one)
	one.Start()
	waitReplaced(c, one, before)
	c.WaitReady()
	all()

	for _, n := range c.Nodes {
		n.Kill()
	}
	for _, n := range c.Nodes {
		losePower(n)
		n.Start()
	}
	groups := []string{"cluster", "recover"}
	for _, g := range before.Groups {
		groups = append(groups, fmt.Sprint(g.ID))
	}
	suite.Eventually(t, "all groups can be recovered", func() error {
		out, said, code := ringraft.Run([]byte(strings.Join(groups[2:], " ")), groups...)
		if code != 0 {
			return fmt.Errorf("exit code %d: %s%s", code, out, said)
		}
		return nil
	})
	suite.Eventually(t, "all groups go on", func() error {
		var errs []error
		for i := range 100 {
			_, err := c.Client.Get(t.Context(), key(i))
			errs = append(errs, err)
		}
		return errors.Join(errs...)
	})
	all()
}

// TestOrderHoldsWhileMachinesLoseTheirPower, one at a time: nothing is lost that was acknowledged.
func TestOrderHoldsWhileMachinesLoseTheirPower(t *testing.T) {
	suite.OnlyLong(t, "TestDurabilityOfTheSystem has a power cut, too")
	t.Parallel()
	settings := []string{"os"}
	if *suite.SoakFlag > 0 {
		settings = append(settings, "memory")
	}
	for _, durability := range settings {
		t.Run(durability, func(t *testing.T) {
			t.Parallel()
			c := livecluster.Start(t, 3, "--groups", "3")
			setDurability(c, durability)
			n := newLiveNemesis(c)
			n.acts = []liveAct{
				{"power cut of a leader", func() { n.cutPower(n.leader()) }},
				{"transfers", n.storm},
				{"power cut of a node", func() { n.cutPower(n.some(1)[0]) }},
				{"pause of a leader", func() { n.pause(n.leader()) }},
			}
			if durability == "os" {
				n.acts = append(n.acts, liveAct{"kill of all", func() { n.kill(c.Nodes...) }})
			}
			n.use(nil, workload.All(), client.Config{})
		})
	}
}
