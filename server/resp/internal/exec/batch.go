package exec

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/ringraft/ringraft/internal/net/origin"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/backoff"
)

// This file runs jobs in one transaction, until they are committed or must take another step.

const (
	// reserveTime is how long the batch of a group waits for its keys.
	reserveTime = 100 * time.Millisecond
	// firstLease is how long keys are reserved for a short run. It doubles with each further one.
	firstLease = 250 * time.Millisecond
	// maxReserved is beyond how many keys a job reserves nothing before its first run. It will probably take a prefix lock.
	maxReserved = op.MaxTxnKeys
	// contendedTime is how long after a conflict a queue reserves keys before the first run.
	contendedTime = 100 * time.Millisecond
)

// pauses are those between runs if reservations do not help.
var pauses = backoff.Backoff{Min: time.Millisecond, Max: 32 * time.Millisecond}

// batch is jobs that take the same step. A job that leaves it belongs to its own goroutine again.
type batch struct {
	*Executor
	step      step
	jobs      []*Job
	first     *Job   // whose goroutine runs a batch of a queue
	more      func() // adds the jobs that have come to the queue
	contended time.Time

	used [][]byte  // the keys of the last run that was lost
	lost *op.Error // why it was

	timing    timing
	committed int // jobs
}

func (b *batch) shared() bool { return b.more != nil }

// settle returns when all jobs have left, but for those that did not fit.
func (b *batch) settle() {
	for try := 0; b.gather() && !b.attempt(try); try++ {
		switch conflict := b.lost.Is(op.ErrLocked); {
		case b.step == once:
			b.leave(len(b.jobs), withKey, b.outage())
		case b.step == withGroup && (!conflict || try > 1):
			b.leave(len(b.jobs), once, b.outage())
		case !conflict || try > 0:
			_ = pauses.Pause(b.ctx, try) // gather looks at the jobs' contexts
		}
		if len(b.jobs) == 0 || b.shared() && b.jobs[0] != b.first {
			return
		}
	}
}

// outage returns why the last run was lost, unless that was a conflict. A job whose time ends at its next step reports it.
func (b *batch) outage() *op.Error {
	if b.lost.Is(op.ErrLocked) {
		return nil
	}
	return b.lost
}

// gather adds new jobs, and ends those that must not run any more. It reports whether any are left.
func (b *batch) gather() bool {
	if b.shared() {
		b.more()
	}
	b.jobs = slices.DeleteFunc(b.jobs, func(j *Job) bool {
		err := b.whyOver(j)
		if err == nil {
			return false
		}
		j.done = j.Units
		b.release(j, over, err)
		return true
	})
	return len(b.jobs) > 0
}

// whyOver returns the outcome of a job that must not run, or nil. One whose client has given up would spoil a shared commit.
func (b *batch) whyOver(j *Job) *op.Error {
	if j.ctx.Err() != nil {
		return cmp.Or(b.lost, j.err, errQueue())
	}
	if len(b.jobs) == 1 {
		return nil
	}
	if verdict := origin.Check(origin.Of(j.whole), origin.Attempt{}); verdict.Refuses() {
		return verdict.Err()
	}
	return nil
}

// leave sends the first n jobs to their next step.
func (b *batch) leave(n int, next step, err *op.Error) {
	for _, j := range b.jobs[:n] {
		b.release(j, next, err)
	}
	b.jobs = b.jobs[n:]
}

func (b *batch) release(j *Job, next step, err *op.Error) {
	if j.next, j.err = next, err; b.shared() && j != b.first {
		j.leads <- false
	}
}

// attempt runs and commits the jobs. If it returns false, nothing has happened, and b.lost says why.
func (b *batch) attempt(try int) (settled bool) {
	r := b.newReservation()
	defer r.release()
	if !b.reserve(r, try) {
		b.leave(len(b.jobs), once, nil)
		return true
	}
	if !b.gather() {
		return true
	}
	begun := time.Now()
	t, n := b.runFirstJobs()
	if t == nil {
		return true
	}
	defer b.closeTx(t)
	res := op.Fail(t.err)
	if t.err == nil {
		res = b.commit(t, r, b.jobs[:n])
	}
	if t.source.lock != nil {
		t.source.lock.release(res.Err == nil && !res.Unmet)
	}
	t.guests.finish(&res, &b.seen)
	switch {
	case res.Err == errNeedsLock:
		j := b.jobs[0]
		j.scope = t.locking.scopeOfRun()
		j.Long = true
		j.ctx = j.whole
		b.leave(1, alone, nil)
		return true
	case res.Unmet && n == 1 && len(t.entries) == 1 && t.writeSet.Count() == 0 && !t.source.fresh && t.source.lock == nil: // a fresh read needs no commit, and holds nobody up
		b.jobs[0].ReadOnly = true
		b.leave(1, alone, nil)
		return true
	case res.Unmet, res.Err == errChanged, res.Err.Is(op.ErrLocked):
		used := t.proposal.footprint()
		b.lost, b.contended, b.used = errContention(), time.Now(), used.keys
		b.learnTiming(t, used, time.Since(begun))
		return false
	case origin.Refused(res.Err) && n > 1:
		b.leave(n, alone, nil)
		return true
	case origin.Refused(res.Err):
	case res.Err.NoMajority():
		if n > 1 { // the others may not need that group
			b.leave(n, alone, nil)
			return true
		}
	case res.Err.Is(op.ErrUnavailable):
		b.lost = res.Err
		return false
	case res.Err.Is(op.ErrRefused) && n > 1: // perhaps because of one of them
		b.leave(n, alone, nil)
		return true
	case res.Err == nil && t.messages.count() > 0:
		t.messages.send(b.Executor, t.source.groups)
	}
	b.committed = n
	b.leave(n, over, res.Err)
	return true
}

// reserve gets the keys if others are likely to want them. It returns false if the jobs should not wait for them together.
func (b *batch) reserve(r *reservation, try int) bool {
	first := b.jobs[0]
	if first.scope != nil || len(first.Keys) > maxReserved && b.used == nil {
		return true
	}
	if b.step != withKey && time.Since(b.contended) > contendedTime && b.used == nil && (!first.Long || first.ReadOnly) {
		return true
	}
	keys := slices.Clip(b.used)
	for _, j := range b.jobs {
		keys = append(keys, j.Keys...)
	}
	ctx, lease := first.ctx, min(firstLease<<min(try, 8), b.cfg.Timeout)
	if first.Long {
		deadline, _ := first.whole.Deadline()
		lease = time.Until(deadline) + b.cfg.Timeout // for the run and the commit
	}
	lease += b.timing.lead
	if b.step == withGroup {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(b.ctx, reserveTime)
		defer cancel()
	}
	granted, waited := r.take(ctx, keys, lease)
	if waited {
		b.contended = time.Now()
	}
	return granted || b.step != withGroup || !waited && ctx.Err() == nil
}

func errContention() *op.Error {
	return &op.Error{Kind: op.KindLocked, Message: "others have changed or locked the same keys each time this was tried"}
}
