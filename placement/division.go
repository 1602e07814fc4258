package placement

import (
	"math"
	"slices"

	"github.com/ringraft/ringraft/internal/data/recency"
	"github.com/ringraft/ringraft/internal/data/rulematch"
)

// This file plans how the halves of a split group divide its memory and its quotas, see shares.go. Each half gets what it holds, and some
// of the free room. Loans follow all later changes. Only the meta leader computes this.

const (
	// calmFill is how full a half may be with an even share.
	calmFill = 0.5
	// leastRelief is how much less full the fullest group must become.
	leastRelief = 1.0 / 64
)

// Usage is what a group holds, in logical bytes.
type Usage struct {
	Applied     uint64 // the index at which it was measured
	Bytes       int64
	LargestSlot int64
	Prefixes    map[string]int64 // by rule
	// Kept is the part of Bytes that is never evicted. KeptPrefixes is the same for the Prefixes that have a loan.
	Kept         int64
	KeptPrefixes map[string]int64
	// Staged is what a restore has brought so far. It will replace Bytes.
	Staged int64
	// Held is the memory that Bytes take, as allocated. 0 is unknown.
	Held int64
	// Recency says when the bytes that can be evicted were last used.
	Recency recency.Report
}

// NextDivision returns the division that is due, if there is one.
func (pl Planner) NextDivision() (Division, bool) {
	if bonus := pl.nextBonus(); bonus != pl.cluster.Bonus {
		return Division{Epoch: pl.cluster.Epoch, Bonus: &bonus}, true
	}
	division, sharesChange := pl.nextShares()
	division.Epoch = pl.cluster.Epoch
	if sharesChange {
		pl.cluster = pl.cluster.WithDivision(division).WithLimits()
	}
	division.Loans = pl.nextLoans(sharesChange)
	return division, sharesChange || len(division.Loans) > 0
}

// nextShares returns the new shares that the halves of a split group need, if any.
func (pl Planner) nextShares() (Division, bool) {
	for _, g := range pl.cluster.Groups {
		halves := []uint64{g.Parent, g.ID}
		if g.Undivided && pl.report.measured(halves) && pl.report.Usage[g.Parent].Applied >= g.Since {
			return newDivider(pl.cluster, pl.report, halves).divideHalves(), true
		}
	}
	return Division{}, false
}

// measured reports whether the usage of all these groups is known.
func (r Report) measured(groups []uint64) bool {
	return !slices.ContainsFunc(groups, func(group uint64) bool {
		_, known := r.Usage[group]
		return !known
	})
}

// claim is one group's interest in the memory or in a quota. All fields are shares.
type claim struct {
	even    float64 // by its slots
	current float64
	used    float64
}

// claims has one claim for each group of a divider.
type claims []claim

// fullest returns the highest ratio of used room to share.
func (all claims) fullest() (fill float64) {
	for _, c := range all {
		fill = max(fill, c.used/c.current)
	}
	return fill
}

// divided returns the claims with new shares. Free room goes by slots in empty groups, and more and more by data as they fill.
func (all claims) divided() claims {
	var sum claim
	var needed float64
	next := slices.Clone(all)
	for i, c := range all {
		next[i].current = max(c.used, 1)
		needed += next[i].current
		sum.even += c.even
		sum.current += c.current
		sum.used += c.used
	}
	free := sum.current - needed
	for i, c := range all {
		if free <= 0 {
			next[i].current *= sum.current / needed
			continue
		}
		bySlots := (sum.current - sum.used) * c.even / sum.even
		next[i].current += free * (c.used + bySlots) / sum.current
	}
	return next
}

// relievedBy reports whether it is worth changing the shares, if the fullest group is then so full.
func (all claims) relievedBy(fill float64) bool {
	return all.fullest() > calmFill && fill <= min(all.fullest()-leastRelief, 1)
}

// divider plans a division among some groups.
type divider struct {
	cluster Map
	report  Report
	groups  []uint64
	even    map[uint64]int64
	planned Division
}

func newDivider(m Map, r Report, groups []uint64) *divider {
	d := &divider{cluster: m, report: r, groups: groups, even: m.Slots.evenShares()}
	d.planned.Epoch = m.Epoch
	for _, id := range groups {
		g, _ := m.Group(id)
		d.planned.Groups = append(d.planned.Groups, GroupShares{id, g.shares()})
	}
	return d
}

// divideHalves makes the first division after a split. Each node of a half has room for both, so any division fits there.
func (d *divider) divideHalves() Division {
	uneven := func(halves claims) bool {
		return halves.fullest() > 1 || halves.relievedBy(halves.divided().fullest())
	}
	if memory := d.memoryClaims(); uneven(memory) {
		d.setMemory(memory.divided())
	}
	for prefix, quota := range d.quotaClaims() {
		if uneven(quota) {
			d.setQuota(prefix, quota.divided())
		}
	}
	return d.planned
}

// memoryClaims returns none if the limits are fixed.
func (d *divider) memoryClaims() (all claims) {
	if !d.cluster.sized() {
		return nil
	}
	shares, largest := d.cluster.memoryShares()
	for _, group := range d.groups {
		used := float64(d.report.Usage[group].Bytes) * float64(largest) / float64(d.cluster.Settings.MaxBytes)
		all = append(all, claim{even: float64(d.even[group]), current: float64(shares[group]), used: used})
	}
	return all
}

// quotaClaims returns the claims by prefix.
func (d *divider) quotaClaims() map[string]claims {
	all := map[string]claims{}
	for _, r := range d.cluster.Rules {
		if !rulematch.DividesQuota(r) {
			continue
		}
		for _, group := range d.groups {
			used := float64(d.report.Usage[group].Prefixes[r.Prefix]) * wholeShare / float64(r.MaxBytes)
			current := d.cluster.Groups.quotaShare(group, r.Prefix, d.even)
			all[r.Prefix] = append(all[r.Prefix], claim{even: float64(d.even[group]), current: float64(current), used: used})
		}
	}
	return all
}

func (d *divider) setMemory(all claims) {
	for i, c := range all {
		d.planned.Groups[i].Shares.Memory = c.share()
	}
}

func (d *divider) setQuota(prefix string, all claims) {
	for i, c := range all {
		d.planned.Groups[i].Shares.Quotas[prefix] = c.share()
	}
}

// share rounds the current share, but not to below what is used.
func (c claim) share() int64 {
	rounded := math.Round(c.current)
	if rounded < c.used {
		rounded = math.Ceil(c.current)
	}
	return min(max(int64(rounded), 1), wholeShare)
}
