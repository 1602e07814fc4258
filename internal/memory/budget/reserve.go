package budget

import (
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/ringraft/ringraft/internal/memory/claim"
)

// This file has the ways in which a request asks for memory.

// MaxWait is how long a request waits for memory at most.
const MaxWait = 30 * time.Second

// Shortage is the refusal of memory.
type Shortage struct {
	Wanted  int64 // bytes
	Final   bool  // waiting would not help: Limit is all there is
	Limit   int64
	Refusal error // if not nil, it replaces the numbers
	whose   string
}

func (s *Shortage) Unwrap() error { return s.Refusal }

func (s *Shortage) Error() string {
	if s.Refusal != nil {
		return s.Refusal.Error()
	}
	remedy := "raise --memory or --client-memory"
	if s.whose != "" {
		remedy = "raise --max-memory for " + s.whose
	}
	if s.Final {
		return fmt.Sprintf("the request needs %d bytes of this node's memory, and the limit is %d; send or ask for less at once, or %s", s.Wanted, s.Limit, remedy)
	}
	return fmt.Sprintf("the request needs %d bytes of this node's memory, which other requests hold; try again, or %s", s.Wanted, remedy)
}

// IsFinal reports whether an error is a shortage that waiting would not end.
func IsFinal(err error) bool {
	shortage, isShortage := errors.AsType[*Shortage](err)
	return isShortage && shortage.Final
}

// TryReserve reserves n more bytes if there is plenty of memory. It does not block, so the caller may hold locks.
func (a *Account) TryReserve(n int) (reserved bool) {
	if a == nil {
		return true
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, s := range a.seats() {
		if s != nil && !s.coversLocked(int64(n)) {
			return false
		}
	}
	a.beginRequestLocked()
	for _, s := range a.seats() {
		if s != nil {
			s.grantLocked(int64(n), a.presentPurpose())
		}
	}
	return true
}

func (s *seat) coversLocked(n int64) bool {
	lacks := s.lacksLocked(n)
	return lacks == 0 || s.budget.hasPlenty(lacks)
}

// beginRequestLocked gives the request its place in the queue, unless it has one.
func (a *Account) beginRequestLocked() (isNew bool) {
	if a.ticket.Load() != 0 {
		return false
	}
	ticket := int64(1)
	if a.node != nil {
		ticket = a.node.budget.queue.tickets.Add(1)
	}
	a.ticket.Store(ticket)
	return true
}

// Await reserves n more bytes until the end of the request, and waits for its turn if need be. The error is a *Shortage.
func (a *Account) Await(n int) error { return a.AwaitAs(a.presentPurpose(), n, nil) }

// AwaitAs is Await for a purpose. It calls describe before anything is evicted for the request. describe may be nil.
func (a *Account) AwaitAs(p Purpose, n int, describe func() claim.Claim) error {
	return a.await(n, reservation, p, describe)
}

// EvictableFor returns how many bytes a request may evict that stores so many.
func EvictableFor(stored int) int64 { return int64(stored + stored/4) }

// AwaitEvicting is AwaitAs for a request that has been found to change records. It is refused if it would evict over so many bytes.
func (a *Account) AwaitEvicting(n int, evictable int64, describe func() claim.Claim) error {
	err := a.AwaitAs(Computing, n, nil)
	shortage, refused := errors.AsType[*Shortage](err)
	if !refused || !shortage.Final {
		return err
	}
	if shortage.Wanted-shortage.Limit <= evictable {
		return a.AwaitAs(Changing, n, describe)
	}
	if describe != nil && a.hasNode() { // more memory would not help against a quota
		shortage.Refusal = a.check(describe())
	}
	return shortage
}

// AwaitWithinLimit is Await for a client that has not logged in. It gets none of the records' memory.
func (a *Account) AwaitWithinLimit(n int) error {
	return a.await(n, strangersReservation, Holding, nil)
}

func (a *Account) await(n int, kind waitKind, p Purpose, describe func() claim.Claim) error {
	if a == nil {
		return nil
	}
	a.mu.Lock()
	isNew := a.beginRequestLocked()
	a.mu.Unlock()
	trying := a.trying.Load()
	if d := a.detached.Load(); d != nil {
		trying = false
		describe = d.claim
	}
	deadline := time.Now().Add(MaxWait)
	for _, s := range a.seats() {
		granted := s.tryGrant(int64(n), p)
		if granted {
			continue
		}
		w := &waiter{seat: s, kind: kind, purpose: p, bytes: int64(n), ticket: a.ticket.Load(), continues: !isNew, trying: trying, claim: describe}
		if err := w.wait(deadline); err != nil {
			a.denied.Store(a.Held() + int64(n))
			return err
		}
	}
	if n > 2*Allowance && a.node != nil {
		a.node.budget.awaitCollection(n, a.interruption())
	}
	return nil
}

// tryGrant returns the unused reservation if it fails, because the request may wait for long.
func (s *seat) tryGrant(n int64, p Purpose) (granted bool) {
	if s == nil {
		return true
	}
	s.account.mu.Lock()
	defer s.account.mu.Unlock()
	if s.coversLocked(n) {
		s.grantLocked(n, p)
		return true
	}
	if !s.account.trying.Load() {
		s.reserveLocked(0)
	}
	return false
}

// Try calls run, in which Await waits for no other request. That is for a request that holds keys, which the others may be waiting for.
// If it has lacked memory, Try returns how many bytes the account would have held.
func (a *Account) Try(run func()) (needed int64) {
	if a == nil {
		run()
		return 0
	}
	a.denied.Store(0)
	nested := a.trying.Swap(true)
	run()
	a.trying.Store(nested)
	return a.denied.Load()
}

// detachment has the arguments of Detach.
type detachment struct {
	done  <-chan struct{}
	owner []byte
}

func (d *detachment) claim() claim.Claim { return claim.Claim{Owner: d.owner, Uncertain: true} }

// Detach calls run for a request that outlasts its connection, and so cannot start again. Its Await waits even within Try, and done takes
// the place of Interrupt. Keys under the rule of owner are evicted first.
func (a *Account) Detach(done <-chan struct{}, owner []byte, run func()) {
	if a != nil {
		a.detached.Store(&detachment{done: done, owner: owner})
		defer a.detached.Store(nil)
	}
	run()
}

func (a *Account) interruption() <-chan struct{} {
	if d := a.detached.Load(); d != nil {
		return d.done
	}
	return a.interrupted
}

// SetSource says how many bytes of records the request reads. Evicting them would not help it.
func (a *Account) SetSource(bytes int) {
	if a != nil {
		a.source.Store(int64(bytes))
	}
}

// Keep sets the reservation to what the account holds now.
func (a *Account) Keep() {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.beginRequestLocked()
	for _, s := range a.seats() {
		s.reserveLocked(a.held.Load())
	}
}

// EndRequest returns the unused reservation. The next one joins the end of the queue.
func (a *Account) EndRequest() {
	if a != nil && a.ticket.Load() != 0 {
		a.endRequest()
	}
}

func (a *Account) endRequest() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.ticket.Store(0)
	a.source.Store(0)
	a.owner.Store(nil)
	for _, s := range a.seats() {
		s.reserveLocked(0)
	}
}

// Crowded reports whether the connection must call AwaitRoom before its next request.
func (a *Account) Crowded() bool {
	return a.held.Load() > Allowance && (a.node.crowded() || a.user.Load().crowded())
}

func (s *seat) crowded() bool {
	return s != nil && s.charged.Load()-s.granted.Load() > Allowance && s.budget.exceeded()
}

// AwaitRoom waits until the budget is no longer exceeded, or the account has returned its memory.
func (a *Account) AwaitRoom() { a.awaitCrowded(backpressure) }

func (a *Account) awaitCrowded(kind waitKind) {
	deadline := time.Now().Add(MaxWait)
	for _, s := range a.seats() {
		if s.crowded() {
			w := &waiter{seat: s, kind: kind}
			_ = w.wait(deadline) // after that, one more request may run
		}
	}
}

// FileFor returns a temporary file for a value of n bytes, if the value would not fit into memory without eviction. Otherwise, and if the
// disk has no room either, it returns nil.
func (a *Account) FileFor(n int) *os.File {
	if !a.hasNode() {
		return nil
	}
	for _, s := range a.seats() {
		if s == nil {
			continue
		}
		room := a.presentPurpose().room(s.budget.room())
		if a.Held()+int64(n) > s.budget.Limit()/4+room.Spare+room.Working {
			file, _ := a.node.budget.Node.TempFile(int64(n))
			return file
		}
	}
	return nil
}

// TempFile returns a temporary file, if the node's disk has room for n bytes.
func (a *Account) TempFile(n int) (*os.File, error) {
	if !a.hasNode() {
		return nil, errors.ErrUnsupported
	}
	return a.node.budget.Node.TempFile(int64(n))
}
