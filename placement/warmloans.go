package placement

import (
	"math"
	"slices"

	"github.com/ringraft/ringraft/internal/data/recency"
)

// This file lets the groups with the oldest keys give way in a full pool. One LRU list over all groups would keep the most recently used
// bytes. Those are the warm ones. A group whose warm bytes do not fit into its share gets a larger guarantee, and the others smaller ones.
//
// The guarantees stay as they are while each lies between two multiples of the warm bytes. So an evenly used cache has no loans, and
// an unevenly used one seldom changes its map.
//
// Doubt changes nothing: bytes that may be warm keep the room that they have, but get no more.

const (
	// warmPart is how much of a pool's room for evictable records counts as warm. A pool with fewer of them has no cold ones.
	warmPart = 3.0 / 4
	// crowdedFill is how full a pool is before lenders get lower limits.
	crowdedFill = 7.0 / 8
	// A new guarantee is usualMargin times the warm bytes. It is renewed below leastMargin times, and above mostMargin times.
	leastMargin, usualMargin, mostMargin = 17.0 / 16, 5.0 / 4, 3.0 / 2
	// warmStep is the least part of its share by which a guarantee changes.
	warmStep = 1.0 / 16
	// coldPart is the part of its share that a group keeps however old its keys are, so that a large value still fits.
	coldPart = 1.0 / 4
	// volatilePart: the default policy spares keys without a deadline while those with one have more than this part of a pool.
	volatilePart = 1.0 / 4
)

// warmth is what one account has in a full pool. All numbers are shares.
type warmth struct {
	*account
	base   float64 // its guarantee without regard to use
	warm   float64 // at most
	proven float64 // the part of warm that is certain
	spared float64 // beside kept, and not to be taken whatever its age
}

// need returns the room for its warm bytes with a margin. Its kept and spared ones get that too, as far as the base allows.
func (w warmth) need(margin float64) float64 {
	claimed := w.kept + margin*w.proven
	held := min(w.kept+margin*w.warm, w.limit)
	own := min(max(margin*(w.kept+w.spared+w.warm), w.share*coldPart), w.base)
	return max(claimed, held, own)
}

// suffices reports whether a guarantee may stay.
func (w warmth) suffices(guarantee float64) bool {
	justified := w.need(usualMargin) > w.base && guarantee <= w.need(mostMargin)
	return guarantee >= w.need(leastMargin) && (guarantee <= w.base || justified)
}

// isWorthChanging reports whether the step to the next guarantee is large, or ends a loan.
func (w warmth) isWorthChanging(current, next float64) bool {
	return math.Abs(next-current) > w.share*warmStep || current > w.base && next <= w.base
}

// correctByUse corrects the guarantees of a pool by the use of its records, and returns what they leave of the unassigned memory.
func (p loanPool) correctByUse(bases []float64, unassigned float64) (guaranteed []float64, left float64) {
	all := p.warmths(bases, unassigned)
	if all == nil {
		return bases, unassigned
	}
	guaranteed, left = currentGuarantees(all, unassigned)
	next, nextLeft := newGuarantees(all, unassigned)
	for i, w := range all {
		if !w.suffices(guaranteed[i]) && w.isWorthChanging(guaranteed[i], next[i]) {
			return next, nextLeft
		}
	}
	return guaranteed, left
}

// warmths returns nil unless the pool is nearly full, and all its accounts are measured.
func (p loanPool) warmths(bases []float64, unassigned float64) (all []warmth) {
	if !p.byUse || slices.ContainsFunc(p.accounts, func(a *account) bool { return !a.measured }) {
		return nil
	}
	size := unassigned
	var used, evictable, volatile float64
	var profiles []recency.Profile
	hasGivenWay := false
	for i, a := range p.accounts {
		size += bases[i]
		used += a.used
		evictable += float64(a.uses.Bytes())
		volatile += float64(a.uses.Volatile)
		profiles = append(profiles, a.uses.Latest())
		hasGivenWay = hasGivenWay || a.limit < bases[i]-a.share*loanTolerance
	}
	warm := (size - used + evictable) * warmPart
	isCrowded := used >= size*crowdedFill || hasGivenWay
	if warm <= 0 || evictable < warm || !isCrowded {
		return nil
	}
	for i, newest := range recency.Newest(profiles, warm) {
		all = append(all, newWarmth(p.accounts[i], bases[i], newest, volatile > size*volatilePart))
	}
	return all
}

// newWarmth takes the account's part of the pool's newest bytes. Bytes that its report does not describe are spared.
func newWarmth(a *account, base, newest float64, sparesPersistent bool) warmth {
	w := warmth{account: a, base: base}
	w.warm = max(newest, float64(a.uses.Read))
	w.proven = min(newest, float64(a.uses.Dated.Bytes()))
	w.spared = max(a.used-a.kept-float64(a.uses.Bytes()), 0)
	if sparesPersistent {
		w.spared += float64(a.uses.Persistent)
	}
	return w
}

// currentGuarantees derives them from the limits. A borrower is sure of what lenders have given up, but not of what they leave free.
func currentGuarantees(all []warmth, unassigned float64) (guaranteed []float64, left float64) {
	var wishes []wish
	for _, w := range all {
		wishes = append(wishes, wish{base: w.base, wanted: w.limit})
	}
	return grant(wishes, unassigned)
}

// newGuarantees takes what some accounts need beyond their bases from the cold records of the others.
func newGuarantees(all []warmth, unassigned float64) (guaranteed []float64, left float64) {
	var wishes []wish
	for _, w := range all {
		wishes = append(wishes, wish{base: w.base, wanted: w.need(usualMargin)})
	}
	return grant(wishes, unassigned)
}
