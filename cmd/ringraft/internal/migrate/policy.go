package migrate

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/rule"
)

// This file gives a cluster the eviction policy of the sources. It comes from INFO, which providers allow even if they block CONFIG.

// commonPolicy returns the sources' policy that covers the fewest keys, so a cache's policy never evicts a queue's jobs. note gets a message
// if they differ. The LRM policies of Redis 8.6 cover the same keys as the LRU ones.
func commonPolicy(names []string, note func(string)) (rule.Policy, error) {
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	var policies []rule.Policy
	for _, name := range names {
		policy, err := rule.ParsePolicy(strings.Replace(name, "-lrm", "-lru", 1))
		if err != nil {
			return 0, fmt.Errorf("the source's maxmemory-policy %.40q is not known, so the cluster keeps its own; the default evicts strings without a TTL", name)
		}
		policies = append(policies, policy)
	}
	safest := slices.MinFunc(policies, func(a, b rule.Policy) int { return coverage(a) - coverage(b) })
	if len(names) > 1 {
		note(fmt.Sprintf("the sources differ in their maxmemory-policy (%s), and %v evicts the least; ringraft rule set --db can give a database its own",
			strings.Join(names, ", "), safest))
	}
	return safest, nil
}

// coverage orders the policies of Redis: noeviction, volatile, allkeys.
func coverage(policy rule.Policy) int {
	switch {
	case policy.Evicts(true, false):
		return 2
	case policy.Evicts(true, true):
		return 1
	}
	return 0
}

// adoptPolicy sets the sources' policy now. One that could evict the journal is left in the progress, for [Finish].
func (j *journal) adoptPolicy(ctx context.Context, names []string) error {
	policy, err := commonPolicy(names, j.cluster.note)
	if err != nil {
		j.cluster.note(err.Error())
		return nil
	}
	if policy.Evicts(true, false) {
		j.Policy = policy.String()
		return nil
	}
	return j.cluster.setPolicy(ctx, policy.String())
}

// setPolicy keeps a policy that an operator has chosen.
func (c *Cluster) setPolicy(ctx context.Context, policy string) error {
	placed, err := c.currentMap(ctx)
	if err != nil {
		return err
	}
	own := placed.Settings.Policy()
	if own.String() == policy {
		return nil
	}
	if own.WithLFU(false) != rule.StringsLRU {
		c.note(fmt.Sprintf("the cluster keeps its maxmemory-policy %v; the source has %s", own, policy))
		return nil
	}
	if err := retry(ctx, func() error { return direct.Of(c.client).SetConfig(ctx, "maxmemory-policy", policy) }); err != nil {
		return fmt.Errorf("setting the source's maxmemory-policy: %w", err)
	}
	c.note("maxmemory-policy is now " + policy + ", as at the source")
	return nil
}
