package redis

import (
	"context"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/server/resp"
	"github.com/ringraft/ringraft/shard"
)

// makeStandalone configures nodes and fronts as --resp-mode standalone does. Call it before form.
func makeStandalone(c *simcluster.Cluster) {
	tune := c.Tune
	c.Tune = func(cfg *shard.Config) {
		if tune != nil {
			tune(cfg)
		}
		cfg.Standalone = true
		cfg.Redis = cfg.ID + ":6379"
	}
	c.TuneFront = func(node *shard.Node, cfg *resp.ServerConfig) {
		cfg.Standalone = true
		cfg.Observer = simObserver{node}
		cfg.Users = node.Users()
	}
}

// simObserver tells a front about the master and the other nodes.
type simObserver struct{ node *shard.Node }

func (o simObserver) Topology() resp.Topology {
	master, _, _ := o.node.Master().Current()
	topology := resp.Topology{Master: resp.Instance{Node: master.ID, Address: master.Redis}}
	for _, other := range o.node.Master().Candidates() {
		if other.ID != o.node.Front().ID() && !other.Down {
			topology.Others = append(topology.Others, resp.Instance{Node: other.ID, Address: other.Redis})
		}
	}
	return topology
}

func (o simObserver) Statuses(ctx context.Context, nodes []string) []clusterop.NodeStatus {
	return o.node.Master().Statuses(ctx, nodes)
}
