package budget

import "github.com/ringraft/ringraft/internal/memory/claim"

// Records are evicted only for a request whose claim has passed. A review asks the waiter for it, since few requests ever get that far.

// check returns why the request will be refused, or nil.
func (a *Account) check(c claim.Claim) error {
	if c.Refusal != nil {
		return c.Refusal
	}
	a.owner.Store(&c.Owner)
	return a.node.budget.Node.CheckQuotas(c)
}

func (a *Account) ownerKey() []byte {
	if key := a.owner.Load(); key != nil {
		return *key
	}
	return nil
}

// mayEvict reports whether the waiter's claim has passed. Otherwise it asks for it.
func (w *waiter) mayEvict() bool {
	if w.claim == nil || w.approved.Load() {
		return true
	}
	w.asked.Send()
	return false
}

// presentClaim runs on the goroutine of the request.
func (w *waiter) presentClaim() {
	if w.approved.Load() {
		return
	}
	if err := w.seat.account.check(w.claim()); err != nil {
		w.finish(&Shortage{Final: true, Refusal: err})
		return
	}
	w.approved.Store(true)
	w.seat.budget.queue.wake()
}

// Admit must be called before a write of over LongValue bytes is sent to its groups. Their replicas evict for such a write while it
// arrives, and check its quotas only at the end. The error is that of the quota or of the claim.
func (a *Account) Admit(c claim.Claim) error {
	if !a.hasNode() || c.Bytes() <= LongValue {
		return nil
	}
	if err := a.check(c); err != nil {
		return err
	}
	a.node.budget.Node.EvictOwn(c.Owner, c.Bytes()+a.node.budget.Lent())
	return nil
}

func (a *Account) hasNode() bool { return a != nil && a.node != nil && a.node.budget.Node != nil }
