package consensus

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/shard"
)

// Tests with server.Local do this. Its long heartbeat shows each wait for a timeout.
func TestSimAStopRightAfterAStartNeedsNoTimeout(t *testing.T) {
	t.Parallel()
	const heartbeat = 2 * time.Second
	for _, down := range []time.Duration{0, 5 * time.Second} {
		for _, pause := range []time.Duration{0, 5 * time.Millisecond, 200 * time.Millisecond} {
			t.Run(fmt.Sprintf("down %v, pause %v", down, pause), func(t *testing.T) {
				simcluster.InFakeTime(t, func(t *testing.T) {
					c := simcluster.NewUnformed(t, 3, 2)
					c.Tune = func(cfg *shard.Config) { cfg.Heartbeat = heartbeat }
					c.Form()
					time.Sleep(10 * time.Second)
					for _, id := range []string{"n1", "n2", "n3", "n1", "n3", "n2", "n1", "n2", "n3", "n1", "n2", "n3"} {
						c.Halt(id)
						stopped := time.Now()
						for _, g := range c.ClusterMap().Groups {
							key := workload.KeyOf(c.ClusterMap(), g.ID)
							c.Do(op.Get{Key: key}, op.Fresh)
							c.Do(op.Set{Key: key}, op.Local)
						}
						if took := time.Since(stopped); took >= heartbeat {
							t.Errorf("after the stop of %s, reads and writes took %v, want under %v", id, took, heartbeat)
						}
						time.Sleep(down)
						c.Restart(id)
						time.Sleep(pause)
					}
				})
			})
		}
	}
}
