package migrate

import (
	"context"
	"fmt"
	"strings"

	"github.com/ringraft/ringraft/rule"
)

// This file gives a cluster the eviction policy of the source.

// policyOf reads the policy from INFO, which providers allow even if they block CONFIG. The LRM policies of Redis 8.6 cover the same keys
// as the LRU ones.
func policyOf(source info) (rule.Policy, error) {
	name := source["maxmemory_policy"]
	policy, err := rule.ParsePolicy(strings.Replace(name, "-lrm", "-lru", 1))
	if err != nil {
		return 0, fmt.Errorf("the source's maxmemory-policy %.40q is not known, so the cluster keeps its own; the default evicts strings without a TTL", name)
	}
	return policy, nil
}

// adoptPolicy sets the source's policy now. One that could evict the journal is left in the progress, for [Finish].
func (j *journal) adoptPolicy(ctx context.Context, source info) error {
	policy, err := policyOf(source)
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
	if err := retry(ctx, func() error { return c.client.SetConfig(ctx, "maxmemory-policy", policy) }); err != nil {
		return fmt.Errorf("setting the source's maxmemory-policy: %w", err)
	}
	c.note("maxmemory-policy is now " + policy + ", as at the source")
	return nil
}
