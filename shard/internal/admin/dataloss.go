package admin

import (
	"context"
	"strings"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/meta"
)

// setDataLoss changes the setting on-data-loss. If a reset could take data that is never evicted, the value must end with
// placement.AllowLoss.
func (a *Server) setDataLoss(ctx context.Context, value string, c meta.Command) op.Result {
	value, confirmed := strings.CutSuffix(value, placement.AllowLoss)
	c.Setting = &meta.Setting{Name: placement.DataLossSetting, Value: value}
	current := *a.Map()
	next, err := current.WithSetting(placement.DataLossSetting, value)
	turnsOn := err == nil && next.Settings.ResetsGroups && !current.Settings.ResetsGroups
	if turnsOn && !confirmed {
		if refusal := checkOnlyCached(current, a.BriefStatuses(ctx, meta.NodeIDs(current))); refusal != nil {
			return op.Fail(refusal)
		}
	}
	return a.Meta().Change(ctx, c).OpResult()
}

// checkOnlyCached refuses unless the leader of each group says that it has no lasting data.
func checkOnlyCached(m placement.Map, nodes []clusterop.NodeStatus) *op.Error {
	const advice = `, and a reset takes locks, queues and protected keys too: keep those in another cluster, or set it to "` +
		placement.ResetOnLoss + placement.AllowLoss + `" to accept their loss`
	led := map[uint64]bool{}
	for _, node := range nodes {
		for _, r := range node.Replicas {
			if r.Lasting {
				return op.Invalid(placement.DataLossSetting, "group %d has data that is never evicted%s", r.Group, advice)
			}
			led[r.Group] = led[r.Group] || r.Role == "leader" && !r.Cold && !r.Replaying
		}
	}
	for _, g := range m.Groups {
		if !led[g.ID] {
			return op.Invalid(placement.DataLossSetting, "group %d has no leader that could tell what it holds%s", g.ID, advice)
		}
	}
	return nil
}
