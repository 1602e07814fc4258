package shard

import (
	"context"
	"fmt"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/health"
	"github.com/ringraft/ringraft/shard/internal/meta"
)

// Features are the feature levels that a node supports: all up to Newest.
type Features struct {
	Oldest uint64 // has no effect
	Newest uint64
}

// upgrade raises the cluster's feature level to the newest that all nodes support. All nodes must
// answer. A node that is down may run a version that cannot read the new format.
func (a *admin) upgrade(ctx context.Context) op.Result {
	m := *a.current()
	if m.Epoch == 0 {
		return op.Fail(op.Unavailable("%s", a.health.Trouble(meta.Group)))
	}
	var newest, common uint64 // newest: known to some node; common: known to all
	var last string           // a node whose newest level is common
	for _, s := range a.statuses(ctx, meta.NodeIDs(m)) {
		if s.State == health.StateDown {
			return op.Fail(op.Unavailable("%s does not answer, and may run an older version: start it, then upgrade", s.Node))
		}
		level := max(s.Features, op.FirstFeatures)
		newest = max(newest, level)
		if last == "" || level < common {
			common, last = level, s.Node
		}
	}
	switch {
	case newest <= m.FeatureLevel:
		return op.Fail(op.Invalid("feature level", "is %d, the newest that the nodes know: there is nothing to upgrade", m.FeatureLevel))
	case common <= m.FeatureLevel:
		return op.Fail(op.Invalid("feature level", "%d is unknown to %s: update that node, then upgrade", newest, last))
	}
	p := a.meta().change(ctx, meta.Command{Features: common})
	return op.Result{Err: p.Err(), Number: int64(common)}
}

// checkFeatures returns an error if this version does not know the cluster's feature level. It knows all earlier ones.
func (c *Config) checkFeatures(m placement.Map) error {
	if m.FeatureLevel > c.Features.Newest {
		return fmt.Errorf("the cluster is at feature level %d, and version %s knows levels up to %d: run a newer version on this node", m.FeatureLevel, c.Version, c.Features.Newest)
	}
	return nil
}
