package process

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

// The longest stall exceeds the time limit of connections between nodes.
func TestAStallOfAllNodesClosesNoConnection(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := livecluster.New(t, 3, "--groups", "1")
	addresses := livecluster.FreeAddresses(t, len(c.Nodes))
	for i, n := range c.Nodes {
		n.Args = append(n.Args, "--sentinel", addresses[i])
	}
	c.StartAll()
	suite.Eventually(t, "the master leads the group", func() error {
		if master, leader := c.Leader(0), c.Leader(1); master != leader {
			return fmt.Errorf("the master is %s, and the leader %s", master.ID, leader.ID)
		}
		return nil
	})
	c.WaitCaughtUp()
	var subscribers []redis.Conn
	for _, n := range c.Nodes {
		socket, err := n.DialRedis()
		if err != nil {
			t.Fatal(err)
		}
		conn := redis.NewConn(socket, time.Minute, time.Minute)
		defer conn.Close()
		if _, err := conn.Do("SUBSCRIBE", "news"); err != nil {
			t.Fatal(err)
		}
		subscribers = append(subscribers, conn)
	}
	before := countDisruptions(c)
	for _, stall := range []time.Duration{900 * time.Millisecond, 2 * time.Second, 3500 * time.Millisecond} {
		for _, n := range c.Nodes {
			n.Signal(syscall.SIGSTOP)
		}
		<-time.After(stall)
		for _, n := range c.Nodes {
			n.Resume()
		}
		<-time.After(time.Second) // a node checks its role twice a second
		c.Set("key", stall.String())
		for i, conn := range subscribers {
			if _, err := conn.Do("PING"); err != nil {
				t.Fatalf("after a stall of %v, the subscriber at %s gets %v", stall, c.Nodes[i].ID, err)
			}
		}
		if after := countDisruptions(c); after != before {
			t.Fatalf("a stall of %v has ended %d leaderships or connections between nodes", stall, after-before)
		}
	}
}

func countDisruptions(c *livecluster.Cluster) (count int) {
	for _, n := range c.Nodes {
		log := n.WholeLog()
		count += strings.Count(log, "this node no longer leads") + strings.Count(log, "no connection to peer")
	}
	return count
}
