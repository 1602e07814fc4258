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

// learnMap gets a newer map from other nodes when there may be one.
func (n *Node) learnMap() {
	for {
		select {
		case <-n.ctx.Done():
			return
		case <-n.outdated:
		}
		for _, node := range n.Map().Nodes {
			if node.ID == n.cfg.ID || !n.peers.Reachable(node.ID) {
				continue
			}
			var newer []byte
			if err := n.peers.ask(n.ctx, node.ID, callMap, n.MapEpoch(), &newer); err != nil || len(newer) == 0 {
				continue
			}
			if m, err := meta.DecodeMap(newer); err == nil {
				n.mapChanged(m)
			}
		}
		if !tasks.Pause(n.ctx, learnPause) {
			return
		}
	}
}

// newerMap returns the map for a node that has one of an epoch, or nothing if this node has no newer one.
func (n *Node) newerMap(epoch uint64) []byte {
	if m := n.Map(); m.Epoch > epoch {
		return op.EncodeDetail(m)
	}
	return nil
}
