package backup

import (
	"fmt"
	"slices"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/data/rulematch"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/rule"
	"github.com/ringraft/ringraft/server/transfer"
)

// Each group has a share of a quota. So records that were within their quota can exceed it in a cluster with other groups.

// HasQuotas reports whether the plan needs FitQuotas.
func (p *Plan) HasQuotas() bool {
	return slices.ContainsFunc(p.next.Rules, func(r rule.Rule) bool { return r.MaxBytes > 0 })
}

// FitQuotas reads the backup, and raises each restored quota until its records fit. It fails if one of the cluster's own is too small.
func (p *Plan) FitQuotas(r Records) error {
	needs, err := neededQuotas(r, p.next)
	if err != nil {
		return err
	}
	for _, r := range p.next.Rules {
		need := needs[r.Prefix]
		if need == 0 {
			continue
		}
		prefix := r.Prefix
		restored, found := slices.BinarySearchFunc(p.Rules, prefix, rulematch.ComparePrefix)
		switch {
		case !found:
			return fmt.Errorf("the cluster's quota for %s is too small for the backup; raise it to %s: %w", database.Quote(prefix), placement.FormatSize(need), client.ErrConditionNotMet)
		case need > p.next.Capacity():
			p.Rules[restored].MaxBytes = 0
			p.note("the quota of %s is not restored: its records would not fit", database.Quote(prefix))
		default:
			p.Rules[restored].MaxBytes = need
			p.note("the quota of %s is raised to %s, so that its records fit into each group's share", database.Quote(prefix), placement.FormatSize(need))
		}
	}
	return nil
}

// neededQuotas returns the quotas of m that are too small, by their prefixes. Each has the size that holds its records, in whole MiB.
func neededQuotas(r Records, m placement.Map) (map[string]int64, error) {
	demand := transfer.NewDemand(m)
	err := r.EachSlot(func(slot uint16, records []op.Adopted) error {
		addToQuotas(demand, slot, records)
		return nil
	})
	needs := map[string]int64{}
	for _, s := range demand.Shortages(nil) {
		need := float64(s.Quota.MaxBytes) * float64(s.Need) / float64(max(s.Limit, 1))
		needs[s.Quota.Prefix] = max(needs[s.Quota.Prefix], (int64(need)>>20+1)<<20)
	}
	return needs, err
}

// addToQuotas adds the bytes of a slot's keys. Pages count for their collection.
func addToQuotas(demand *transfer.Demand, slot uint16, records []op.Adopted) {
	pages := map[uint64]int64{}
	for _, r := range records {
		if op.KindOf(r.Key) == op.PageKind {
			pages[op.PageOwner(r.Key)] += lru.Cost(len(r.Key), len(r.Value))
		}
	}
	for _, r := range records {
		if op.KindOf(r.Key) != op.ValueKind {
			continue
		}
		bytes := lru.Cost(len(r.Key), len(r.Value))
		if id, paged := op.PagedID(r.Value); paged && r.Tree {
			bytes += pages[id]
		}
		demand.AddToQuota(slot, r.Key, bytes)
	}
}
