package data

import (
	"errors"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
)

// TestSimLargestWritesReachEveryReplica, by the log, by a snapshot and after a restart.
func TestSimLargestWritesReachEveryReplica(t *testing.T) {
	short.Skip(t)
	simcluster.RunWithShortLogs(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		writes, want := workload.LargestWrites()
		c.Do(clusterop.SetConfig{Name: "max-value-bytes", Value: "1MiB"}, op.Local)
		time.Sleep(time.Second)
		if _, err := c.Try(writes[0], op.Local); !errors.Is(err, op.ErrRefused) {
			t.Errorf("the largest value before the limit is raised: %v, want it refused", err)
		}
		c.Do(clusterop.SetConfig{Name: "max-value-bytes", Value: "16MiB"}, op.Local)
		time.Sleep(time.Second)
		late := c.Follower(0, 1)
		c.Halt(late)
		for _, o := range writes {
			c.Do(o, op.Local)
		}
		index := c.ReplicaStatus(c.Leader(1), 1).Applied
		for _, o := range workload.OverLimit() {
			if res := c.At(c.Leader(1), o, op.Local); !errors.Is(res.Err, op.ErrRefused) {
				t.Errorf("%s over the limit: %v, want it refused", o.Code(), res.Err)
			}
		}
		if now := c.ReplicaStatus(c.Leader(1), 1).Applied; now != index {
			t.Errorf("refused writes took the log from index %d to %d", index, now)
		}
		c.FillLog("{limits}small", 2*simcluster.FewEntries) // until a snapshot has taken the place of the log
		c.Restart(late)
		c.CheckDigests()
		c.WantValues(want)

		c.Do(clusterop.SetConfig{Name: "max-value-bytes", Value: "1"}, op.Local) // what is there stays, and can be read
		for _, m := range c.Init {
			c.Halt(m.ID)
		}
		for _, m := range c.Init {
			c.Restart(m.ID)
		}
		c.WaitReady()
		c.CheckDigests()
		c.WantValues(want)
	})
}
