package consensus

import (
	"fmt"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/internal/op"
)

// TestSimRestartedReplicaAnswersOnceItHasCaughtUp: until then a node sends readers
// elsewhere. It never shows less than it had applied before it stopped.
func TestSimRestartedReplicaAnswersOnceItHasCaughtUp(t *testing.T) {
	for name, stop := range map[string]func(c *simcluster.Cluster) []string{
		"a follower":  func(c *simcluster.Cluster) []string { return []string{c.Follower(1)} },
		"the leader":  func(c *simcluster.Cluster) []string { return []string{c.Leader(1)} },
		"all at once": func(c *simcluster.Cluster) []string { return c.Without("") },
	} {
		t.Run(name, func(t *testing.T) {
			simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
				for i := range 100 {
					c.Do(op.Set{Key: fmt.Appendf(nil, "k%d", i), Value: []byte("v")}, op.Local)
				}
				c.CheckDigests()
				ids := stop(c)
				for _, id := range ids {
					c.Halt(id)
				}
				for _, id := range ids {
					c.Restart(id)
				}
				for _, id := range ids {
					c.ReadFromTheStart(id, []byte("k99"), "v")
				}
			})
		})
	}
}
