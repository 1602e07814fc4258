package exec

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/ringraft/ringraft/internal/backoff"
	"github.com/ringraft/ringraft/op"
)

// This file runs jobs in one transaction, until they are committed or must take another step.

const (
	// A shared run starts no further unit after runTime. A unit that is not done after shortTime runs alone.
	runTime   = 50 * time.Millisecond
	shortTime = 75 * time.Millisecond
	// sharedKeys ends a run, too. Its commit must take much less than stallTime: otherwise the jobs behind it would all run by
	// themselves, and conflict, just when the node is overloaded.
	sharedKeys = 1024
	// reserveTime is how long the batch of a group waits for its keys.
	reserveTime = 100 * time.Millisecond
	// firstLease is how long keys are reserved for a short run. It doubles with each further one.
	firstLease = 250 * time.Millisecond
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

	timing timing
}

func (b *batch) shared() bool { return b.more != nil }

// settle returns when all jobs have left, but for those that did not fit.
func (b *batch) settle() {
	for try := 0; b.gather() && !b.attempt(try); try++ {
		switch conflict := b.lost.Is(op.ErrLocked); {
		case b.step == once:
			b.leave(len(b.jobs), withKey, nil)
		case b.step == withGroup && (!conflict || try > 1):
			b.leave(len(b.jobs), once, nil)
		case !conflict || try > 0:
			_ = pauses.Pause(b.ctx, try) // gather looks at the jobs' contexts
		}
		if len(b.jobs) == 0 || b.shared() && b.jobs[0] != b.first {
			return
		}
	}
}

// gather adds new jobs, and ends those whose time is over. It reports whether any are left.
func (b *batch) gather() bool {
	if b.shared() {
		b.more()
	}
	b.jobs = slices.DeleteFunc(b.jobs, func(j *Job) bool {
		if j.ctx.Err() == nil {
			return false
		}
		j.done = j.Units
		b.release(j, over, cmp.Or(b.lost, errQueue()))
		return true
	})
	return len(b.jobs) > 0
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
	t := b.newTx()
	defer b.returnTable(t)
	defer t.memory.Set(0)
	n := b.run(t)
	t.returnWorkspace()
	res := op.Fail(t.err)
	if t.err == nil && n > 0 {
		res = b.commit(t, r, b.jobs[:n])
	}
	b.tellGuests(t, &res)
	switch {
	case res.Unmet && n == 1 && len(t.entries) == 1 && t.writes == 0 && !t.source.fresh: // a fresh read needs no commit, and holds nobody up
		b.jobs[0].ReadOnly = true
		b.leave(1, alone, nil)
		return true
	case res.Unmet, res.Err == errChanged, res.Err.Is(op.ErrLocked):
		b.lost, b.contended, b.used = errContention(), time.Now(), t.usedKeys()
		if r.id != 0 { // the due time is part of the ticket
			b.learnTiming(t, time.Since(begun))
		}
		return false
	case res.Err.Is(op.ErrUnavailable):
		b.lost = res.Err
		return false
	case res.Err.Is(op.ErrRefused) && n > 1: // perhaps because of one of them
		b.leave(n, alone, nil)
		return true
	case res.Err == nil && len(t.messages) > 0:
		b.cfg.Publish(b.ctx, t.messages)
	}
	b.leave(n, over, res.Err)
	return true
}

// reserve gets the keys if others are likely to want them. It returns false if the jobs should not wait for them together.
func (b *batch) reserve(r *reservation, try int) bool {
	first := b.jobs[0]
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

func (b *batch) newTx() *Tx {
	s, first := b.newSource(), b.jobs[0]
	b.timing.apply(s)
	if first.ReadOnly || first.Observe != nil {
		s.fresh, s.job = true, first
	}
	table := b.borrowTable(min(len(first.Keys), op.MaxTxnKeys))
	t := &Tx{source: s, shared: b.shared(), leastOverdraft: op.FullOverdraft, entryTable: table}
	t.limits = op.Limits{MaxValue: int(s.groups.Settings.MaxValueBytes), Features: s.groups.FeatureLevel}
	t.named, t.memory.Account = t.logsPages() && s.groups.Settings.KeyEvents != 0, first.Memory
	return t
}

// run executes the first jobs, and returns how many.
func (b *batch) run(t *Tx) (n int) {
	begun := time.Now()
	short, cancel := context.WithTimeout(b.ctx, shortTime)
	defer cancel()
	full := func() bool {
		return t.unit > 0 && (t.held > sharedBytes || len(t.entries) > sharedKeys || time.Since(begun) > runTime)
	}
	for n < len(b.jobs) && !full() {
		j := b.jobs[n]
		err := b.runJob(short, t, j, full)
		switch {
		case !b.shared():
			j.Long = j.Long || time.Since(begun) > shortTime
			if t.err == nil && time.Since(begun) > b.cfg.Timeout/4 {
				j.ctx = j.whole // there must be time for another run
			}
			return 1
		case t.err != nil:
			return n
		case j.done > 0:
			n++
		case n > 0: // it may fit into an empty transaction
			return n
		case b.step == withGroup && len(t.source.missed) > 0: // a read is held up, and would hold up the others in turn
			b.leave(len(b.jobs), once, nil)
		default:
			j.Long = err == errAlone || short.Err() != nil
			b.leave(1, alone, nil)
			return 0
		}
	}
	return n
}

// runJob executes the first units of a job. It takes back a unit that fails or is not done when short ends, and returns its error. Only the
// first unit of a job that runs by itself has all its time, and leaves its error in t.
func (b *batch) runJob(short context.Context, t *Tx, j *Job, full func() bool) *op.Error {
	more := true
	for j.done = 0; more && j.done < j.Units && (j.done == 0 || !full()); j.done++ {
		ctx := short
		if t.shared = b.shared() || j.done > 0; !t.shared {
			ctx = j.whole
		}
		before := t.beginUnit(ctx, j.User)
		more = j.Run(t, j.done) && t.err == nil
		if err := t.err; t.shared && err != errChanged && (err != nil || ctx.Err() != nil) {
			t.discard(before)
			return err
		}
	}
	return nil
}

func (t *Tx) usedKeys() [][]byte {
	keys := make([][]byte, len(t.entries))
	for i, e := range t.entries {
		keys[i] = e.key
	}
	return keys
}

func errContention() *op.Error {
	return &op.Error{Kind: op.KindLocked, Message: "others have changed or locked the same keys each time this was tried"}
}
