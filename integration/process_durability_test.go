package integration

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/testkit/short"
	"github.com/ringraft/ringraft/placement"
)

// losePower makes the next start of a killed node find that its machine has started again.
func (n *liveNode) losePower() {
	n.t.Helper()
	mark := filepath.Join(n.Data, "unsynced")
	if _, err := os.Stat(mark); err != nil {
		n.t.Fatal(err)
	}
	if err := os.WriteFile(mark, []byte("an earlier start"), 0o600); err != nil {
		n.t.Fatal(err)
	}
}

// setDurability returns once all nodes write without waiting for their disks.
func (c *liveCluster) setDurability(value string) {
	c.t.Helper()
	c.commandLine().want(nil, "cluster", "config", "set", "durability", value)
	for _, n := range c.nodes {
		eventually(c.t, n.ID+" writes without waiting for the disk", func() error {
			_, err := os.Stat(filepath.Join(n.Data, "unsynced"))
			return err
		})
	}
}

// waitReplaced waits until all replicas that a node had in an earlier map are replaced.
func (c *liveCluster) waitReplaced(n *liveNode, before placement.Map) {
	c.t.Helper()
	for _, old := range before.Groups { // one at a time, so each gets its own time
		eventually(c.t, "the replicas of "+n.ID+" are replaced", func() error {
			g, _ := c.clusterMap().Group(old.ID)
			if now, member := g.Member(n.ID); member && now.Generation <= before.Epoch || g.Change != nil || len(g.Replicas) < before.Copies {
				return fmt.Errorf("group %d: %+v", g.ID, g)
			}
			return nil
		})
	}
}

// cutPower ends a node as a power cut does. Its replicas are replaced when it is back.
func (n *liveNemesis) cutPower(node *liveNode) {
	before := n.cluster.clusterMap()
	node.kill()
	node.losePower()
	n.later(func() {
		node.start()
		n.cluster.waitReplaced(node, before)
	})
}

// TestDurabilityOfTheSystem: killed processes lose nothing. If a machine loses its power, its replicas are replaced. If all do, each
// group can go on from the replica with the most writes.
func TestDurabilityOfTheSystem(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := startCluster(t, 3)
	ringraft := c.commandLine()
	c.setDurability("os")
	key := func(i int) string { return fmt.Sprint("key", i) }
	all := func() {
		t.Helper()
		for i := range 100 {
			c.want(key(i), fmt.Sprint(i))
		}
	}
	for i := range 100 {
		c.set(key(i), fmt.Sprint(i))
	}
	for _, n := range c.nodes {
		n.kill()
	}
	for _, n := range c.nodes {
		n.start()
	}
	c.waitReady()
	all()

	one := c.nodes[2]
	before := c.clusterMap()
	one.kill()
	one.losePower()
	one.start()
	c.waitReplaced(one, before)
	c.waitReady()
	all()

	for _, n := range c.nodes {
		n.kill()
	}
	for _, n := range c.nodes {
		n.losePower()
		n.start()
	}
	groups := []string{"cluster", "recover"}
	for _, g := range before.Groups {
		groups = append(groups, fmt.Sprint(g.ID))
	}
	eventually(t, "all groups can be recovered", func() error {
		out, said, code := ringraft.run([]byte(strings.Join(groups[2:], " ")), groups...)
		if code != 0 {
			return fmt.Errorf("exit code %d: %s%s", code, out, said)
		}
		return nil
	})
	eventually(t, "all groups go on", func() error {
		var errs []error
		for i := range 100 {
			_, err := c.client.Get(t.Context(), key(i))
			errs = append(errs, err)
		}
		return errors.Join(errs...)
	})
	all()
}

// TestOrderHoldsWhileMachinesLoseTheirPower, one at a time: nothing is lost that was acknowledged.
func TestOrderHoldsWhileMachinesLoseTheirPower(t *testing.T) {
	onlyLong(t, "TestDurabilityOfTheSystem has a power cut, too")
	t.Parallel()
	settings := []string{"os"}
	if *soakFlag > 0 {
		settings = append(settings, "memory")
	}
	for _, durability := range settings {
		t.Run(durability, func(t *testing.T) {
			t.Parallel()
			c := startCluster(t, 3, "--groups", "3")
			c.setDurability(durability)
			n := newLiveNemesis(c)
			n.acts = []liveAct{
				{"power cut of a leader", func() { n.cutPower(n.leader()) }},
				{"transfers", n.storm},
				{"power cut of a node", func() { n.cutPower(n.some(1)[0]) }},
				{"pause of a leader", func() { n.pause(n.leader()) }},
			}
			if durability == "os" {
				n.acts = append(n.acts, liveAct{"kill of all", func() { n.kill(c.nodes...) }})
			}
			n.use(nil, workloads(), client.Config{})
		})
	}
}
