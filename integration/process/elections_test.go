package process

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/op/clusterop"
)

// patient is a heartbeat timeout after which a test can tell an election that waited
// for it from one that did not.
const patient = 10 * time.Second

// TestGroupsOfAKilledProcessDoNotWaitForHeartbeats: these fail only after ten seconds,
// which nobody waits for. A machine that is so busy that the survivors do not hear each
// other within a quarter of a second gets further chances.
func TestGroupsOfAKilledProcessDoNotWaitForHeartbeats(t *testing.T) {
	t.Parallel()
	c := livecluster.Start(t, 3, "--heartbeat", patient.String())
	for range 5 {
		nodes := c.WaitCaughtUp()
		victim := c.Leader(1)
		victim.Kill()
		waited := 0
		for _, group := range groupsLedIn(nodes, victim.ID) {
			key := string(workload.KeyOf(c.ClusterMap(), max(group, 1)))
			suite.Eventually(t, fmt.Sprintf("group %d takes a write", group), func() error {
				_, err := c.Client.Set(t.Context(), key, []byte("after the death"))
				return err
			})
			if !stoodAtOnce(c, victim, group) {
				waited++
			}
		}
		if waited == 0 {
			return
		}
		t.Logf("%d groups of %s have waited", waited, victim.ID)
		victim.Start()
	}
	t.Error("the groups of a dead process have waited for heartbeats each time")
}

// groupsLedIn returns the groups that a node led in a status.
func groupsLedIn(nodes []clusterop.NodeStatus, id string) (led []uint64) {
	for _, n := range nodes {
		for _, r := range n.Replicas {
			if n.Node == id && r.Role == "leader" {
				led = append(led, r.Group)
			}
		}
	}
	return led
}

// stoodAtOnce reports whether a node stood in a group because it saw that victim is gone.
func stoodAtOnce(c *livecluster.Cluster, victim *livecluster.Node, group uint64) bool {
	for _, n := range c.Others(victim) {
		line := fmt.Sprintf("starting an election: the leader's process has ended\" node=%s group=%d peer=%s", n.ID, group, victim.ID)
		if strings.Contains(n.WholeLog(), line) {
			return true
		}
	}
	return false
}
