package client

import (
	"context"
	"fmt"
	"slices"

	"github.com/ringraft/ringraft/internal/data/rulematch"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/placement/census"
	"github.com/ringraft/ringraft/rule"
)

// Rules returns all rules with their usage, and last the keys without a rule. If no replica of some group answers, it returns them
// with the usage of the other groups, and an error that matches [ErrUnavailable].
func (c *Client) Rules(ctx context.Context) ([]rule.Status, error) {
	m, err := c.Map(ctx)
	if err != nil {
		return nil, err
	}
	res, err := c.do(ctx, clusterop.Status{All: true}, Local)
	if err != nil {
		return nil, err
	}
	var nodes []clusterop.NodeStatus
	if err := op.DecodeDetail(res.Detail, &nodes); err != nil {
		return nil, fmt.Errorf("the status of the nodes cannot be read: %w", err)
	}
	return clusterop.RuleStatuses(m.Rules, m.Settings.Policy(), nodes), census.Check(m, nodes)
}

// SetRule adds or replaces the rule for a prefix. r is the whole rule: it gets no option of a shorter prefix. It also applies to existing keys. If these exceed the quota, SetRule refuses,
// unless force is set. That check reads all keys of the cluster.
func (c *Client) SetRule(ctx context.Context, r rule.Rule, force bool) error {
	m, err := c.Map(ctx)
	if err != nil {
		return err
	}
	if next, err := m.WithRule(r); err == nil && next.Epoch != m.Epoch && !force { // the cluster refuses an invalid rule
		if err := c.checkQuota(ctx, next, r.Prefix); err != nil {
			return err
		}
	}
	return c.change(ctx, clusterop.SetRule{Rule: r})
}

// RemoveRule removes the rule for a prefix, and reports whether there was one. Its keys pass to the rule with the next shorter
// prefix. force is as in [Client.SetRule], for the quota of that rule.
func (c *Client) RemoveRule(ctx context.Context, prefix string, force bool) (existed bool, err error) {
	m, err := c.Map(ctx)
	if err != nil {
		return false, err
	}
	if _, existed = m.Rule(prefix); existed && !force {
		if err := c.checkQuota(ctx, m.WithoutRule(prefix), prefix); err != nil {
			return true, err
		}
	}
	return existed, c.change(ctx, clusterop.SetRule{Rule: rule.Rule{Prefix: prefix}, Remove: true})
}

// checkQuota refuses a map in which the rule that covers a prefix would be over its quota.
func (c *Client) checkQuota(ctx context.Context, m placement.Map, prefix string) error {
	i := rulematch.New(m.Rules).Match([]byte(prefix))
	if i == rulematch.None || m.Rules[i].MaxBytes == 0 {
		return nil
	}
	r := m.Rules[i]
	var total, excess int64
	for _, g := range m.Groups {
		rules := op.NewGroupRules(m.Rules, m.Slots.Count(g.ID)).WithQuotas(m.QuotasOf(g.ID))
		used, err := c.measure(ctx, op.MeasureRule{OnSlot: uint16(slices.Index(m.Slots, g.ID)), Rules: rules, Index: i})
		if err != nil {
			return err
		}
		total, excess = total+used, excess+max(0, used-rules.Quotas()[i])
	}
	if excess == 0 {
		return nil
	}
	effect := "keys would be evicted"
	if r.Policy(m.Settings.Policy()) == rule.NoEviction {
		effect = "writes would fail"
	}
	return op.Invalid("rule", "%s at once: the rule for %s has %.1f MiB, of which %.1f MiB exceed the groups' shares of its quota, %s; raise the quota, or use --force",
		effect, database.Quote(r.Prefix), float64(total)/(1<<20), float64(excess)/(1<<20), placement.FormatSize(r.MaxBytes))
}

func (c *Client) measure(ctx context.Context, o op.MeasureRule) (bytes int64, err error) {
	for {
		res, err := c.do(ctx, o, Fresh)
		if bytes += res.Number; err != nil || len(res.Next) == 0 {
			return bytes, err
		}
		o.Cursor = res.Next
	}
}
