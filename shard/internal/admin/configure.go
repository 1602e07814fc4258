package admin

import (
	"context"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement/replaced"
	"github.com/ringraft/ringraft/shard/internal/timing"
)

// Configure implements [replaced.Configure].
func (a *Server) Configure(ctx context.Context, decide func(replaced.Cluster) op.Op) (replaced.Cluster, error) {
	for try := 0; ; try++ {
		cluster, err := a.Meta().Latest(ctx)
		if err != nil {
			return cluster, err
		}
		change := decide(cluster)
		if change == nil {
			return cluster, nil
		}
		res := a.applyIfUnchanged(ctx, change, cluster)
		switch {
		case res.Unmet, res.Err.Next() != op.AskNobody, res.Err.Is(op.ErrUnknownOutcome):
		case res.Err != nil:
			return cluster, res.Err
		default:
			a.logChange(op.Request{Op: change}, nil)
			return a.Meta().Latest(ctx)
		}
		if err := timing.Retries.Pause(ctx, try); err != nil {
			return cluster, err
		}
	}
}
