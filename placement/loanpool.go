package placement

import "github.com/ringraft/ringraft/internal/data/recency"

// This file divides the free memory of one node, or the free part of one quota, among the groups that need more than their shares.

const (
	// loanReserve is the part of its share that a group keeps out of new loans. So a cache that is nearly full everywhere has none.
	loanReserve = 1.0 / 16
	// loanTolerance is the part of its share by which a lender's limit may exceed its guarantee. Otherwise each write of a borrower that
	// cannot evict would change the map.
	loanTolerance = 1.0 / 64
	// loanGrowth is by which factor a borrower can grow before it needs the next loan.
	loanGrowth = 8
)

// account is one group's use of the memory, or of a quota. All numbers are shares.
type account struct {
	share    float64
	limit    float64 // with the current loan
	used     float64
	kept     float64 // the part of used that is never evicted
	measured bool    // otherwise used is an estimate
	planned  float64 // the lowest limit that a pool has allowed

	uses recency.Summary // of what is not kept
}

// loanPool has accounts whose records must fit into the sum of their shares.
type loanPool struct {
	accounts   []*account
	unassigned float64 // memory of a node beyond these shares
	reserve    float64 // see loanReserve
	byUse      bool    // the accounts with the oldest keys give way
}

// guarantees returns what each account can use whatever the others do. That is its share, unless borrowed memory holds records that
// cannot be evicted, or that are in use (warmloans.go). unassigned is what these leave of the pool's.
func (p loanPool) guarantees() (guaranteed []float64, unassigned float64) {
	var wishes []wish
	for _, a := range p.accounts {
		wishes = append(wishes, wish{base: a.share, wanted: max(a.kept, a.share*p.reserve)})
	}
	guaranteed, unassigned = grant(wishes, p.unassigned)
	return p.correctByUse(guaranteed, unassigned)
}

// wish is what an account has, and what it wants to have at least.
type wish struct{ base, wanted float64 }

// grant meets the wishes from the unassigned memory, and then from those who have more than they want. left is the rest of the former.
func grant(wishes []wish, unassigned float64) (guaranteed []float64, left float64) {
	var excess, available float64
	for _, w := range wishes {
		excess += max(w.wanted-w.base, 0)
		available += max(w.base-w.wanted, 0)
	}
	granted := fraction(available+unassigned, excess)
	taken := fraction(excess-unassigned, available)
	for _, w := range wishes {
		guaranteed = append(guaranteed, w.base+granted*max(w.wanted-w.base, 0)-taken*max(w.base-w.wanted, 0))
	}
	return guaranteed, max(unassigned-excess, 0)
}

// overcommitted reports whether the current loans exceed what the lenders have free.
func (p loanPool) overcommitted() bool {
	guaranteed, free := p.guarantees()
	for i, a := range p.accounts {
		free -= max(a.limit-guaranteed[i], 0)
		if a.limit > a.share {
			continue
		}
		if a.limit > guaranteed[i]+a.share*loanTolerance {
			return true
		}
		free += max(guaranteed[i]-a.used, 0)
	}
	return free < 0
}

// growth returns by which factor all accounts can grow together. If they are equally full, none needs a loan for that.
func (p loanPool) growth() float64 {
	size := p.unassigned
	var used float64
	for _, a := range p.accounts {
		if !a.measured {
			return 1
		}
		size += a.share
		used += a.used
	}
	return min(max(size/max(used, 1), 1), loanGrowth)
}

// plan lowers the planned limits to what the pool allows. Borrowers keep what they use while it fits, and divide the rest for their growth.
func (p loanPool) plan() {
	guaranteed, unassigned := p.guarantees()
	growth := p.growth()
	debtOf := func(i int) float64 { return max(p.accounts[i].used-guaranteed[i], 0) }
	demandOf := func(i int) float64 { return max(p.accounts[i].used*growth-guaranteed[i], 0) - debtOf(i) }
	var debt, demand, free, lendable float64
	for i, a := range p.accounts {
		debt += debtOf(i)
		demand += demandOf(i)
		free += max(guaranteed[i]-a.used, 0)
		if demandOf(i) == 0 {
			lendable += max(guaranteed[i]-a.used-a.share*p.reserve, 0)
		}
	}
	renewed := 1.0
	if debt > unassigned+free {
		renewed = fraction(unassigned+(free+lendable)/2, debt) // with half of the reserve, or each write of a lender would change the map
	}
	granted := fraction(unassigned+lendable-debt, demand)
	for i, a := range p.accounts {
		a.planned = min(a.planned, guaranteed[i]+renewed*debtOf(i)+granted*demandOf(i))
	}
}

// fraction returns part/whole, but at least 0 and at most 1.
func fraction(part, whole float64) float64 {
	if part <= 0 {
		return 0
	}
	return part / max(part, whole)
}
