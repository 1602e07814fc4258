package members

import (
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/shard"
)

func wantRefusal(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want an error with %q", err, text)
	}
}

func TestSimMembersMustAgreeOnTheHash(t *testing.T) {
	simcluster.RunUnformed(t, func(t *testing.T, c *simcluster.Cluster) {
		c.Tune = func(cfg *shard.Config) { cfg.Hash = map[string]op.Hash{"n2": op.RedisHash}[cfg.ID] }
		for _, started := range []<-chan error{c.StartLater("n1"), c.StartLater("n2")} {
			wantRefusal(t, <-started, "the same --slots")
		}
	})
}

func TestSimAClusterKeepsItsHash(t *testing.T) {
	t.Parallel()
	for own, other := range map[op.Hash]op.Hash{op.XXHash: op.RedisHash, op.RedisHash: op.XXHash} {
		t.Run(own.String(), func(t *testing.T) {
			simcluster.RunUnformed(t, func(t *testing.T, c *simcluster.Cluster) {
				c.Tune = func(cfg *shard.Config) { cfg.Hash = own }
				startAndIgnore(c, "n1", "n2", "n3")
				c.WaitReady()

				c.Tune = func(cfg *shard.Config) { cfg.Hash = other }
				c.Halt("n3")
				c.Restart("n3")
				c.Join("n4")
				time.Sleep(5 * time.Second) // until it has the map
				for id, n := range c.Nodes {
					if got := n.Node.Map().Hash; got != own {
						t.Errorf("%s has the hash %s, want %s", id, got, own)
					}
				}

				c.Tune = func(cfg *shard.Config) {
					cfg.Hash = other
					cfg.RequireHash = true
				}
				c.Nodes["n5"] = simcluster.NewNode(t, "n5")
				c.Nodes["n5"].Join = []string{"n1"}
				wantRefusal(t, c.Start("n5"), "was formed with "+own.String())
				if _, member := c.Nodes["n1"].Node.Map().Node("n5"); member {
					t.Error("the refused node is in the cluster map")
				}
				c.Halt("n3")
				wantRefusal(t, c.Start("n3"), "was formed with "+own.String())
			})
		})
	}
}
