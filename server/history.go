package server

import (
	"context"
	"time"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/server/internal/loadhistory"
)

// recordLoad samples the cluster until the node ends. So a dashboard shows the last hour when it is opened, also of nodes that have died.
func (n *Node) recordLoad() {
	if n.await(n.ctx, n.shard.Starting) != nil {
		return
	}
	steps := time.NewTicker(loadhistory.Step)
	defer steps.Stop()
	for {
		due := n.load.Advance(len(n.shard.Map().Nodes))
		if due {
			n.sampleLoad()
		}
		select {
		case <-steps.C:
		case <-n.ctx.Done():
			return
		}
	}
}

func (n *Node) sampleLoad() {
	ctx, cancel := context.WithTimeout(n.ctx, loadhistory.Step)
	defer cancel()
	asked := n.shard.Front().WallTime() // nodes answer at once, but one that is down delays the result
	begun := time.Now()
	var nodes []clusterop.NodeStatus
	if err := n.ask(ctx, clusterop.Status{All: true}, &nodes); err != nil {
		return // the next sample covers this step too
	}
	n.noteEvents(begun, nodes)
	n.load.Record(asked, n.shard.Map().Capacity(), nodes)
}

func (n *Node) wallMillis() int64 { return n.shard.Front().WallTime().UnixMilli() }
