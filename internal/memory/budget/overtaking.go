package budget

// A request that fits overtakes the first waiter as long as that waits for earlier requests, whose clients may be slow. Once only those
// that have overtaken it are in its way, no further one does. So it cannot starve.

// overtaking has the tickets of a request, and of the waiter that it has passed.
type overtaking struct{ ticket, of int64 }

func (r *review) mayOvertake(w *waiter, present *ledger) bool {
	h := r.holders[w.seat]
	switch {
	case h.request > 0 && h.passed.ticket == w.ticket: // it must finish to return its memory
		return true
	case h.request > 0 && h.request == present.largest: // the others wait for this connection
		return false
	}
	return r.firstIsHeldUp()
}

// firstIsHeldUp reports whether the first waiter would lack memory even if nobody had overtaken it.
func (r *review) firstIsHeldUp() bool {
	if r.heldUp != nil {
		return *r.heldUp
	}
	first := r.blocked[0]
	withoutOvertakers := func(h *holder) int64 {
		if h.passed.of == first.ticket {
			return h.request
		}
		return 0
	}
	fits := r.ledger(withoutOvertakers, everybody).admits(r.holders[first.seat], first.lacks(), r.roomAfterEviction(first))
	r.heldUp = new(!fits)
	return *r.heldUp
}
