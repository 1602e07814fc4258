package shard

import (
	"time"

	"github.com/ringraft/ringraft/internal/tasks"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/shard/internal/meta"
)

// A node that was away may not know the node that leads the meta group now. Then it refuses that node, and does not get
// the map from it. So it asks the nodes that it knows.

// learnPause is the time between two rounds of questions, at least.
const learnPause = 300 * time.Millisecond

// learn gets a newer map from other nodes when there may be one.
func (v *clusterView) learn() {
	for {
		select {
		case <-v.ctx.Done():
			return
		case <-v.outdated:
		}
		for _, node := range v.current.Load().Nodes {
			if node.ID == v.cfg.ID || !v.peers.Reachable(node.ID) {
				continue
			}
			var newer []byte
			if err := v.peers.ask(v.ctx, node.ID, callMap, v.current.Load().Epoch, &newer); err != nil || len(newer) == 0 {
				continue
			}
			if m, err := meta.DecodeMap(newer); err == nil {
				v.update(m)
			}
		}
		if !tasks.Pause(v.ctx, learnPause) {
			return
		}
	}
}

// newerMap returns the map for a node that has one of an epoch, or nothing if this node has no newer one.
func (v *clusterView) newerMap(epoch uint64) []byte {
	if m := *v.current.Load(); m.Epoch > epoch {
		return op.EncodeDetail(m)
	}
	return nil
}
