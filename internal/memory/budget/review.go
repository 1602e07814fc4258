package budget

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// A review grants memory to the waiters in their order, but see overtaking.go. If the next one cannot go on, it tries these remedies, the
// mildest first:
//
//  1. Wait for the running requests.
//  2. Take back discardable memory.
//  3. Evict records, as far as the waiter's purpose allows that (purpose.go).
//  4. Close the connections of stalled clients.
//  5. Refuse younger waiters that hold memory. That is only needed for a request that takes over half of all memory.

// review is one look at a budget.
type review struct {
	budget  *Budget
	room    Room
	holders map[*seat]*holder // waiters, and seats beyond their Allowance
	idle    int64             // bytes of the other seats
	shared  int64
	blocked []*waiter // by ticket
	heldUp  *bool     // see firstIsHeldUp; nil until that is called
}

// review reports whether memory is still short.
func (b *Budget) review(waiters []*waiter, shortSince time.Time) (short bool) {
	r := review{budget: b, room: b.room(), holders: map[*seat]*holder{}}
	r.observe(waiters, shortSince)
	r.grant(waiters)
	loan := r.noteBorrower()
	if len(r.blocked) > 0 {
		awaited := r.loanFor(r.nextWaiter())
		if awaited.Bytes > loan.Bytes {
			loan = awaited
		}
	}
	r.enforceLimit()
	b.loan.Store(&loan)
	if loan.Bytes > r.room.Spare && r.room.Evictable > 0 {
		b.Node.Evict()
	}
	for _, w := range waiters {
		if w.kind == pacing || w.kind == backpressure && !w.seat.crowded() {
			w.finish(nil)
		}
	}
	return b.Waiting() > 0 || b.borrower.Load() != nil || loan.Bytes > 0 || b.exceeded()
}

func (r *review) observe(waiters []*waiter, shortSince time.Time) {
	now := time.Now()
	for _, w := range waiters {
		if w.reserves() {
			r.holders[w.seat] = w.seat.observe(true, now, shortSince)
		}
	}
	var large []*seat
	r.budget.mu.Lock()
	for s := range r.budget.seats {
		switch {
		case r.holders[s] != nil:
		case s.charged.Load()+s.account.pinned.Load() > Allowance:
			large = append(large, s)
		default:
			s.clock = progressClock{}
			r.idle += s.charged.Load()
		}
	}
	r.budget.mu.Unlock()
	for _, s := range large {
		r.holders[s] = s.observe(false, now, shortSince)
	}
	r.shared = r.budget.shared.Load()
}

// ledger adds up a forecast. Shared memory stays as far as some holders keep it.
func (r *review) ledger(returned forecast, keepsShared func(*holder) bool) *ledger {
	l := &ledger{limit: r.budget.Limit(), returned: returned, used: r.idle}
	var pinned int64
	for _, h := range r.holders {
		l.count(h, 1)
		if keepsShared(h) {
			pinned += h.pinned
		}
	}
	l.used += min(pinned, r.shared)
	return l
}

func (r *review) present() *ledger { return r.ledger(atPresent, everybody) }

func (r *review) drained() *ledger   { return r.ledger(afterDraining, stalledAndOpen) }
func (r *review) unstalled() *ledger { return r.ledger(withoutStalled, nobody) }

func stalledAndOpen(h *holder) bool { return h.stalled && !h.leaving }
func everybody(*holder) bool        { return true }
func nobody(*holder) bool           { return false }

// spareFor returns the spare memory that counts if the largest request has so many bytes.
func (r *review) spareFor(largest int64) int64 {
	if !r.room.Assumed {
		return r.room.Spare
	}
	return min(max(largest-(r.budget.Limit()-r.idle)/2, 0), r.room.Spare)
}

// roomFor returns the memory outside the budget that a waiter can have now, and that it can have at best.
func (r *review) roomFor(w *waiter, largest int64) (now, best Room) {
	if w.kind == strangersReservation {
		return Room{}, Room{}
	}
	best = w.purpose.room(r.room)
	best.Spare = r.spareFor(largest)
	best.Evictable = max(best.Evictable-w.seat.account.source.Load(), 0)
	return Room{Spare: best.Spare, Working: best.Working}, best
}

// roomAfterEviction returns the memory outside the budget that a blocked waiter can expect. Records are evicted only for what its request
// would lack if it were the only one. A value that will take their place also gets the room that others hold, up to its size and the margin.
// Further unreserved memory must go instead, because it may grow into whatever eviction frees.
func (r *review) roomAfterEviction(w *waiter) Room {
	h := r.holders[w.seat]
	wanted := h.bytes - h.unsent + w.lacks()
	_, room := r.roomFor(w, wanted)
	mostSpare := wanted - r.limitIfAlone(w) - room.Working
	if mostSpare > 0 {
		mostSpare += margin(r.budget.Limit())
	}
	if w.purpose == Storing {
		mostSpare = max(mostSpare, max(wanted, r.largestValue())+margin(r.budget.Limit())-r.room.Deficit)
	}
	room.Evictable = min(room.Evictable, max(mostSpare-room.Spare, 0))
	return room
}

// limitIfAlone returns how much of the budget a waiter could have if no other request ran. A detached one waits in the middle of its run,
// so it cannot count on the node's own accounts: one of them has the memory of its script.
func (r *review) limitIfAlone(w *waiter) int64 {
	limit := r.budget.Limit() - r.idle
	if w.seat.account.detached.Load() == nil {
		return limit
	}
	for _, h := range r.holders {
		if h.account.end == nil && h.seat != w.seat {
			limit -= h.bytes - afterDraining(h)
		}
	}
	return limit
}

// largestValue returns the bytes of the largest request that stays, and has no working memory.
func (r *review) largestValue() (bytes int64) {
	for _, h := range r.holders {
		if !h.working.Load() {
			bytes = max(bytes, h.request-afterDraining(h))
		}
	}
	return bytes
}

// margin returns by how many bytes unreserved memory may exceed a limit.
func margin(limit int64) int64 { return limit / 8 }

// grant ends the waits that can end now.
func (r *review) grant(waiters []*waiter) {
	l := r.present()
	for _, w := range waiters {
		if !w.reserves() {
			continue
		}
		h := r.holders[w.seat]
		n := w.lacks()
		hasTurn := len(r.blocked) == 0 || w.continues && h.request == l.largest && h.request > 0
		wanted := h.bytes - h.unsent + n
		room, best := r.roomFor(w, max(wanted, l.largest))
		most := r.limitIfAlone(w) + best.Spare + best.Evictable + best.Pending + best.Working
		isSmall := l.admitsAsSmall(h, n)
		switch {
		case isSmall, l.admits(h, n, room) && (hasTurn || r.mayOvertake(w, l)):
			if !hasTurn {
				h.passed = overtaking{ticket: w.ticket, of: r.blocked[0].ticket}
			}
			l.count(h, -1)
			*h = holder{
				seat: h.seat, bytes: h.bytes + n, request: h.request + n,
				unsent: h.unsent, pinned: h.pinned, discardable: h.discardable, leaving: h.leaving,
			}
			l.count(h, 1)
			if l.used > l.limit && h.request == l.largest {
				r.budget.borrower.Store(h.seat) // first, so that the budget never looks exceeded
			}
			if !isSmall { // the excess is that of others
				h.borrowed.Store(max(h.borrowed.Load(), l.excess(0)-room.Working))
			}
			w.finish(nil)
		case wanted > most && !l.isSmall(wanted):
			h.waits = false
			w.finish(&Shortage{Wanted: wanted, Final: true, Limit: max(most, 0), whose: r.budget.Whose})
		case w.trying:
			h.waits = false
			w.finish(w.shortage())
		default:
			r.blocked = append(r.blocked, w)
		}
	}
}

// noteBorrower returns what part of the records' share the largest request uses.
func (r *review) noteBorrower() Loan {
	l := r.present()
	h := r.heaviest(func(h *holder) int64 { return h.request })
	if h == nil || l.used <= l.limit {
		r.budget.borrower.Store(nil)
		return Loan{}
	}
	r.budget.borrower.Store(h.seat)
	loan := min(l.excess(0), h.request)
	if h.working.Load() {
		loan -= r.room.Working
	}
	loan = min(loan, r.borrowed())
	if loan < min(r.room.Deficit, margin(l.limit)) { // it would evict far more than it has taken
		loan = 0
	}
	return Loan{Bytes: max(loan, 0), Owner: h.account.ownerKey()}
}

// borrowed returns how much of the records' share the running requests were granted. Memory that was taken since is no loan.
func (r *review) borrowed() (bytes int64) {
	for _, h := range r.holders {
		bytes = max(bytes, h.borrowed.Load())
	}
	return bytes
}

// loanFor unblocks a waiter, and returns what part of the records' share it awaits.
func (r *review) loanFor(w *waiter) Loan {
	bytes := r.unblock(w)
	if bytes <= 0 {
		return Loan{}
	}
	if bytes > r.room.Spare && r.room.Evictable > 0 {
		approved := w.mayEvict()
		if !approved {
			return Loan{}
		}
	}
	a := w.seat.account
	return Loan{Bytes: bytes, EvictsLong: a.source.Load() <= LongValue || r.holders[w.seat].stuck, Owner: a.ownerKey()}
}

// heaviest returns nil if no holder weighs more than the Allowance.
func (r *review) heaviest(weight func(*holder) int64) (found *holder) {
	most := int64(Allowance)
	for _, h := range r.holders {
		if weight(h) > most {
			found = h
			most = weight(h)
		}
	}
	return found
}

// nextWaiter returns the waiter that will go on first: the largest request, or else the oldest one.
func (r *review) nextWaiter() *waiter {
	l := r.unstalled()
	for _, w := range r.blocked {
		if w.continues && l.largest > 0 && l.requestOf(r.holders[w.seat]) == l.largest {
			return w
		}
	}
	return r.blocked[0]
}

// unblock applies the remedies for a waiter. It returns how many bytes of the records' share that needs.
func (r *review) unblock(w *waiter) (loan int64) {
	h := r.holders[w.seat]
	n := w.lacks()
	room := r.roomAfterEviction(w)
	withoutEviction := room
	withoutEviction.Evictable = 0
	r.discardUntil(func() bool { return r.drained().admits(h, n, withoutEviction) })
	fits := func(l *ledger) bool { return l.admits(h, n, room) }
	r.closeStalled(fits)
	if l := r.drained(); fits(l) {
		return l.excess(n) - room.Working
	}
	if h.stuck {
		r.refuseYounger(w, fits)
	}
	return 0
}

// closeStalled closes the connections of stalled clients, the largest first, if that and nothing else makes something fit.
func (r *review) closeStalled(fits func(*ledger) bool) {
	if !fits(r.unstalled()) {
		return
	}
	expected := forecast(afterDraining)
	if fits(r.ledger(exceptPaused(withoutStalled), nobody)) {
		expected = exceptPaused(afterDraining)
	}
	for !fits(r.ledger(expected, stalledAndOpen)) {
		h := r.heaviest(func(h *holder) int64 {
			if !stalledAndOpen(h) {
				return 0
			}
			return h.bytes + h.pinned
		})
		if h == nil {
			return
		}
		r.close(h, "has stalled with")
	}
}

// refuseYounger ends a deadlock: it refuses the youngest waiters whose memory lets the next one go on.
func (r *review) refuseYounger(next *waiter, fits func(*ledger) bool) {
	var victims []*waiter
	for _, w := range slices.Backward(r.blocked) {
		h := r.holders[w.seat]
		if w.seat != next.seat && h.stuck && !h.leaving && h.request > 0 && !fits(r.unstalled()) {
			h.leaving = true
			victims = append(victims, w)
		}
	}
	helps := fits(r.unstalled())
	for _, w := range victims {
		r.holders[w.seat].leaving = helps
		if helps {
			w.seat.account.Progress(leastProgress) // its client has not stalled
			w.finish(w.shortage())
		}
	}
}

// enforceLimit deals with memory that was taken without a reservation, or that records have taken since.
func (r *review) enforceLimit() {
	withinLimit := func(l *ledger) bool {
		return l.used-l.limit <= min(l.largest, r.room.Working+max(r.spareFor(l.largest), r.borrowed()))
	}
	r.discardUntil(func() bool { return withinLimit(r.present()) })
	r.closeStalled(withinLimit)
	for {
		l := r.ledger(afterClosing, func(h *holder) bool { return !h.leaving })
		outside := r.spareFor(l.largest) + r.room.Working
		if !r.room.Assumed {
			outside = max(outside, min(l.largest, r.borrowed()+r.room.Working)) // its own value may have taken the spare memory
		}
		if l.excess(0) <= margin(l.limit)+outside || r.unreserved() <= margin(l.limit) {
			return
		}
		h := r.heaviest((*holder).unreserved)
		if h == nil {
			return
		}
		r.close(h, "holds most:")
	}
}

// unreserved returns the bytes for which connections can be closed at once. If they are few, the excess is the node's own, as that of its
// scripts. Closing the largest request would not be the remedy then: it is refused at its next step.
func (r *review) unreserved() (bytes int64) {
	for _, h := range r.holders {
		bytes += h.unreserved()
	}
	return bytes
}

// unreserved returns the bytes for which a connection can be closed at once. One message is never too much.
func (h *holder) unreserved() int64 {
	if h.leaving || h.account.end == nil {
		return 0
	}
	return h.bytes - h.request + max(h.pinned-h.account.lastPin.Load(), 0)
}

func (r *review) close(h *holder, fault string) {
	h.leaving = true
	h.account.evict(fmt.Sprintf("%s hold more than the %d bytes of memory that this node has for them, and this connection %s %d bytes",
		cmp.Or(r.budget.Whose, "clients"), r.budget.Limit(), fault, h.bytes+h.pinned))
}
