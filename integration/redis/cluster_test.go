package redis

import (
	"fmt"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

// TestRedisClientsSeeAllNodes asks any node in cluster mode: all are shown where they
// are, one that is killed no more, and each slot has a master that serves it all the time.
func TestRedisClientsSeeAllNodes(t *testing.T) {
	t.Parallel()
	c := livecluster.Start(t, 3)
	c.WaitCaughtUp()
	for _, asked := range c.Nodes {
		suite.Eventually(t, asked.ID+" shows all nodes", func() error {
			return shownAt(redisconn.Dial(t, asked.RESP).Must(t, "CLUSTER", "NODES"), c.Nodes...)
		})
	}
	first, rest := c.Nodes[0], c.Nodes[1:]
	first.Kill()
	for _, asked := range rest {
		conn := redisconn.Dial(t, asked.RESP)
		suite.Eventually(t, asked.ID+" shows the others only", func() error {
			answer := conn.Must(t, "CLUSTER", "NODES")
			if strings.Contains(answer, first.RESP+"@") {
				return fmt.Errorf("%s is still there: %s", first.ID, answer)
			}
			return shownAt(answer, rest...)
		})
		suite.Eventually(t, "all groups have leaders among them", func() error {
			if answer := conn.Must(t, "CLUSTER", "INFO"); !strings.Contains(answer, "cluster_state:ok") {
				return fmt.Errorf("%s", answer)
			}
			return nil
		})
	}
	first.Start()
	suite.Eventually(t, "the killed node is shown again", func() error {
		return shownAt(redisconn.Dial(t, rest[0].RESP).Must(t, "CLUSTER", "NODES"), c.Nodes...)
	})
}

// shownAt returns an error unless an answer to CLUSTER NODES has the nodes, each at its
// address, and masters of all slots.
func shownAt(answer string, nodes ...*livecluster.Node) error {
	for _, n := range nodes {
		if !strings.Contains(answer, " "+n.RESP+"@") {
			return fmt.Errorf("%s at %s is missing: %s", n.ID, n.RESP, answer)
		}
	}
	slots := 0
	for line := range strings.SplitSeq(answer, "\n") {
		words := strings.Fields(line)
		for _, word := range words[min(len(words), 8):] {
			var first, last int
			if _, err := fmt.Sscanf(word, "%d-%d", &first, &last); err != nil {
				return fmt.Errorf("%q: %w", line, err)
			}
			slots += last - first + 1
		}
	}
	if slots != 16384 {
		return fmt.Errorf("%d slots have masters: %s", slots, answer)
	}
	return nil
}

// TestAdvertisedRedisAddressIsShown listens everywhere and is found elsewhere.
func TestAdvertisedRedisAddressIsShown(t *testing.T) {
	t.Parallel()
	c := livecluster.New(t, 1, "--replicas", "1")
	n := c.Nodes[0]
	n.Args = append(n.Args, "--advertise-resp", "cache1.example:7000")
	n.Start()
	c.Connect()
	if answer := redisconn.Dial(t, n.RESP).Must(t, "CLUSTER", "SLOTS"); !strings.Contains(answer, redisconn.Bulk("cache1.example")+":7000\r\n") {
		t.Errorf("CLUSTER SLOTS: %q", answer)
	}
}
