package admin

import (
	"context"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/internal/compat"
	"github.com/ringraft/ringraft/internal/replaced"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/shard/internal/meta"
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

// applyIfUnchanged changes a setting or a user, if that is still as in cluster.
func (a *Server) applyIfUnchanged(ctx context.Context, change op.Op, cluster replaced.Cluster) op.Result {
	ctx, cancel := context.WithTimeout(ctx, operationTimeout)
	defer cancel()
	facts := compat.At(cluster.Map.FeatureLevel)
	var conditions meta.Command
	if facts.ReplacedValues {
		conditions.UnchangedAfter = new(cluster.Last())
	}
	switch o := change.(type) {
	case op.SetConfig:
		return a.setConfig(ctx, o, conditions)
	case op.SetUser:
		if facts.UserChanges {
			conditions.UserBefore = new(access.Find(cluster.Map.Users, o.Account.Name))
		}
		return a.setUser(ctx, o, conditions)
	}
	return op.Fail(op.Invalid("code", "%s is no part of a configuration", change.Code()))
}
