package shard

import (
	"context"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/placement/replaced"
	"github.com/ringraft/ringraft/shard/internal/consensus"
)

// This file keeps a node's old flags and its saved map from undoing later changes of the cluster.

// loginPatience is how long after a restart logins wait for the current users. Then the saved ones apply, so that a node without a
// majority still serves its status and local reads.
const loginPatience = 10 * time.Second

// Configure applies a part of this node's configuration to the cluster. decide gets the latest state, and returns a clusterop.SetConfig, an
// clusterop.SetUser or nil. It is called again if another change comes in between. Configure returns the state afterwards. It tries until ctx ends
// or the change is refused. The node must have started. Programs have no use for it.
func (n *Node) Configure(ctx context.Context, decide func(replaced.Cluster) op.Op) (replaced.Cluster, error) {
	return n.admin.Configure(ctx, decide)
}

// loginPatienceIn is 0 for a single node, which has missed no change.
func loginPatienceIn(saved *placement.Map) time.Duration {
	if len(saved.Nodes) == 1 {
		return 0
	}
	return loginPatience
}

// replaceSavedMap comes before the node serves clients that need no login.
func (n *Node) replaceSavedMap(ctx context.Context) {
	if !n.cluster.HasSaved.Load() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, consensus.CallTimeout)
	defer cancel()
	n.cluster.FetchOnce(ctx)
}
