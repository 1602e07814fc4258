package members

import (
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/shard"
)

// TestSimUpgradeNeedsEveryNode: the feature level rises once all nodes answer and know a newer one.
// After that the version before does not start any more. One that is several levels ahead does.
func TestSimUpgradeNeedsEveryNode(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.NewUnformed(t, 3, 1)
		newest := map[string]uint64{"n1": 1, "n2": 1, "n3": 1}
		c.Tune = func(cfg *shard.Config) {
			cfg.Features = shard.Features{Oldest: max(newest[cfg.ID], 2) - 1, Newest: newest[cfg.ID]}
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
			res := c.At(node, op.Upgrade{}, op.Local)
			if res.Err == nil || !strings.Contains(res.Err.Error(), want) || c.ClusterMap().FeatureLevel != 1 {
				t.Errorf("upgrade: %+v, level %d; want a refusal that says %q", res.Err, c.ClusterMap().FeatureLevel, want)
			}
		}
		refused("n1", "nothing to upgrade")
		update("n1", 2)
		update("n2", 2)
		refused("n1", "unknown to n3")
		newest["n3"] = 2
		c.Halt("n3")
		refused("n1", "n3 does not answer")
		c.Restart("n3")
		c.WaitReady()
		if res := c.Do(op.Upgrade{}, op.Local); res.Number != 2 {
			t.Errorf("upgrade: %+v, want level 2", res)
		}
		time.Sleep(time.Second) // all nodes have the new map
		newest["n2"] = 1
		c.Halt("n2")
		if err := c.Start("n2"); err == nil || !strings.Contains(err.Error(), "run a newer version") {
			t.Errorf("a node that knows only level 1 starts with %v", err)
		}
		newest["n2"] = op.NewestFeatures
		c.Restart("n2")
		c.WaitReady()
	})
}

func TestSimCorrectionsBeginWithTheirLevel(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c, newest := simcluster.NewUnformed(t, 3, 1), uint64(op.Corrections-1)
		c.Tune = func(cfg *shard.Config) { cfg.Features = shard.Features{Oldest: op.OldestFeatures, Newest: newest} }
		c.Form()
		newest++
		for _, id := range []string{"n1", "n2", "n3"} {
			c.Halt(id)
			c.Restart(id)
			c.WaitReady()
		}
		add := op.Element{Key: []byte("h"), Name: []byte("hincrbyfloat"), Args: [][]byte{[]byte("f"), []byte("1e300")}}
		corrected := func() bool {
			time.Sleep(5 * time.Second)
			return c.Do(op.Series{Ops: []op.Op{add, add}}, op.Local).Results[1].Err == nil
		}
		if corrected() {
			t.Error("the group is corrected before the upgrade")
		}
		c.Do(op.Upgrade{}, op.Local)
		if !corrected() {
			t.Error("the group is not corrected after the upgrade")
		}
	})
}
