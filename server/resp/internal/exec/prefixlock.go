package exec

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/data/prefixlock"
	"github.com/ringraft/ringraft/internal/net/origin"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/transport/caller"
)

// This file takes, renews and releases the prefix lock of one attempt. See docs/decisions/0119-invalidation.md.

const (
	// lockedFactor is how many times the usual time a run under a lock has.
	lockedFactor = 120
	renewPeriod  = prefixlock.Lease / 5 * time.Millisecond
)

var (
	errLockLost = &op.Error{Kind: op.KindLocked, Message: "the lock on the command's prefixes has ended; nothing happened"}
	errKilled   = op.Invalid("script", "was ended by SCRIPT KILL; nothing happened")
)

// prefixLock is the lock of one attempt, in all its groups. The goroutine of the run owns it.
type prefixLock struct {
	*Executor
	job    *Job
	placed *placement.Map
	id     uint64

	run      context.Context // of the run. It does not end with the client
	stop     context.CancelCauseFunc
	held     context.Context // ends with release
	unhold   context.CancelFunc
	renewals sync.WaitGroup

	groups    map[uint64]*lockedGroup
	abandoned bool // the client has given up
}

// lockedGroup is the lock in one group.
type lockedGroup struct {
	slots    []uint16
	key      []byte
	prefixes int    // how many of the scope's prefixes it has
	ordered  int    // how many it had before the client gave up
	index    uint64 // shows all earlier writes under them
	current  bool   // the replica here has applied index

	list  []byte // deleted keys that are not sent yet
	lists int    // sent
}

func (x *Executor) newPrefixLock(j *Job, placed *placement.Map) *prefixLock {
	l := &prefixLock{Executor: x, job: j, placed: placed, id: rand.Uint64(), groups: map[uint64]*lockedGroup{}}
	l.held, l.unhold = context.WithCancel(x.ctx)
	l.run, l.stop = context.WithCancelCause(l.held)
	limit := lockedFactor * x.cfg.Timeout
	overdue := time.AfterFunc(limit, func() { l.stop(op.Invalid("command", "was not done in time: the limit is %v", limit)) })
	context.AfterFunc(l.held, func() { overdue.Stop() })
	x.locks.Store(l, nil)
	return l
}

// Kill ends a user's runs under prefix locks, or those of all users for an administrator. It reports whether there were any.
func (x *Executor) Kill(user *access.User) (found bool) {
	for held := range x.locks.Range {
		l := held.(*prefixLock)
		if user.May(access.Admin) || user.Name() == l.job.User.Name() {
			_, running := x.locks.LoadAndDelete(l)
			if running {
				l.stop(errKilled)
				found = true
			}
		}
	}
	return found
}

// endRun returns why the run must not be committed, or nil.
func (l *prefixLock) endRun() *op.Error {
	_, running := l.locks.LoadAndDelete(l)
	if !running {
		return errKilled
	}
	cause, _ := errors.AsType[*op.Error](context.Cause(l.run))
	return cause
}

// take locks the job's whole scope. The lowest group comes first, so that two runs do not keep each other out.
func (l *prefixLock) take() *op.Error {
	ids := slices.Sorted(maps.Keys(l.job.scope.groups))
	isNew := len(l.groups) == 0
	for _, id := range ids {
		if l.groups[id] == nil {
			l.groups[id] = l.newGroup(id)
		}
	}
	if isNew && len(ids) > 1 {
		if err := inEachGroup(ids, l.askTurn); err != nil {
			return err
		}
	}
	if err := l.takeIn(ids[0]); err != nil {
		return err
	}
	return inEachGroup(ids[1:], l.takeIn)
}

// inEachGroup calls ask for all groups at the same time, and returns the first error.
func inEachGroup(ids []uint64, ask func(id uint64) *op.Error) *op.Error {
	failures := make([]*op.Error, len(ids))
	tasks.InParallel(ids, func(i int, id uint64) { failures[i] = ask(id) })
	return cmp.Or(failures...)
}

// askTurn fails while it is the turn of writers in a group. A lock in their other groups would keep them out meanwhile.
func (l *prefixLock) askTurn(id uint64) *op.Error {
	question := txnop.LockPrefixes{Slots: l.groups[id].slots[:1], ID: l.id, Prefixes: l.job.scope.prefixes, Release: true}
	return l.send(l.run, question).Err
}

// extend is take for a run that has begun. That continues without its client.
func (l *prefixLock) extend() *op.Error {
	l.abandoned = l.abandoned || errors.Is(l.job.whole.Err(), context.Canceled)
	err := l.take()
	if origin.Refused(err) {
		l.abandoned = true
		return l.take()
	}
	return err
}

func (l *prefixLock) newGroup(id uint64) *lockedGroup {
	g := new(lockedGroup)
	for slot := range uint16(op.Slots) {
		if l.placed.GroupOf(slot) == id {
			g.slots = append(g.slots, slot)
		}
	}
	g.key = txnop.LockPrefixes{Slots: g.slots, ID: l.id}.Key()
	return g
}

// takeIn adds the prefixes that a group lacks, and waits for the transactions that were prepared under them.
func (l *prefixLock) takeIn(id uint64) *op.Error {
	g := l.groups[id]
	wanted := l.job.scope.prefixes
	if g.prefixes == len(wanted) {
		return nil
	}
	ctx, cancel := context.WithTimeout(l.run, l.cfg.Timeout)
	defer cancel()
	var client origin.Origin
	if !l.abandoned {
		client = origin.Of(l.job.whole)
	}
	res := l.send(origin.With(ctx, client), txnop.LockPrefixes{Slots: g.slots, ID: l.id, Prefixes: wanted[g.prefixes:], Extend: g.prefixes > 0})
	for try := 0; res.Err == nil && res.Found; try++ {
		_ = pauses.Pause(ctx, try) // the next call fails if ctx has ended
		res = l.send(ctx, l.renewal(g))
	}
	if res.Err != nil {
		return res.Err
	}
	if g.prefixes == 0 {
		l.renewals.Go(func() { l.keep(g) })
	}
	g.prefixes = len(wanted)
	if !l.abandoned {
		g.ordered = g.prefixes
	}
	g.index = res.Index
	g.current = false
	l.seen.Note(id, res.Index)
	return nil
}

func (l *prefixLock) renewal(g *lockedGroup) txnop.LockPrefixes {
	return txnop.LockPrefixes{Slots: g.slots, ID: l.id, Extend: true}
}

// keep renews the lock until its release. If that fails unnoticed, the commit finds out.
func (l *prefixLock) keep(g *lockedGroup) {
	for {
		tasks.Pause(l.held, renewPeriod)
		if l.held.Err() != nil {
			return
		}
		res := l.send(l.held, l.renewal(g))
		if res.Err == errLockLost {
			l.stop(errLockLost)
			return
		}
	}
}

// send executes an operation that changes no key. So its outcome is never unknown to the client.
func (l *prefixLock) send(ctx context.Context, o op.Write) op.Result {
	ctx, cancel := context.WithTimeout(ctx, l.cfg.Timeout)
	defer cancel()
	res := l.cfg.Cluster.Do(ctx, o, caller.Options{User: access.System, Once: true})
	switch {
	case res.Err.Is(op.ErrUnknownOutcome):
		return op.Fail(op.Unavailable("%s", res.Err.Message))
	case res.Unmet, res.Err != nil && !l.cfg.Cluster.InOneGroup(o):
		return op.Fail(errLockLost)
	}
	return res
}

// isCurrent reports whether the replica here shows all writes from before the lock. No compare would notice an older one.
func (l *prefixLock) isCurrent(group uint64) bool {
	g := l.groups[group]
	if g == nil {
		return true
	}
	g.current = g.current || l.cfg.Replicas.Applied(group) >= g.index
	return g.current
}

// release ends the lock, unless its commit has. If that fails, the lock expires.
func (l *prefixLock) release(committed bool) {
	l.locks.Delete(l)
	l.unhold()
	l.renewals.Wait()
	if committed {
		return
	}
	ctx, cancel := context.WithTimeout(l.ctx, renewPeriod)
	defer cancel()
	var calls sync.WaitGroup
	for _, g := range l.groups {
		if g.prefixes > 0 {
			calls.Go(func() { l.send(ctx, txnop.LockPrefixes{Slots: g.slots[:1], ID: l.id, Release: true}) })
		}
	}
	calls.Wait()
}
