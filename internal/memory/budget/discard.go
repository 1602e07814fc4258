package budget

// Discardable is a [Part] that its connection can do without, such as the names of the keys that a client caches. The budget takes it
// back before it evicts records or closes a connection.
type Discardable struct{ part Part }

// NewDiscardable replaces the account's earlier one, which must be empty. A review calls discard, which must not wait for memory.
func (a *Account) NewDiscardable(discard func()) Discardable {
	if a != nil {
		a.discard.Store(&discard)
	}
	return Discardable{Part{Account: a}}
}

// Set is [Part.Set].
func (d *Discardable) Set(n int) {
	before := d.part.charged
	d.part.Set(n)
	if d.part.Account != nil && d.part.charged != before {
		d.part.Account.discardable.Store(d.part.charged)
	}
}

// discardUntil takes discardable memory back, the largest part first. It asks each holder at most once in a review.
func (r *review) discardUntil(fits func() bool) {
	for {
		h := r.mostDiscardable()
		if h == nil || fits() {
			return
		}
		discard := *h.account.discard.Load()
		discard()
		h.discardable = 0
		h.measure()
	}
}

// mostDiscardable returns nil if there is nothing to discard.
func (r *review) mostDiscardable() (found *holder) {
	var most int64
	for _, h := range r.holders {
		if h.discardable > most {
			found = h
			most = h.discardable
		}
	}
	return found
}
