package caller

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/placement"
)

// ErrClosed is the cause of an error if the caller was closed.
var ErrClosed = fmt.Errorf("the client is closed: %w", op.ErrUnavailable)

// Caller sends operations to one cluster. Any number of goroutines may use it at once.
type Caller struct {
	cfg     Config
	over    *op.Error // how calls of a closed caller fail
	network network
	inside  *inside         // the network of a caller within a node; else nil
	ctx     context.Context // ends with Close
	stop    context.CancelFunc
	table   atomic.Pointer[table]
	spread  spread
	outages outages
	spare   sync.Pool // of *call
	// seriesRaw is memory for the next long series. A leader sends one per commit, so one is enough.
	seriesRaw atomic.Pointer[[]byte]
	// spareReads are *firstRead.
	spareReads sync.Pool

	mu       sync.Mutex
	sessions map[uint64]*sessions // by group; kept until Close
	closed   bool
}

// network is how a caller reaches nodes.
type network interface {
	nodeOf(placement.Node) node // of the map
	refreshSoon()               // an answer spoke of a newer map; it does not wait
	close()
}

func newCaller(cfg Config) *Caller {
	c := &Caller{cfg: cfg, over: failure(ErrClosed), sessions: map[uint64]*sessions{}}
	c.ctx, c.stop = context.WithCancel(context.Background())
	c.outages.caller, c.outages.byGroup = c, map[uint64]*outage{}
	return c
}

// Options say how to do an operation. The zero value reads at level Local.
type Options struct {
	// User asks for it, or nil for somebody who has not logged in. A caller within a node refuses what the user may not do. Other
	// callers leave that to the nodes.
	User  *access.User
	Level op.Level // of a read
	Age   uint64   // that the level Bounded allows, in ms
	// NoTouch says that a read is no use of its keys, see op.Request.
	NoTouch bool
	// Seen is what the client has seen of the cluster. Reads at level Session return nothing older.
	// The answer is noted there. It may be nil for other levels.
	Seen *Seen
	// Once makes a single attempt at a transaction over several groups. It then fails if a key is
	// locked or a group cannot be reached. Other operations fail if a key is locked.
	Once bool
	// Harmless says that the operation does no harm if it is applied twice. It is then repeated
	// even if it has no session. It is set to true if an attempt before the last may have been
	// applied. If it is nil, such an operation is not repeated after an unknown outcome.
	Harmless *bool
	// NoSession sends a write without a number, and repeats it like a harmless one. So it needs no session.
	NoSession bool
	// Doubted is set to true if an attempt got no answer, and may still be applied, even if a later one was answered. It may be nil.
	Doubted *bool
	// Fence is the lock under which the operation is done. nil is none.
	Fence *Fence
	// Hold reserves memory for an answer, within a node. It gets the bytes by which the answer
	// grows, also after a refusal, and must not block. If it returns false, the result is an error that matches
	// op.ErrOutOfMemory. It is not called after Do has returned. If it is nil, every answer is
	// accepted.
	Hold func(bytes int) bool

	fallback bool // Level is Local, and was Available
	patient  bool // the call continues while its group has no majority
}

// ReadGate is [Caller.Do] for the reads of a request whose memory a front counts. Several may run at once.
type ReadGate func(ctx context.Context, o op.Read, opts Options) op.Result

// At returns the options for a read at another level.
func (o Options) At(level op.Level) Options {
	o.Level = level
	return o
}

// Do executes an operation and returns its result. The caller may keep the result's memory. Do
// repeats the operation until its outcome is known or ctx ends. If ctx has no deadline,
// Config.RequestTimeout is the limit.
//
// A transaction may have keys of several groups. Other operations must not: use [Caller.DoMany] and
// [Caller.Scan] for them.
func (c *Caller) Do(ctx context.Context, o op.Op, opts Options) (res op.Result) {
	if _, ok := o.(txnop.Txn); ok {
		return c.doTxn(ctx, o, opts)
	}
	res = c.doOne(ctx, o, opts)
	if res.Err == errSplit {
		res.Err = errSeveralGroups()
	}
	return res
}

// doTxn is Do for a txnop.Txn. Its large variables stay off the stacks of other calls, of which thousands may be waiting.
func (c *Caller) doTxn(ctx context.Context, o op.Op, opts Options) op.Result {
	txn := o.(txnop.Txn)
	if len(txn.Else) > 0 && c.stages(o) { // a node could send it in pieces, but clients and idempotent requests cannot
		if err := txn.Check(c.Map().Limits()); err != nil {
			return op.Fail(err)
		}
	}
	if !c.Oversized(txn) || txnop.ReservationOf(txn.Compares) != 0 { // an executor's transaction is staged directly
		if res := c.doOne(ctx, o, opts); res.Err != errSplit {
			return res
		}
	} else if err := c.checkOversized(txn, &opts); err != nil {
		return op.Fail(err)
	}
	if opts.Fence != nil {
		return c.doSpanningFenced(ctx, txn, opts)
	}
	return c.doSpanning(ctx, txn, opts)
}

// doOne is Do for an operation on one group. The error is errSplit for another one.
func (c *Caller) doOne(ctx context.Context, o op.Op, opts Options) op.Result {
	if err := c.forbids(o, &opts); err != nil {
		return op.Fail(err)
	}
	if opts.Fence != nil {
		return c.doFenced(ctx, o, opts)
	}
	if c.stages(o) {
		return c.doStaged(ctx, o.(op.Write), opts)
	}
	return c.do(ctx, o, opts)
}

// forbids returns why the user may not do an operation, or nil.
func (c *Caller) forbids(o op.Op, opts *Options) *op.Error {
	if c.inside == nil {
		return nil
	}
	return opcodec.Forbids(o, c.userOf(opts))
}

func (c *Caller) userOf(opts *Options) *access.User {
	if opts.User == nil {
		return c.inside.Users().Anybody()
	}
	return opts.User
}

func errSeveralGroups() *op.Error {
	return op.Invalid("keys", "belong to more than one group; send one operation per group")
}

// DoPart executes one group's part of what the node itself does, for example of a transaction. Reads are linearizable. doubted is as in
// [Options].
func (c *Caller) DoPart(ctx context.Context, o op.Op, doubted *bool) op.Result {
	res := c.doOne(ctx, o, Options{User: access.System, Level: op.Linearizable, Doubted: doubted, patient: mustArrive(o)})
	if res.Err == errSplit { // the parts were made by an older map, so the next attempt can succeed
		return op.Fail(op.Unavailable("a group was split meanwhile"))
	}
	return res
}

// do is doOne for an operation without a fence.
func (c *Caller) do(ctx context.Context, o op.Op, opts Options) op.Result {
	if opts.Level == op.Available && mayFallBack(o) {
		return c.doAvailable(ctx, o, opts)
	}
	opts.NoTouch = opts.NoTouch || ctx.Value(noTouchKey{}) != nil
	a := c.call(o, opts)
	if c.inside != nil {
		var cancel context.CancelFunc
		ctx, cancel = c.limited(ctx, o)
		defer cancel()
	}
	res := a.run(ctx)
	a.free()
	return res
}

// Pause waits before another attempt, if try attempts have failed before the last one. If ctx ends
// first, it returns the error of ctx, and if the caller is closed, ErrClosed.
func (c *Caller) Pause(ctx context.Context, try int) error {
	c.Sleep(ctx, c.cfg.Backoff.After(try))
	if err := ctx.Err(); err != nil || c.ctx.Err() == nil {
		return err
	}
	return ErrClosed
}

// Sleep waits for d, or until ctx ends or the caller is closed.
func (c *Caller) Sleep(ctx context.Context, d time.Duration) { c.sleep(ctx, d, nil, nil, nil) }

// sleep is Sleep that also ends when one of three channels is closed. It reports whether that was the reason.
func (c *Caller) sleep(ctx context.Context, d time.Duration, replaced, served, elected <-chan struct{}) (woken bool) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-replaced:
		return true
	case <-served:
		return true
	case <-elected:
		return true
	case <-timer.C:
	case <-ctx.Done():
	case <-c.ctx.Done():
	}
	return false
}

// Cluster returns the cluster's id, or "" if the cluster has not formed yet.
func (c *Caller) Cluster() string { return c.Map().Cluster }

// Map returns the cluster map in use. Do not change it.
func (c *Caller) Map() *placement.Map { return &c.newest().cluster }

// GroupSlots returns one slot of each group that has any. Do not change it.
func (c *Caller) GroupSlots() map[uint64]uint16 { return c.newest().groupSlots }

// newest returns the table of the newest map that is known.
func (c *Caller) newest() *table {
	if c.inside != nil {
		c.inside.follow()
	}
	return c.table.Load()
}

// InOneGroup reports whether all keys of an operation belong to one group.
func (c *Caller) InOneGroup(o op.Routed) bool {
	_, together := c.newest().groupOf(o)
	return together
}

// install makes m the map to route by, unless a newer one is in use.
func (c *Caller) install(m placement.Map) {
	c.mu.Lock()
	defer c.mu.Unlock()
	old := c.table.Load()
	if c.closed || old != nil && m.Epoch <= old.cluster.Epoch {
		return
	}
	c.table.Store(c.newTableLocked(m, old))
	if old != nil {
		close(old.replaced)
	}
}

// sessionsLocked returns the sessions with a group.
func (c *Caller) sessionsLocked(group uint64) *sessions {
	s := c.sessions[group]
	if s == nil {
		s = &sessions{group: group, most: clientSessions}
		if c.inside != nil {
			s.most = mostSessions
		} else {
			s.admission = newWriteQueue()
		}
		c.sessions[group] = s
	}
	return s
}

// Close ends all calls, and waits for the caller's goroutines. The outcome of a write that may have
// been applied is then unknown. Close may be called again.
func (c *Caller) Close() error {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.stop()
	c.network.close()
	c.outages.close()
	return nil
}

// failure returns err as the error of a result.
func failure(err error) *op.Error {
	if e, ok := err.(*op.Error); ok {
		return e
	}
	kind := op.KindUnavailable
	switch {
	case errors.Is(err, op.ErrUnknownOutcome):
		kind = op.KindUnknown
	case errors.Is(err, op.ErrRefused):
		kind = op.KindInvalid
	}
	return &op.Error{Kind: kind, Message: err.Error(), Cause: err}
}
