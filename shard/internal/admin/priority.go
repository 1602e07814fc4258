package admin

import (
	"context"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/shard/internal/meta"
	"github.com/ringraft/ringraft/shard/internal/peercall"
)

// routePriority sends a priority to its node.
func (a *Server) routePriority(ctx context.Context, o clusterop.SetPriority) meta.Result {
	_, isMember := a.Map().Node(o.Node)
	switch {
	case !isMember:
		return meta.Failed(op.Invalid("node", "%.64q is not in the cluster", o.Node))
	case o.Node == a.Self:
		return a.SetPriorityHere(o)
	}
	return a.Peers.Change(ctx, o.Node, peercall.Priority, o)
}

// SetPriorityHere changes the priority of this node.
func (a *Server) SetPriorityHere(o clusterop.SetPriority) meta.Result {
	err := a.Priority.Set(o.Priority)
	if err != nil {
		return meta.Failed(op.Unavailable("%s keeps its priority: %v", a.Self, err))
	}
	return meta.Result{}
}
