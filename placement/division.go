package placement

import (
	"math"
	"slices"

	"github.com/ringraft/ringraft/internal/data/recency"
	"github.com/ringraft/ringraft/internal/data/rulematch"
)

// This file plans how the parts of a split group divide its memory and its quotas, see shares.go. Each part gets what it holds, and some
// of the free room. Only the meta leader computes this.

const (
	// calmFill is how full a group may be without getting room from others.
	calmFill = 0.5
	// leastRelief is how much less full the fullest group must become. It keeps the shares from following every write.
	leastRelief = 1.0 / 64
	// mostLent is the part of its even share that a group gives to others. The rest stays for its future keys.
	mostLent = 0.5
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
func (m Map) NextDivision(r Report) (Division, bool) {
	if bonus := m.nextBonus(r); bonus != m.Bonus {
		return Division{Epoch: m.Epoch, Bonus: &bonus}, true
	}
	division, sharesChange := m.nextShares(r)
	division.Epoch = m.Epoch
	if sharesChange {
		m = m.WithDivision(division).WithLimits()
	}
	division.Loans = m.nextLoans(r, sharesChange)
	return division, sharesChange || len(division.Loans) > 0
}

// nextShares returns the new shares that the parts of a split group need, if any.
func (m Map) nextShares(r Report) (Division, bool) {
	for _, g := range m.Groups {
		halves := []uint64{g.Parent, g.ID}
		if g.Undivided && r.measured(halves) && r.Usage[g.Parent].Applied >= g.Since {
			return newDivider(m, r, halves).divideHalves(), true
		}
	}
	if !m.SharesRoom() || m.Restoring != 0 {
		return Division{}, false
	}
	for _, family := range m.families() {
		if len(family) < 2 || !r.measured(family) || slices.ContainsFunc(family, m.Undivided) {
			continue
		}
		if division, due := newDivider(m, r, family).relieve(); due {
			return division, true
		}
	}
	return Division{}, false
}

// Undivided reports whether a group is a half of a split whose limits are not divided yet.
func (m Map) Undivided(group uint64) bool { return m.otherHalf(group) != noGroup }

// families returns each of the cluster's first groups, with those that were split from it.
func (m Map) families() (families [][]uint64) {
	index := map[uint64]int{}
	for _, g := range m.Groups {
		i, known := index[g.Parent]
		if !known {
			i = len(families)
			families = append(families, nil)
		}
		index[g.ID] = i
		families[i] = append(families[i], g.ID)
	}
	return families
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

// divided returns the claims with new shares. Each keeps at least the part kept of its even share, if it has so much.
// Free room goes by slots in an empty family, and more and more by data as the family fills.
func (all claims) divided(kept float64) claims {
	var sum claim
	var needed float64
	next := slices.Clone(all)
	for i, c := range all {
		next[i].current = max(c.used, min(c.current, kept*c.even), 1)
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

// toward returns the claims after a part of the way to others.
func (all claims) toward(target claims, part float64) claims {
	next := slices.Clone(all)
	for i := range next {
		next[i].current += part * (target[i].current - all[i].current)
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
	d := &divider{cluster: m, report: r, groups: groups, even: m.evenShares()}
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
		return halves.fullest() > 1 || halves.relievedBy(halves.divided(0).fullest())
	}
	if memory := d.memoryClaims(); uneven(memory) {
		d.setMemory(memory.divided(0))
	}
	for prefix, quota := range d.quotaClaims() {
		if uneven(quota) {
			d.setQuota(prefix, quota.divided(0))
		}
	}
	return d.planned
}

// relieve gives the fullest groups of a family some of the others' free room.
func (d *divider) relieve() (_ Division, due bool) {
	for prefix, quota := range d.quotaClaims() {
		if next := quota.divided(1 - mostLent); quota.relievedBy(next.fullest()) {
			d.setQuota(prefix, next)
			due = true
		}
	}
	memory := d.memoryClaims()
	if due || memory.fullest() <= calmFill {
		return d.planned, due
	}
	// The groups are on different nodes, and a node with larger shares lowers all limits. So a part of the way may be better.
	for _, part := range []float64{1, 0.5, 0.25} {
		d.setMemory(memory.toward(memory.divided(1-mostLent), part))
		if memory.relievedBy(d.plannedFill()) {
			return d.planned, true
		}
	}
	return Division{}, false
}

// plannedFill returns how full the fullest group would be, of the divider's own and of those that would lose room.
func (d *divider) plannedFill() (fill float64) {
	before := d.cluster.limits()
	for group, limit := range d.cluster.WithDivision(d.planned).WithLimits().limits() {
		if limit >= before[group] && !slices.Contains(d.groups, group) {
			continue
		}
		usage, known := d.report.Usage[group]
		if !known {
			return math.Inf(1)
		}
		fill = max(fill, float64(usage.Bytes)/float64(limit))
	}
	return fill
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
			current := d.cluster.quotaShare(group, r.Prefix, d.even)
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
