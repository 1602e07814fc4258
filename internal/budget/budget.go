// Package budget limits the memory that all clients together use in a node: unfinished commands,
// queued transactions, names, bodies, and answers that were not read yet.
//
// Each connection has an [Account]. It charges the account before it takes memory. When the budget
// is used up, the connections that hold most are closed, and told why.
package budget

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"time"
)

// Step is the precision, in bytes, of what a [Part] charges. Less than a step is free, so that
// small messages do not touch the shared counter.
const Step = 16 << 10

// Budget is a limit in bytes for all accounts together. A nil budget has no limit.
type Budget struct {
	// Garbage is how many bytes of memory may wait for the garbage collector while the budget is
	// used up. If there is more, Await runs the collector. Zero means no limit. Set it before the
	// first use.
	Garbage int64

	// Whose names the clients of a budget that is for some of them only, for example "the clients of user shop". Set it before the
	// first use.
	Whose string

	// Spare returns how many bytes can be lent for long values, see loans.go. nil lends none. Set it before the first use.
	Spare func() int64

	lending  sync.Mutex // held while a loan is granted
	lent     atomic.Int64
	limit    atomic.Int64
	used     atomic.Int64
	returned atomic.Int64 // large pieces of memory that were not collected yet

	mu         sync.Mutex
	most       int // accounts; 0 is no limit
	accounts   map[*Account]struct{}
	change     chan struct{} // not nil while somebody awaits room; closed when that may have come
	collection chan struct{} // not nil while the garbage collector runs; closed after that
}

// New returns a budget of limit bytes.
func New(limit int64) *Budget {
	b := &Budget{accounts: map[*Account]struct{}{}}
	b.limit.Store(limit)
	return b
}

// SetLimits changes the limit in bytes, and how many accounts may join. 0 is no limit. Accounts that have joined stay.
func (b *Budget) SetLimits(limit int64, most int) {
	b.limit.Store(cmp.Or(limit, math.MaxInt64))
	b.mu.Lock()
	defer b.mu.Unlock()
	b.most = most
}

// Used returns the bytes that all accounts hold.
func (b *Budget) Used() int64 { return b.used.Load() }

// Limit returns the limit in bytes.
func (b *Budget) Limit() int64 { return b.limit.Load() }

// Account counts the memory of one connection.
type Account struct {
	budget *Budget
	end    func(reason string)
	ended  atomic.Bool   // end is called, or about to be
	over   chan struct{} // closed when ended is set

	// credit is how many of the held bytes may be borrowed. It outlasts a loan, because a value passes from one part to the next.
	credit atomic.Int64

	mu       sync.Mutex
	held     atomic.Int64 // changes under mu
	borrowed atomic.Int64 // the part of held that is on loan; changes under mu
	shared   *Budget      // that it has joined, or nil
	closed   bool
}

// Open returns a new account. If the budget is used up, and this account holds most, the budget
// calls end, once, on a separate goroutine. end must lead to [Account.Close]. An account with a nil
// end counts, but is never ended.
func (b *Budget) Open(end func(reason string)) *Account {
	a := &Account{budget: b, end: end, over: make(chan struct{})}
	if b != nil {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.accounts[a] = struct{}{}
	}
	return a
}

// Add charges n more bytes, or returns -n bytes. It does not block. Call it before you take the
// memory. A nil account has no limit.
func (a *Account) Add(n int64) {
	if a != nil && n != 0 {
		a.add(n)
	}
}

func (a *Account) add(n int64) {
	a.mu.Lock()
	lent := a.updateLoanLocked(a.held.Add(n))
	shared := a.shared
	a.mu.Unlock()
	a.budget.charge(n - lent)
	shared.charge(n)
}

// charge counts n more bytes, or -n less.
func (b *Budget) charge(n int64) {
	if b == nil {
		return
	}
	b.litter(-n)
	switch used, limit := b.used.Add(n), b.limit.Load(); {
	case used > limit && n > 0:
		b.makeRoom()
	case used <= limit && used-n > limit:
		b.mu.Lock()
		defer b.mu.Unlock()
		b.tell()
	}
}

// ErrFull means that a budget has as many accounts as it may have.
var ErrFull = errors.New("too many connections")

// Join counts the account in one more budget, such as that of a user, and not in the one that it had joined before. nil is none.
func (a *Account) Join(b *Budget) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.closed || a.shared == b {
		return nil
	}
	if !b.enter(a) {
		return ErrFull
	}
	held, before := a.held.Load(), a.shared
	a.shared = b
	before.leave(a, held)
	if b != nil {
		b.used.Add(held) // the next charge makes room
	}
	return nil
}

// enter reports whether there is a place for the account.
func (b *Budget) enter(a *Account) bool {
	if b == nil {
		return true
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.most > 0 && len(b.accounts) >= b.most {
		return false
	}
	b.accounts[a] = struct{}{}
	return true
}

// leave forgets an account that holds so many bytes.
func (b *Budget) leave(a *Account, held int64) {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.accounts, a)
	b.used.Add(-held)
	b.litter(held)
	b.tell()
}

// Await waits until all accounts fit into the budget, which takes as long as closed connections
// need to free their memory, but at most maxAwait. It also waits for the garbage collector if too
// much memory was returned since it ran. Call it before you take much memory that is charged
// already. It reports false if this account has ended.
func (a *Account) Await() bool {
	if a.Fits() {
		return true
	}
	late := time.NewTimer(maxAwait)
	defer late.Stop()
	for collected := false; ; {
		wait := a.budget.awaitChange()
		if wait != nil {
			collected = false // the room will come as garbage
		} else if !collected {
			wait, collected = a.budget.collect(), true
		}
		if wait == nil {
			return !a.Ended()
		}
		select {
		case <-wait:
		case <-a.over: // others wait for its memory
			return false
		case <-late.C:
			return !a.Ended()
		}
	}
}

// Fits reports whether all accounts fit now, so that Await would not wait.
func (a *Account) Fits() bool {
	return a == nil || a.budget == nil || a.budget.used.Load() <= a.budget.limit.Load() && !a.budget.littered() && !a.budget.swollen()
}

// maxAwait is longer than an ended connection keeps its memory, as a rule.
const maxAwait = 2 * time.Second

// awaitChange returns what is closed when there may be room, or nil if there is.
func (b *Budget) awaitChange() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.used.Load() <= b.limit.Load() {
		return nil
	}
	if b.change == nil {
		b.change = make(chan struct{})
	}
	return b.change
}

// tell wakes all who await a change. b.mu is held.
func (b *Budget) tell() {
	if b.change != nil {
		close(b.change)
		b.change = nil
	}
}

// Held returns the bytes that the account holds.
func (a *Account) Held() int64 { return a.held.Load() }

// Ended reports whether the budget has ended the account. Its connection must not take more memory.
func (a *Account) Ended() bool { return a.ended.Load() }

// Close returns everything that the account holds. Nothing may be charged after it. It may be
// called again.
func (a *Account) Close() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.closed = true
	held := a.held.Swap(0)
	a.budget.leave(a, held+a.updateLoanLocked(0))
	a.shared.leave(a, held)
	a.shared = nil
}

// makeRoom ends the accounts that hold most, until what the others hold fits.
func (b *Budget) makeRoom() {
	for {
		largest, held := b.endLargest()
		if largest == nil {
			return
		}
		whose := cmp.Or(b.Whose, "clients")
		go largest.end(fmt.Sprintf("%s hold more than the %d bytes of memory that this node has for them, and this connection holds most: %d bytes", whose, b.Limit(), held))
	}
}

// endLargest marks the account to end next and returns it with what it holds, or nil if
// what is left without the ended ones fits.
func (b *Budget) endLargest() (largest *Account, held int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	// Not b.used: it still counts what an ended account is returning at this moment.
	var left int64
	for a := range b.accounts {
		if a.ended.Load() {
			continue
		}
		n := a.held.Load()
		if a.budget == b {
			n = a.charged()
		}
		left += n
		if a.end != nil && n > held {
			largest, held = a, n
		}
	}
	if left <= b.limit.Load() || largest == nil || !largest.ended.CompareAndSwap(false, true) { // or another budget has just ended it
		return nil, 0
	}
	close(largest.over)
	return largest, held
}

// Part counts one of several things that a connection holds, for example its unread answers. The
// lock of that thing also guards the part.
type Part struct {
	Account *Account
	charged int64
}

// Set charges the account for n bytes instead of what the part held before, in whole steps.
func (p *Part) Set(n int) {
	if rounded := int64(n) / Step * Step; rounded != p.charged {
		p.Account.Add(rounded - p.charged)
		p.charged = rounded
	}
}
