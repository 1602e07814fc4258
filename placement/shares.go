package placement

import (
	"maps"
	"math"
	"math/bits"
	"slices"

	"github.com/ringraft/ringraft/internal/data/rulematch"
	"github.com/ringraft/ringraft/internal/op/compat"
)

// A group's share is its part of the cluster's memory, or of a quota. At first it is in proportion to the group's slots. But data is not:
// a hash tag or a long list lies in one slot. So the parts of a split group divide its shares by what they hold:
//
//  1. Just after the split, both halves keep the limits of the whole. The child is marked Undivided.
//  2. Each half drops the other's records, and reports its size.
//  3. The meta leader proposes a [Division]. See division.go.
//
// Beyond its shares, any group can borrow what others leave free. See loans.go.
//
// This file has what the map stores, and what all replicas compute from it. See docs/decisions/0096-memory-of-nodes.md.

const (
	// slotShare is the share of one slot, and wholeShare that of the cluster.
	slotShare  = 256
	wholeShare = Slots * slotShare
	// leastQuotaPart: a group keeps one part in so many of its even share of a quota. Otherwise it could not cache a single key.
	leastQuotaPart = 8
)

// Shares are a group's shares, in units of 2^-20. Those that are missing or 0 follow from its slots.
type Shares struct {
	Memory int64            `codec:"memory,omitempty"`
	Quotas map[string]int64 `codec:"quotas,omitempty"` // by prefix
}

// Division gives some groups new shares or new loans, or the cluster a new [Map.Bonus].
type Division struct {
	Epoch  uint64        `codec:"epoch"` // of the map that it was planned for
	Groups []GroupShares `codec:"groups"`
	Loans  []GroupShares `codec:"loans,omitempty"`
	Bonus  *int64        `codec:"bonus,omitempty"`
}

// GroupShares are the new shares of a group.
type GroupShares struct {
	Group  uint64 `codec:"group"`
	Shares Shares `codec:"shares"`
}

// WithDivision applies a division, unless the map has changed since it was planned.
func (m Map) WithDivision(d Division) Map {
	if d.Epoch != m.Epoch {
		return m
	}
	m.Groups = slices.Clone(m.Groups)
	for _, g := range d.Groups {
		if i, found := m.Groups.find(g.Group); found {
			m.Groups[i].Shares = &g.Shares
			m.Groups[i].Undivided = false
		}
	}
	for _, g := range d.Loans {
		if i, found := m.Groups.find(g.Group); found {
			m.Groups[i].Loans = g.Shares.orNil()
		}
	}
	if d.Bonus != nil {
		m.Bonus = *d.Bonus
	}
	m.Epoch++
	return m
}

// SharesRoom reports whether the map has split groups, whose shares a [Division] may change.
func (m Map) SharesRoom() bool {
	return compat.At(m.FeatureLevel).Routine && m.Divided != 0 && (m.sized() || slices.ContainsFunc(m.Rules, rulematch.DividesQuota))
}

// shares returns a copy of the group's stored shares.
func (g Group) shares() Shares { return g.Shares.clone() }

// clone returns a copy whose Quotas are not nil. s may be nil.
func (s *Shares) clone() Shares {
	shares := Shares{Quotas: map[string]int64{}}
	if s != nil {
		shares.Memory = s.Memory
		maps.Copy(shares.Quotas, s.Quotas)
	}
	return shares
}

func (s Shares) orNil() *Shares {
	if s.Memory == 0 && len(s.Quotas) == 0 {
		return nil
	}
	return &s
}

// part returns the shares for some of a group's slots. s may be nil.
func (s *Shares) part(slots, of int64) *Shares {
	if s == nil {
		return nil
	}
	part := &Shares{Memory: scaleSigned(s.Memory, slots, of), Quotas: map[string]int64{}}
	for prefix, share := range s.Quotas {
		part.Quotas[prefix] = scaleSigned(share, slots, of)
	}
	return part
}

// memoryShares returns each group's share of the memory, and the largest. Undivided halves count as one group for that.
func (m Map) memoryShares() (shares map[uint64]int64, largest int64) {
	shares = m.Slots.evenShares()
	largest = slotShare
	for _, g := range m.Groups {
		if g.Shares != nil && g.Shares.Memory > 0 && m.Settings.Automatic {
			shares[g.ID] = g.Shares.Memory
		}
		if g.Undivided {
			largest = max(largest, shares[g.ID]+shares[g.Parent])
		}
	}
	for _, share := range shares {
		largest = max(largest, share)
	}
	return shares, largest
}

// QuotasOf returns a group's part of each rule's quota with its loan, in bytes. It returns nil if they all follow from its slots.
func (m Map) QuotasOf(group uint64) (quotas []int64) {
	g, _ := m.Group(group)
	other := m.Groups.otherHalf(group)
	loans := m.Groups.loansOf(group).Quotas
	if other == noGroup && len(g.shares().Quotas) == 0 && len(loans) == 0 {
		return nil
	}
	even := m.Slots.evenShares()
	for _, r := range m.Rules {
		quota := r.MaxBytes
		if rulematch.DividesQuota(r) {
			share := m.Groups.quotaShare(group, r.Prefix, even) + m.Groups.quotaShare(other, r.Prefix, even)
			share = max(share, even[group]/leastQuotaPart) + loans[r.Prefix] + m.Groups.loansOf(other).Quotas[r.Prefix]
			quota = scaleUp(r.MaxBytes, max(share, 1), wholeShare)
		}
		quotas = append(quotas, quota)
	}
	return quotas
}

// withoutStaleShares drops the shares and loans of quotas that are gone.
func (m Map) withoutStaleShares() Map {
	current := func(stored *Shares) Shares {
		shares := stored.clone()
		maps.DeleteFunc(shares.Quotas, func(prefix string, _ int64) bool {
			r, _ := m.Rule(prefix)
			return r.MaxBytes == 0
		})
		return shares
	}
	m.Groups = slices.Clone(m.Groups)
	for i, g := range m.Groups {
		if g.Shares != nil {
			m.Groups[i].Shares = new(current(g.Shares))
		}
		m.Groups[i].Loans = current(g.Loans).orNil()
	}
	return m
}

func (g Group) checkShares() error {
	if !g.Shares.within(0, wholeShare) {
		return refuse("shares", "those of group %d must lie between 0 and %d", g.ID, wholeShare)
	}
	if !g.Loans.within(-wholeShare, wholeShare) {
		return refuse("loans", "those of group %d must lie between %d and %d", g.ID, -wholeShare, wholeShare)
	}
	return nil
}

func (s *Shares) within(least, most int64) bool {
	if s == nil {
		return true
	}
	all := append(slices.Collect(maps.Values(s.Quotas)), s.Memory)
	return least <= slices.Min(all) && slices.Max(all) <= most
}

// scale returns n*part/whole, or the highest int64 if that is lower. No argument is negative.
func scale(n, part, whole int64) int64 {
	high, low := bits.Mul64(uint64(n), uint64(part))
	if high >= uint64(whole) {
		return math.MaxInt64
	}
	quotient, _ := bits.Div64(high, low, uint64(whole))
	return int64(min(quotient, math.MaxInt64))
}

// scaleUp is scale, but rounds up.
func scaleUp(n, part, whole int64) int64 {
	down := scale(n, part, whole)
	if down*whole == n*part { // both sides overflow alike
		return down
	}
	return down + 1
}

// scaleSigned is scaleUp for an n that may be negative.
func scaleSigned(n, part, whole int64) int64 {
	if n < 0 {
		return -scale(-n, part, whole)
	}
	return scaleUp(n, part, whole)
}
