package main

import (
	"context"
	"slices"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/rule"
)

// restoredRules is what a restore adds to the cluster's configuration: the backup's rules for prefixes that have none, and its
// maxmemory-policy if the cluster has the default one.
type restoredRules struct {
	rules  []rule.Rule
	policy rule.Policy // 0: no change
}

// planRules returns an error if the cluster cannot take them.
func planRules(cmd *command, m placement.Map, saved op.GroupSettings) (plan restoredRules, err error) {
	if policy := rule.Policy(saved.Eviction); policy > rule.StringsLFU && m.Settings.Policy() == rule.StringsLRU {
		if m, err = m.WithSetting("maxmemory-policy", policy.String()); err != nil {
			return plan, err
		}
		plan.policy = policy
	}
	rules, _, err := saved.Rules.Decode()
	for _, r := range rules {
		if own, known := m.Rule(r.Prefix); known {
			if own != r {
				cmd.note("the cluster keeps its rule for %s; the backup has: %s", quoted(r.Prefix), placement.FormatRule(r))
			}
			continue
		}
		if r.MaxBytes > m.Capacity() {
			r.MaxBytes = m.Capacity()
			cmd.note("the quota of %s is lowered to the cluster's memory", quoted(r.Prefix))
		}
		if m, err = m.WithRule(r); err != nil {
			return plan, err
		}
		plan.rules = append(plan.rules, r)
	}
	return plan, err
}

// apply never lets a key fall under the wrong rule meanwhile: longer prefixes come first, and the policy comes last.
func (plan restoredRules) apply(ctx context.Context, c *client.Client) error {
	for _, r := range slices.Backward(plan.rules) {
		if err := c.SetRule(ctx, r, true); err != nil {
			return err
		}
	}
	if plan.policy == 0 {
		return nil
	}
	return c.SetConfig(ctx, "maxmemory-policy", plan.policy.String())
}
