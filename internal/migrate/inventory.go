package migrate

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/ringraft/ringraft/internal/database"
	"github.com/ringraft/ringraft/internal/rdb"
	"github.com/ringraft/ringraft/internal/rulematch"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
)

// This file decides whether a cluster can load a dataset, before anything is stored or deleted.

// inventory adds up the estimated size of a dataset in each group, and under each rule.
type inventory struct {
	cluster   *Cluster
	rules     *rulematch.Matcher
	groups    map[uint64]int64
	shares    map[ruleShare]int64
	libraries []string
}

// ruleShare names the keys of a rule in one group.
type ruleShare struct {
	prefix string
	group  uint64
}

func (c *Cluster) newInventory() *inventory {
	return &inventory{cluster: c, rules: rulematch.New(c.placed.Rules), groups: map[uint64]int64{}, shares: map[ruleShare]int64{}}
}

// addAll stops at the first part that the cluster would refuse.
func (inv *inventory) addAll(ctx context.Context, parts dataset) error {
	return parts(func(p *rdb.Part) error {
		if err := checkPart(p, inv.cluster.placed.Limits()); err != nil {
			return err
		}
		inv.add(p)
		return ctx.Err()
	})
}

func (inv *inventory) add(p *rdb.Part) {
	if p.Type == rdb.Library {
		inv.libraries = append(inv.libraries, string(p.Value))
		return
	}
	inv.addBytes(database.Key(p.DB, p.Key), cost(p))
}

func (inv *inventory) addBytes(key []byte, bytes int64) {
	placed := &inv.cluster.placed
	group := placed.GroupOf(placed.SlotOf(key))
	inv.groups[group] += bytes
	if i := inv.rules.Match(key); i != rulematch.None {
		inv.shares[ruleShare{placed.Rules[i].Prefix, group}] += bytes
	}
}

// merge adds another dataset. A library that both have counts once.
func (inv *inventory) merge(other *inventory) {
	for group, bytes := range other.groups {
		inv.groups[group] += bytes
	}
	for share, bytes := range other.shares {
		inv.shares[share] += bytes
	}
	inv.libraries = append(inv.libraries, other.libraries...)
	slices.Sort(inv.libraries)
	inv.libraries = slices.Compact(inv.libraries)
}

// addStored adds the cluster's own records, for a merge.
func (inv *inventory) addStored(ctx context.Context) error {
	nodes, err := inv.cluster.client.Status(ctx)
	if err != nil {
		return err
	}
	newest := map[uint64]op.ReplicaStatus{}
	for _, n := range nodes {
		for _, r := range n.Replicas {
			if r.Group != 0 && r.Applied > newest[r.Group].Applied {
				newest[r.Group] = r
			}
		}
	}
	for group, r := range newest {
		inv.groups[group] += r.Bytes
		for _, used := range r.Rules.All() {
			if !used.Default {
				inv.shares[ruleShare{used.Prefix, group}] += used.Bytes
			}
		}
	}
	return nil
}

// subtractOverwritten takes off the stored keys that a merge of the dataset replaces.
func (inv *inventory) subtractOverwritten(ctx context.Context, parts dataset) error {
	stored := inv.cluster.keyspace()
	defer stored.close()
	var queries []command
	subtract := func() error {
		sizes, err := stored.doAll(ctx, queries...)
		for i, size := range sizes {
			bytes, _ := size.(int64) // nil for a missing key
			inv.addBytes(database.Key(queries[i].db, queries[i].args[2]), -bytes)
		}
		queries = nil
		return err
	}
	err := parts(func(p *rdb.Part) error {
		if p.From == 0 && p.Type != rdb.Library {
			queries = append(queries, newCommand(p.DB, "MEMORY", "USAGE", string(p.Key)))
		}
		if len(queries) < batchCommands {
			return nil
		}
		return subtract()
	})
	if err != nil {
		return err
	}
	return subtract()
}

// check returns the first reason why the dataset would not load, or nil.
func (inv *inventory) check(ctx context.Context) error {
	if problems := checkLibraries(ctx, inv.libraries, inv.cluster.maxValue()); len(problems) > 0 {
		return problems[0]
	}
	return inv.checkRoom()
}

func (inv *inventory) checkRoom() error {
	placed := inv.cluster.placed
	for _, group := range slices.Sorted(maps.Keys(inv.groups)) {
		need, room := inv.groups[group], placed.MaxBytesOf(group)
		if need > room {
			return fmt.Errorf("%w: group %d would get about %s, and holds %s; %s", errTooSmall, group, mebibytes(need), mebibytes(room), roomAdvice(placed))
		}
		if err := inv.checkQuotas(group); err != nil {
			return err
		}
	}
	return nil
}

func roomAdvice(placed placement.Map) string {
	for _, n := range placed.Nodes {
		if len(placed.Replicas(n.ID)) == 0 {
			return "some nodes hold no data yet, so add groups with ringraft cluster groups, and try again"
		}
	}
	return moreRoom
}

func (inv *inventory) checkQuotas(group uint64) error {
	placed := inv.cluster.placed
	rules := op.NewGroupRules(placed.Rules, placed.NumSlots(group)).WithQuotas(placed.QuotasOf(group))
	for i, share := range rules.Quotas() {
		r := placed.Rules[i]
		if need := inv.shares[ruleShare{r.Prefix, group}]; r.MaxBytes > 0 && need > share {
			return fmt.Errorf("the quota of %q is too small: group %d would get about %s, and its share is %s; raise it with ringraft rule set",
				r.Prefix, group, mebibytes(need), mebibytes(share))
		}
	}
	return nil
}

func mebibytes(bytes int64) string { return fmt.Sprintf("%.1f MiB", float64(bytes)/(1<<20)) }
