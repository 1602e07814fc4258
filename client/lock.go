package client

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/lockop"
	"github.com/ringraft/ringraft/transport/caller"
)

var (
	// ErrBusy means that somebody else has the lock. The [BusyError] says who.
	ErrBusy = errors.New("the lock is busy")
	// ErrFenced means that the lock is no longer held. The write under it did nothing. It also matches
	// ErrRefused.
	ErrFenced = op.ErrFenced
)

// BusyError says who has a lock. It matches ErrBusy.
type BusyError struct {
	Name  string
	Owner string        // see LockOwner
	Token uint64        // of the holder
	TTL   time.Duration // until the lease of the holder ends, if it does not renew it; 0: it does not end
}

func (e *BusyError) Error() string {
	return fmt.Sprintf("%v: %.64q is held by %q", ErrBusy, e.Name, e.Owner)
}

// Is reports whether target is ErrBusy.
func (e *BusyError) Is(target error) bool { return target == ErrBusy }

// Lock is a lock that this client holds. It renews the lease until Unlock. Make it with [Client.Lock].
//
// A process that is paused can lose its lock without noticing. So write through [Client.Under]. Then the cluster
// refuses late writes. Other systems can do the same with the Token: they keep the highest one that they have seen,
// and refuse lower ones.
type Lock struct {
	client *Client
	name   string
	token  uint64
	ttl    time.Duration
	lost   chan struct{}
	end    context.CancelFunc // ends the renewals
	ended  chan struct{}
	unlock sync.Once
	err    error // of Unlock
}

// LockOption is an option of a lock.
type LockOption func(*lockOptions)

type lockOptions struct {
	ttl   time.Duration
	wait  time.Duration
	units int64
	of    int64
	owner string
}

// LockTTL is how long the lock stays with a holder that does not renew it, 10 ms to 30 days. The default is 30 s. If
// the holder dies, the others wait that long.
func LockTTL(d time.Duration) LockOption { return func(o *lockOptions) { o.ttl = d } }

// LockWait is how long to wait for the lock. 0 is not at all. The default is until the context ends.
func LockWait(d time.Duration) LockOption { return func(o *lockOptions) { o.wait = max(d, 0) } }

// LockOwner names the holder in lists and errors. An owner cannot hold or wait for the same lock twice. The default is
// the process and a number.
func LockOwner(owner string) LockOption { return func(o *lockOptions) { o.owner = owner } }

// Shared takes a read lock: any number of shared holders can have it at once. An exclusive waiter waits for all of
// them. Later shared waiters do not overtake it.
func Shared() LockOption { return Units(1, op.MaxUnits) }

// Units makes the lock a semaphore: Units(1, 5) takes one of five units. All users of the lock must give the same total.
func Units(n, of int64) LockOption { return func(o *lockOptions) { o.units, o.of = n, of } }

const endless = math.MaxInt64

// owners numbers the locks of this process.
var owners atomic.Uint64

// process is the name of this process, for people.
var process = sync.OnceValue(func() string {
	host, _ := os.Hostname()
	return fmt.Sprintf("%.100s:%d/", host, os.Getpid())
})

func newLockOptions(opts []LockOption) lockOptions {
	o := lockOptions{ttl: 30 * time.Second, wait: endless, units: op.MaxUnits, of: op.MaxUnits}
	for _, opt := range opts {
		opt(&o)
	}
	if o.owner == "" {
		o.owner = process() + strconv.FormatUint(owners.Add(1), 10)
	}
	return o
}

func (o lockOptions) acquire(name string) (lockop.Acquire, error) {
	ask := lockop.Acquire{Name: []byte(name), Units: o.units, Of: o.of, TTL: leaseOf(o.ttl), Wait: o.wait > 0, Owner: []byte(o.owner)}
	if err := ask.Check(caller.Limits); err != nil {
		return lockop.Acquire{}, err
	}
	return ask, nil
}

// leaseOf returns a time in whole milliseconds, rounded up. The operation checks it.
func leaseOf(d time.Duration) int64 {
	ms := d.Milliseconds()
	if d > time.Duration(ms)*time.Millisecond {
		ms++
	}
	return ms
}

// Lock waits until it has the lock with this name. Waiters get the lock in the order of their arrival. If the time of
// [LockWait] is over, the error is a [BusyError]. If ctx ends first, Lock takes up to half a second to leave the
// queue.
//
// Locks and keys have separate names: a lock does not protect the key of the same name.
func (c *Client) Lock(ctx context.Context, name string, opts ...LockOption) (*Lock, error) {
	o := newLockOptions(opts)
	g, err := c.Acquire(ctx, name, opts...)
	if err != nil {
		return nil, err
	}
	return c.keep(name, g, o.ttl), nil
}

// Grant is a lock whose lease the client does not renew. See [Client.Acquire].
type Grant struct {
	Token uint64
	// Until is when the lease ends at the earliest, by the clock of this process.
	Until time.Time
}

// grant is a lease for the time ttl, which was asked for at the time sent. Nodes leave out parts of a millisecond.
func grant(token uint64, sent time.Time, ttl time.Duration) Grant {
	return Grant{token, sent.Add(ttl - time.Millisecond)}
}

// Acquire is like [Client.Lock], but does not renew the lease. Use [Client.Renew] and [Client.Release].
func (c *Client) Acquire(ctx context.Context, name string, opts ...LockOption) (Grant, error) {
	o := newLockOptions(opts)
	ask, err := o.acquire(name)
	if err != nil {
		return Grant{}, err
	}
	sent := time.Now()
	res, err := c.do(ctx, ask, Local)
	switch {
	case err != nil:
		c.giveBack(name, err)
		return Grant{}, err
	case res.Unmet:
		return Grant{}, &BusyError{Name: name, Owner: string(res.Value), Token: res.Version, TTL: duration(res.TTL)}
	case res.Found:
		return grant(res.Version, sent, o.ttl), nil
	}
	w := queued{client: c.bare(), name: name, token: res.Version, lease: o.ttl, ttl: max(o.ttl, time.Second), renewed: sent}
	if o.wait < endless {
		w.until = sent.Add(o.wait)
	}
	return w.wait(ctx)
}

// giveBack gives back what the caller may have got, though the answer did not come.
func (c *Client) giveBack(name string, err error) {
	unknown, ok := errors.AsType[*UnknownOutcomeError](err)
	if !ok {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), quitTime)
	defer cancel()
	if first, err := c.Resolve(ctx, unknown.Ticket); err == nil {
		_ = c.bare().Release(ctx, name, first.Value.Version) // else its lease ends
	}
}

// keep renews a granted lock until Unlock.
func (c *Client) keep(name string, g Grant, ttl time.Duration) *Lock {
	ctx, cancel := context.WithCancel(context.Background())
	l := &Lock{client: c.bare(), name: name, token: g.Token, ttl: ttl, lost: make(chan struct{}), end: cancel, ended: make(chan struct{})}
	go l.renew(ctx, g.Until)
	return l
}

// Name returns the name of the lock.
func (l *Lock) Name() string { return l.name }

// Token returns the fencing token. It is higher than those of all earlier holders, and at most 2^53.
func (l *Lock) Token() uint64 { return l.token }

// Lost is closed when the lock may no longer be held, before the cluster can give it to somebody else. That happens
// if the lease could not be renewed, or if the client is closed. A broken lock is noticed at the next renewal. Unlock does not close it.
func (l *Lock) Lost() <-chan struct{} { return l.lost }

// onLoss waits until the lock is lost, and calls f. If ctx ends first, it only returns.
func (l *Lock) onLoss(ctx context.Context, f func()) {
	select {
	case <-l.lost:
		f()
	case <-ctx.Done():
	}
}

// renew extends the lease after each third of its time. until is when it ends.
func (l *Lock) renew(ctx context.Context, until time.Time) {
	defer close(l.ended)
	margin := l.ttl / 20 // clocks may differ a little in their speed
	for pause := time.Duration(0); ; {
		left := untilBoth(until) - margin
		next := max(pause, untilBoth(until)-l.ttl*2/3)
		if left <= 0 {
			close(l.lost)
			return
		}
		if l.client.caller.Sleep(ctx, min(next, left)); ctx.Err() != nil {
			return
		}
		if untilBoth(until) <= margin {
			continue
		}
		sent := time.Now()
		attempt, cancel := context.WithDeadline(ctx, until.Add(-margin))
		err := l.client.Renew(attempt, l.name, l.token, 0)
		cancel()
		switch {
		case err == nil:
			until, pause = sent.Add(l.ttl), 0
		case errors.Is(err, ErrFenced), errors.Is(err, ErrClosed):
			close(l.lost)
			return
		default:
			pause = l.ttl / 20
		}
	}
}

func (l *Lock) endRenewals() {
	l.end()
	<-l.ended
}

// untilBoth is time.Until by two clocks: the monotonic clock stops while a machine sleeps, and the wall clock can be
// set back.
func untilBoth(t time.Time) time.Duration {
	now := time.Now()
	return min(t.Sub(now), t.Round(0).Sub(now.Round(0)))
}

// Unlock releases the lock. If it was already lost, the error is [ErrFenced], and the new holder keeps it. If Unlock
// fails, the lease expires by itself. Further calls return the result of the first one.
func (l *Lock) Unlock(ctx context.Context) error {
	l.unlock.Do(func() {
		l.endRenewals()
		l.err = l.client.Release(ctx, l.name, l.token)
	})
	return l.err
}

// Renew lets the lease of a lock expire ttl from now. If ttl is 0, it uses the previous one. If the lease has ended,
// the error is ErrFenced, even if nobody else has the lock.
func (c *Client) Renew(ctx context.Context, name string, token uint64, ttl time.Duration) error {
	if ttl < 0 { // the operation has another use for that
		return op.Invalid("ttl", "is %v; it must be at least %d ms, or 0 for as long as before", ttl, op.MinLease)
	}
	res, err := c.do(ctx, lockop.Renew{Name: []byte(name), Token: token, TTL: leaseOf(ttl)}, Local)
	if err == nil && res.Unmet {
		err = notHeld(name, token)
	}
	return err
}

// Release unlocks the lock with this name and token. If the lock was lost, the error is ErrFenced.
func (c *Client) Release(ctx context.Context, name string, token uint64) error {
	return c.release(ctx, lockop.Release{Name: []byte(name), Token: token})
}

// Break takes a lock away from the holder with this token. The cluster records that as an event. Only administrators
// may do this.
func (c *Client) Break(ctx context.Context, name string, token uint64) error {
	return c.release(ctx, lockop.Release{Name: []byte(name), Token: token, Broken: true})
}

func (c *Client) release(ctx context.Context, o lockop.Release) error {
	res, err := c.do(ctx, o, Local)
	if err == nil && !res.Found {
		err = notHeld(string(o.Name), o.Token)
	}
	return err
}

func notHeld(name string, token uint64) error {
	return &op.Error{Kind: op.KindFenced, Message: fmt.Sprintf("token %d does not hold the lock %.64q", token, name)}
}

// WithLock calls do while it holds the lock, and returns its error. The context of do ends when the lock is lost. Write
// through [Client.Under], so that nothing is written too late. An error of [Lock.Unlock] is returned, too, even if do has succeeded.
func (c *Client) WithLock(ctx context.Context, name string, do func(ctx context.Context, l *Lock) error, opts ...LockOption) (err error) {
	l, err := c.Lock(ctx, name, opts...)
	if err != nil {
		return err
	}
	inner, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go l.onLoss(inner, func() { cancel(notHeld(name, l.token)) })
	defer func() { err = errors.Join(err, unlockAfter(ctx, l)) }() // also after a panic
	return do(inner, l)
}

// Under returns a client whose calls are done under a lock. They fail with [ErrFenced], and do nothing, once a newer
// holder of the lock has written to one of their slots. That holds for Get, Set, Add, Txn and the like, also if the
// lock and the keys belong to different groups. Reads of many keys and scans cannot be done under a lock.
//
// A call may also fail as soon as the lock is lost, but you cannot rely on that.
//
// The first write to a slot takes longer: the cluster makes sure that the lock is held. Calls under two locks are refused.
// The new client shares the connections of c. Do not close it.
func (c *Client) Under(l *Lock) *Client { return c.UnderToken(l.name, l.token) }

// UnderToken is [Client.Under] for a lock that is known by its name and token.
func (c *Client) UnderToken(name string, token uint64) *Client {
	under := *c
	under.fence = &caller.Fence{Name: []byte(name), Token: token, Other: c.fence}
	return &under
}

// bare returns a client for what needs no lock, such as reads that a later write checks again.
func (c *Client) bare() *Client {
	if c.fence == nil {
		return c
	}
	bare := *c
	bare.fence = nil
	return &bare
}
