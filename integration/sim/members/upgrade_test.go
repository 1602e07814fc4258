package members

import (
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/op/compat"
	"github.com/ringraft/ringraft/shard"
)

// TestSimUpgradeNeedsEveryNode: the feature level rises once all nodes answer and know a newer one.
// After that the version before does not start any more. One that is several levels ahead does.
func TestSimUpgradeNeedsEveryNode(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.NewUnformed(t, 3, 1)
		newest := map[string]uint64{"n1": compat.Oldest, "n2": compat.Oldest, "n3": compat.Oldest}
		c.Tune = func(cfg *shard.Config) {
			cfg.Features = shard.Features{Newest: newest[cfg.ID]}
		}
		c.Form()
		update := func(id string, features uint64) {
			t.Helper()
			newest[id] = features
			c.Halt(id)
			c.Restart(id)
			c.WaitReady()
		}
		refused := func(node, want string) {
			t.Helper()
			res := c.At(node, clusterop.Upgrade{}, op.Local)
			if res.Err == nil || !strings.Contains(res.Err.Error(), want) || c.ClusterMap().FeatureLevel != compat.Oldest {
				t.Errorf("upgrade: %+v, level %d; want a refusal that says %q", res.Err, c.ClusterMap().FeatureLevel, want)
			}
		}
		refused("n1", "nothing to upgrade")
		update("n1", compat.Newest)
		update("n2", compat.Newest)
		refused("n1", "unknown to n3")
		newest["n3"] = compat.Newest
		c.Halt("n3")
		refused("n1", "n3 does not answer")
		c.Restart("n3")
		c.WaitReady()
		if res := c.Do(clusterop.Upgrade{}, op.Local); res.Number != compat.Newest {
			t.Errorf("upgrade: %+v, want level %d", res, compat.Newest)
		}
		time.Sleep(time.Second) // all nodes have the new map
		newest["n2"] = compat.Oldest
		c.Halt("n2")
		if err := c.Start("n2"); err == nil || !strings.Contains(err.Error(), "run a newer version") {
			t.Errorf("a node that knows only the level before starts with %v", err)
		}
		newest["n2"] = compat.Newest + 2
		c.Restart("n2")
		c.WaitReady()
	})
}
