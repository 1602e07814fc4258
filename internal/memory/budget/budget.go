package budget

import (
	"cmp"
	"errors"
	"math"
	"os"
	"sync"
	"sync/atomic"

	"github.com/ringraft/ringraft/internal/memory/claim"
)

const (
	// Allowance is how many bytes a connection may hold, or take at once, without a reservation.
	Allowance = 64 << 10
	// LongValue is the length in bytes beyond which a value fits into no message between nodes.
	LongValue = 16 << 20
	// unlimited is a limit to which sizes can be added.
	unlimited = math.MaxInt64 / 4
)

// Node has what a budget can use beyond its limit.
type Node interface {
	Room() Room
	// Evict begins to evict records until the [Budget.Loan] is spare. It does not block.
	Evict()
	// CheckQuotas returns the error with which a quota will refuse the writes, or nil.
	CheckQuotas(claim.Claim) error
	// EvictOwn evicts other keys under the rule of a key, until so many bytes are spare.
	EvictOwn(owner []byte, spare int64)
	// TempFile returns a file without a name, or an error if the disk has no room for so many bytes.
	TempFile(bytes int64) (*os.File, error)
}

// Room is memory of a node outside the budget, in bytes.
type Room struct {
	Spare     int64 // what records leave of their share
	Evictable int64 // what eviction can add to that
	Deficit   int64 // what eviction must free first, since the records exceed their share
	Pending   int64 // what unfinished writes may return
	Working   int64 // what the largest request may use on top, depending on its Purpose
	// Assumed says that the node does not know its memory. Spare is then only for a request beyond half of the budget.
	Assumed bool
}

// Budget is a limit in bytes for all accounts together. A nil budget has no limit. Set its fields before the first use.
type Budget struct {
	// Garbage is how many bytes may wait for the garbage collector while the budget is used up. Zero means no limit.
	Garbage int64
	// Whose names the clients of a budget that is for some of them only, for example "the clients of user shop".
	Whose string
	// Node may be nil.
	Node Node
	// MaxUploads is how many values may be in temporary files at once, see [Upload].
	MaxUploads int

	limit    atomic.Int64
	used     atomic.Int64
	granted  atomic.Int64         // the part of used that was reserved
	shared   atomic.Int64         // the part of used that belongs to no account
	borrower atomic.Pointer[seat] // has the largest request while used exceeds the limit
	loan     atomic.Pointer[Loan]
	returned atomic.Int64 // large pieces of memory that were not collected yet
	queue    queue
	uploads  uploads

	mu         sync.Mutex
	most       int // seats; 0 is no limit
	seats      map[*seat]struct{}
	collection chan struct{} // not nil while the garbage collector runs; closed after that
}

// New returns a budget of limit bytes.
func New(limit int64) *Budget {
	b := &Budget{seats: map[*seat]struct{}{}}
	b.limit.Store(limit)
	b.loan.Store(new(Loan))
	b.queue.review = b.review
	return b
}

// SetLimits changes the limit in bytes, and how many accounts may join. 0 is no limit. Accounts that have joined stay.
func (b *Budget) SetLimits(limit int64, most int) {
	b.limit.Store(min(cmp.Or(limit, unlimited), unlimited))
	b.mu.Lock()
	defer b.mu.Unlock()
	b.most = most
}

// Limit returns the limit in bytes.
func (b *Budget) Limit() int64 { return b.limit.Load() }

// Used returns the bytes that count towards the limit. While all together exceed it, those of the largest request do not.
func (b *Budget) Used() int64 { return max(b.used.Load()-b.exempt(), 0) }

// Lent returns by how many bytes that request exceeds the limit.
func (b *Budget) Lent() int64 { return max(min(b.used.Load()-b.Limit(), b.exempt()), 0) }

func (b *Budget) exempt() int64 {
	if s := b.borrower.Load(); s != nil {
		return s.granted.Load()
	}
	return 0
}

// Unreserved returns the bytes that have not waited their turn. Only these can make a node close a working connection.
func (b *Budget) Unreserved() int64 { return max(b.used.Load()-b.granted.Load(), 0) }

// Loan is the part of the records' share that a request uses or awaits.
type Loan struct {
	Bytes int64
	// EvictsLong is false while a long value in the records may be the one that the request reads, or has just written.
	EvictsLong bool
	// Owner is that of the request's claim, or nil.
	Owner []byte
}

// Loan returns that of the last review.
func (b *Budget) Loan() Loan { return *b.loan.Load() }

// Waiting returns how many requests wait for memory.
func (b *Budget) Waiting() int { return int(b.queue.length.Load()) }

func (b *Budget) exceeded() bool { return b.Used() > b.Limit() }

// hasPlenty reports whether n more bytes can be reserved without a review.
func (b *Budget) hasPlenty(n int64) bool {
	return b.Waiting() == 0 && b.used.Load()+b.granted.Load()+2*n <= b.Limit()
}

func (b *Budget) room() Room {
	if b.Node == nil {
		return Room{}
	}
	return b.Node.Room()
}

// charge counts n more bytes, or -n less.
func (b *Budget) charge(n int64) {
	used := b.used.Add(n)
	overflows := n > 0 && used > b.Limit() && b.exceeded()
	makesRoom := n <= -Allowance && b.Waiting() > 0
	if overflows || makesRoom {
		b.queue.wake()
	}
}

// ErrFull means that a budget has as many accounts as it may have.
var ErrFull = errors.New("too many connections")

// enter returns nil for a nil budget.
func (b *Budget) enter(a *Account) (*seat, error) {
	if b == nil {
		return nil, nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.most > 0 && len(b.seats) >= b.most {
		return nil, ErrFull
	}
	s := &seat{budget: b, account: a}
	b.seats[s] = struct{}{}
	return s, nil
}

// seat is an account in one budget. Its numbers are bytes, and change under the account's lock.
type seat struct {
	budget  *Budget
	account *Account

	charged  atomic.Int64 // what the account holds, or its reservation if that is more
	granted  atomic.Int64 // the part of charged that was reserved. It lasts until the reply is sent
	plain    int64        // the rest of charged, at the last grant
	reserved int64        // what the account may hold until the end of its request
	left     bool

	working  atomic.Bool   // the last grant may use the working memory
	borrowed atomic.Int64  // how much of the records' share a review has lent it, until the reply is sent
	clock    progressClock // only reviews use it
	passed   overtaking    // likewise
}

// updateLocked charges the budget for the present state of the account.
func (s *seat) updateLocked() {
	if s == nil {
		return
	}
	charged := max(s.account.held.Load(), s.reserved)
	if s.left {
		charged = 0
	}
	if granted := s.granted.Load(); granted > 0 {
		s.setGrantedLocked(min(max(charged-s.plain, 0), granted))
	}
	before := s.charged.Swap(charged)
	s.budget.charge(charged - before)
}

func (s *seat) setGrantedLocked(bytes int64) {
	before := s.granted.Swap(bytes)
	s.budget.granted.Add(bytes - before)
	if bytes == 0 {
		s.borrowed.Store(0)
	}
}

// lacksLocked returns by how much the charge must grow, so that the account can take n more bytes.
func (s *seat) lacksLocked(n int64) int64 {
	return max(s.account.held.Load()+n-s.charged.Load(), 0)
}

// grantLocked reserves n bytes beyond those that the account holds.
func (s *seat) grantLocked(n int64, p Purpose) {
	s.plain = s.charged.Load() - s.granted.Load()
	lacks := s.lacksLocked(n)
	s.setGrantedLocked(s.granted.Load() + lacks)
	if lacks > 0 {
		s.working.Store(p.usesWorkingMemory())
	}
	s.reserveLocked(max(s.reserved, s.account.held.Load()+n))
	s.account.Progress(leastProgress)
}

func (s *seat) reserveLocked(bytes int64) {
	if s != nil {
		s.reserved = bytes
		s.updateLocked()
	}
}

func (s *seat) leaveLocked() {
	if s == nil {
		return
	}
	s.left = true
	s.updateLocked()
	s.budget.mu.Lock()
	defer s.budget.mu.Unlock()
	delete(s.budget.seats, s)
}
