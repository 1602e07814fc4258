package integration

import (
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/shard"
)

// TestSimUpgradeNeedsEveryNode: the feature level rises once all nodes answer and know a newer one.
// After that the version before does not start any more. One that is several levels ahead does.
func TestSimUpgradeNeedsEveryNode(t *testing.T) {
	t.Parallel()
	inFakeTime(t, func(t *testing.T) {
		c := newUnformedCluster(t, 3, 1)
		newest := map[string]uint64{"n1": 1, "n2": 1, "n3": 1}
		c.tune = func(cfg *shard.Config) {
			cfg.Features = shard.Features{Oldest: max(newest[cfg.ID], 2) - 1, Newest: newest[cfg.ID]}
		}
		c.form()
		update := func(id string, features uint64) {
			t.Helper()
			newest[id] = features
			c.halt(id)
			c.restart(id)
			c.waitReady()
		}
		refused := func(node, want string) {
			t.Helper()
			res := c.at(node, op.Upgrade{}, op.Local)
			if res.Err == nil || !strings.Contains(res.Err.Error(), want) || c.clusterMap().FeatureLevel != 1 {
				t.Errorf("upgrade: %+v, level %d; want a refusal that says %q", res.Err, c.clusterMap().FeatureLevel, want)
			}
		}
		refused("n1", "nothing to upgrade")
		update("n1", 2)
		update("n2", 2)
		refused("n1", "unknown to n3")
		newest["n3"] = 2
		c.halt("n3")
		refused("n1", "n3 does not answer")
		c.restart("n3")
		c.waitReady()
		if res := c.do(op.Upgrade{}, op.Local); res.Number != 2 {
			t.Errorf("upgrade: %+v, want level 2", res)
		}
		time.Sleep(time.Second) // all nodes have the new map
		newest["n2"] = 1
		c.halt("n2")
		if err := c.start("n2"); err == nil || !strings.Contains(err.Error(), "run a newer version") {
			t.Errorf("a node that knows only level 1 starts with %v", err)
		}
		newest["n2"] = op.NewestFeatures
		c.restart("n2")
		c.waitReady()
	})
}

func TestSimCorrectionsBeginWithTheirLevel(t *testing.T) {
	t.Parallel()
	inFakeTime(t, func(t *testing.T) {
		c, newest := newUnformedCluster(t, 3, 1), uint64(op.Corrections-1)
		c.tune = func(cfg *shard.Config) { cfg.Features = shard.Features{Oldest: op.OldestFeatures, Newest: newest} }
		c.form()
		newest++
		for _, id := range []string{"n1", "n2", "n3"} {
			c.halt(id)
			c.restart(id)
			c.waitReady()
		}
		add := op.Element{Key: []byte("h"), Name: []byte("hincrbyfloat"), Args: [][]byte{[]byte("f"), []byte("1e300")}}
		corrected := func() bool {
			time.Sleep(5 * time.Second)
			return c.do(op.Series{Ops: []op.Op{add, add}}, op.Local).Results[1].Err == nil
		}
		if corrected() {
			t.Error("the group is corrected before the upgrade")
		}
		c.do(op.Upgrade{}, op.Local)
		if !corrected() {
			t.Error("the group is not corrected after the upgrade")
		}
	})
}
