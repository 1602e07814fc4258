package budget

import "fmt"

// One long value can be larger than the whole budget. So its memory is borrowed from the room that the node's records do not use. A loan
// does not count towards the limit. See docs/decisions/0096-memory-of-nodes.md.

// LongValue is the length in bytes beyond which the memory of a value is borrowed.
const LongValue = 16 << 20

// Shortage is the refusal of memory for a long value.
type Shortage struct {
	Wanted, Limit int64 // bytes
}

func (s *Shortage) Error() string {
	return fmt.Sprintf("a long value needs %d bytes of this node's memory, and the limit is %d now; try again later, remove keys, or raise --memory or --client-memory",
		s.Wanted, s.Limit)
}

// Lent returns the bytes that all accounts have borrowed.
func (b *Budget) Lent() int64 { return b.lent.Load() }

func (b *Budget) spare() int64 {
	if b.Spare == nil {
		return 0
	}
	return max(b.Spare(), 0)
}

// Afford returns a [Shortage] unless the node has memory for a value of n bytes twice: once on its way, and once stored. So it can be read
// again, too. Afford charges nothing.
func (a *Account) Afford(n int64) error {
	if a == nil || a.budget == nil {
		return nil
	}
	b := a.budget
	limit := b.Limit()/2 + b.spare()/2 - b.Lent()
	if n > limit {
		return &Shortage{Wanted: n, Limit: max(limit, 0)}
	}
	return nil
}

// Borrow is Add for a long value. It borrows as much as it can, and charges the rest. It returns a [Shortage] instead if that rest would
// end the account.
func (a *Account) Borrow(n int64) error {
	if a == nil || a.budget == nil || n <= 0 {
		a.Add(n)
		return nil
	}
	b := a.budget
	spare := b.spare()
	b.lending.Lock()
	defer b.lending.Unlock()
	loan := min(n, max(spare-b.Lent(), 0))
	left := max(b.Limit()-b.Used(), b.Limit()/2-a.charged(), 0) // within half of the budget, another account may hold more
	if n-loan > left {
		return &Shortage{Wanted: n, Limit: loan + left}
	}
	a.credit.Store(a.borrowed.Load() + loan)
	a.Add(n)
	return nil
}

// EndCredit lets later memory count towards the limit again, unless the account still holds a long value.
func (a *Account) EndCredit() {
	if a == nil || a.credit.Load() == 0 || a.Held() > LongValue {
		return
	}
	a.credit.Store(0)
	a.add(0)
}

// charged returns the bytes that count towards the limit.
func (a *Account) charged() int64 { return a.held.Load() - a.borrowed.Load() }

// updateLoanLocked returns by how many bytes the loan has grown, now that the account holds so many.
func (a *Account) updateLoanLocked(held int64) (grown int64) {
	grown = min(max(held, 0), a.credit.Load()) - a.borrowed.Load()
	if grown != 0 {
		a.borrowed.Add(grown)
		a.budget.lent.Add(grown)
	}
	return grown
}

// Borrow is Set for a part that gets a long value, see [Account.Borrow].
func (p *Part) Borrow(n int) error {
	rounded := int64(n) / Step * Step
	if err := p.Account.Borrow(rounded - p.charged); err != nil {
		return err
	}
	p.charged = rounded
	return nil
}
