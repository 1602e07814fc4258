package budget

import (
	"sync"
	"sync/atomic"
)

// Activity is what a connection is doing.
type Activity struct {
	Serving bool // the node works on a request
	Unread  bool // the socket takes no more replies
	Unsent  int  // bytes of memory that are free once the client has read its replies
}

// Account counts the memory of one connection. A nil account has no limit.
type Account struct {
	node     *seat // nil without a budget
	end      func(reason string)
	activity atomic.Pointer[func() Activity]
	ended    atomic.Bool // end is called, or about to be
	moved    atomic.Int64
	pinned   atomic.Int64 // bytes of Shared memory
	lastPin  atomic.Int64 // the size of the newest one

	discardable atomic.Int64 // bytes, see discard.go
	discard     atomic.Pointer[func()]

	interrupt   sync.Once
	interrupted chan struct{}

	// Of the present request, see reserve.go.
	ticket   atomic.Int64 // its place in the queue; 0 before its first reservation
	purpose  atomic.Uint32
	source   atomic.Int64
	trying   atomic.Bool
	detached atomic.Pointer[detachment]
	denied   atomic.Int64
	owner    atomic.Pointer[[]byte] // of its last claim

	mu     sync.Mutex
	held   atomic.Int64         // changes under mu
	user   atomic.Pointer[seat] // changes under mu
	closed bool
}

// Open returns a new account. To get its memory back, the budget calls end, once, on a separate goroutine. end must lead to
// [Account.Close]. An account with a nil end counts, but is never ended.
func (b *Budget) Open(end func(reason string)) *Account {
	a := &Account{end: end, interrupted: make(chan struct{})}
	a.node, _ = b.enter(a) // only the budgets of users limit their accounts
	return a
}

// Watch lets the budget ask what the connection is doing. Without it, the connection counts as waiting for its client.
func (a *Account) Watch(activity func() Activity) { a.activity.Store(&activity) }

// Progress notes that the client has sent or read n bytes.
func (a *Account) Progress(n int) {
	if a != nil {
		a.moved.Add(int64(n))
	}
}

// Add charges n more bytes, or returns -n bytes. It does not block.
func (a *Account) Add(n int64) {
	if a != nil && n != 0 {
		a.add(n)
	}
}

func (a *Account) add(n int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.node != nil {
		a.node.budget.Litter(-n)
	}
	a.held.Add(n)
	for _, s := range a.seats() {
		s.updateLocked()
	}
}

// seats may be nil. A request waits for its user's budget first, so that it keeps no memory from other users meanwhile.
func (a *Account) seats() [2]*seat { return [2]*seat{a.user.Load(), a.node} }

// Join counts the account in one more budget, such as that of a user, and not in the one that it had joined before. nil is none.
func (a *Account) Join(b *Budget) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	before := a.user.Load()
	if a.closed || before != nil && before.budget == b {
		return nil
	}
	s, err := b.enter(a)
	if err != nil {
		return err
	}
	before.leaveLocked()
	a.user.Store(s)
	s.updateLocked()
	return nil
}

// Held returns the bytes that the account holds.
func (a *Account) Held() int64 { return a.held.Load() }

// Ended reports whether the budget has ended the account. Its connection must not take more memory.
func (a *Account) Ended() bool { return a.ended.Load() }

// Interrupt ends the present wait and all later ones, because the connection is closing.
func (a *Account) Interrupt() { a.interrupt.Do(func() { close(a.interrupted) }) }

func (a *Account) evict(reason string) {
	wasOpen := a.ended.CompareAndSwap(false, true)
	if !wasOpen {
		return
	}
	go func() {
		a.end(reason) // first, so that the client gets this reason
		a.Interrupt()
	}()
}

// Close returns everything that the account holds. It may be called again.
func (a *Account) Close() {
	a.Interrupt()
	a.Add(-a.Held())
	a.mu.Lock()
	defer a.mu.Unlock()
	a.closed = true
	for _, s := range a.seats() {
		s.leaveLocked()
	}
}

// Step is the precision, in bytes, of what a [Part] charges. Less than a step is free, so that
// small messages do not touch the shared counter.
const Step = 16 << 10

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

// paceStep is how many bytes a growing part takes between two reviews of an exceeded budget.
const paceStep = 256 << 10

// Grow is Set for a loop that takes much memory which outlasts its request, and so cannot be reserved. It keeps the loop from outrunning
// the reviews. The loop must hold no lock, and stop once the account has [Account.Ended].
func (p *Part) Grow(n int) {
	before := p.charged
	p.Set(n)
	if p.Account != nil && p.charged/paceStep > before/paceStep {
		p.Account.awaitCrowded(pacing)
	}
}

// Await is Set after [Account.Await], which a part within the [Allowance] does not need.
func (p *Part) Await(n int) error {
	more := n/Step*Step - int(p.charged)
	if n > Allowance && more > 0 {
		if err := p.Account.Await(more); err != nil {
			return err
		}
	}
	p.Set(n)
	return nil
}

// AwaitCopy is Await for a part in which a buffer of so many bytes is copied into a larger one. The old buffer usually counts as working
// memory. If the request may use that memory itself, it reserves both buffers, unless it can never have that much without an eviction.
func (p *Part) AwaitCopy(n, copied int) error {
	if p.Account.presentPurpose().usesWorkingMemory() && copied > Allowance {
		denied := p.Account.denied.Load()
		if err := p.Account.AwaitAs(Computing, n-int(p.charged)+copied, nil); err != nil && !IsFinal(err) {
			return err
		}
		p.Account.denied.Store(denied)
	}
	return p.Await(n)
}

// Shared is memory that several accounts of a node hold, such as a message for many subscribers. The budget counts it once.
type Shared struct {
	Size    int // bytes
	holders atomic.Int64
}

// Pin adds the account to the holders of s. Unpin must follow, even after Close.
func (a *Account) Pin(s *Shared) {
	if a == nil || a.node == nil {
		return
	}
	a.pinned.Add(int64(s.Size))
	a.lastPin.Store(int64(s.Size))
	holders := s.holders.Add(1)
	if holders == 1 {
		a.node.budget.chargeShared(int64(s.Size))
	}
}

// Unpin undoes Pin.
func (a *Account) Unpin(s *Shared) {
	if a == nil || a.node == nil {
		return
	}
	a.pinned.Add(-int64(s.Size))
	holders := s.holders.Add(-1)
	if holders == 0 {
		a.node.budget.chargeShared(-int64(s.Size))
	}
}

func (b *Budget) chargeShared(n int64) {
	b.Litter(-n)
	b.shared.Add(n)
	b.charge(n)
}
