package queue

import (
	"context"
	"fmt"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
)

// Attempt is a job that a worker has claimed. [Queue.Work] gives it to the handler, and [Queue.Claim] to those who do without.
type Attempt struct {
	Body     []byte
	ID       string
	Order    string
	Priority int

	Number   uint64 // of the job
	Attempts int    // with this one
	Most     int    // after so many the job is dead; Endless: never
	// Token is higher than those of all earlier attempts at the job. Systems that keep the highest token that they have seen can refuse those
	// who are late.
	Token  uint64
	Reason string // why the last attempt has failed
	// Schedule is the name of the schedule that has pushed the job, or "".
	Schedule string
	Result   []byte // what an earlier attempt has reported
	// Until is when the lease ends, by the clock of this process. [Queue.Work] renews it; whoever uses [Queue.Claim] calls
	// [Attempt.Extend].
	Until time.Time

	queue Queue
	run   *run      // of Work, or nil
	cron  string    // of the schedule, if this is its last job
	fires time.Time // the time of the job in the schedule
}

// Key returns a text for this job alone, such as "mail/1766586851000000". Give it to other systems as the idempotency key.
func (a *Attempt) Key() string { return fmt.Sprintf("%s/%d", a.queue.name, a.Number) }

// Report says how far the work is, in up to 1000 bytes. Others can read it, see [Queue.Jobs], and so can the next attempt. It is sent when
// the lease is renewed.
func (a *Attempt) Report(progress []byte) {
	if a.run != nil {
		progress = append([]byte{}, progress[:min(len(progress), collection.MaxJobNote)]...)
		a.run.progress.Store(&progress)
	}
}

// Outcome is what becomes of a job after an attempt. Make it with [Done], [Again], [Next] or [Dead].
type Outcome struct{ o collection.Outcome }

// Done means that the job is done. The result can be nil. Others can read it as long as the job is kept, see [Job].
func Done(result []byte) Outcome {
	return Outcome{collection.Outcome{Step: collection.StepDone, Result: result}}
}

// Again means that the attempt has failed, and that the next one follows after a pause. If it was the last one, the job is dead.
func Again(pause time.Duration, reason string) Outcome {
	return Outcome{collection.Outcome{Step: collection.StepAgain, After: roundUp(pause), Note: cut(reason)}}
}

// Next means that this part of the work is done. The job goes on with a new body after a pause, and its attempts are counted anew.
func Next(body []byte, pause time.Duration) Outcome {
	return Outcome{collection.Outcome{Step: collection.StepAgain, After: roundUp(pause), Next: append([]byte{}, body...)}}
}

// Dead means that no other attempt would help.
func Dead(reason string) Outcome {
	return Outcome{collection.Outcome{Step: collection.StepDead, Note: cut(reason)}}
}

func cut(reason string) []byte { return []byte(reason[:min(len(reason), collection.MaxJobNote)]) }

// Settle says what becomes of the job, and does the effects in the same step: all of that or nothing, also if the keys are in other
// groups. If another worker has claimed the job meanwhile, the error is [ErrLost].
func (a *Attempt) Settle(ctx context.Context, o Outcome, effects ...client.Op) error {
	err := a.settle(ctx, o, effects)
	if err == nil {
		a.Settled()
	}
	return err
}

func (a *Attempt) settle(ctx context.Context, o Outcome, effects []client.Op) error {
	if len(effects) > 0 {
		_, err := a.queue.client.Txn(ctx, client.Txn{Then: append([]client.Op{a.SettleOp(o)}, effects...)})
		return err
	}
	out, invalid := a.outcome(o)
	if invalid != nil {
		return invalid
	}
	counts, err := a.queue.outcomes.do(ctx, out)
	if err == nil && !counts {
		err = fmt.Errorf("%w: another worker has job %d, or it is gone", ErrLost, a.Number)
	}
	return err
}

// settleAll returns for each outcome whether it counts.
func (q Queue) settleAll(ctx context.Context, outcomes []collection.Outcome) ([]bool, error) {
	a, err := q.client.Do(ctx, q.settle(false, outcomes...))
	counts := make([]bool, len(outcomes))
	for i, yes := range a.Value.Bytes {
		counts[i] = yes != 0
	}
	return counts, err
}

// SettleOp is [Attempt.Settle] as a part of a transaction, which fails with [ErrLost] if another worker has the job. After it, call
// [Attempt.Settled].
func (a *Attempt) SettleOp(o Outcome) client.Op {
	out, err := a.outcome(o)
	if err != nil {
		return direct.Op(nil, err)
	}
	return a.queue.settle(true, out)
}

func (a *Attempt) outcome(o Outcome) (collection.Outcome, *op.Error) {
	out := o.o
	out.Number, out.Token = a.Number, a.Token
	if out.After < 0 || out.After > collection.MaxJobTime {
		return out, op.Invalid("pause", "is %d ms; it must lie between 0 and %v", out.After, maxTime)
	}
	return out, nil
}

// Settled tells [Queue.Work] that the job is settled, so that what the handler returns does not count.
func (a *Attempt) Settled() {
	if a.run != nil {
		a.run.settled.Store(true)
	}
}

// settle returns the command for outcomes. If all is true, all of them must count, else none does.
func (q Queue) settle(all bool, outcomes ...collection.Outcome) client.Op {
	name := "queue|settle"
	args := [][]byte{collection.SettleArgs(all)}
	for i := range outcomes {
		if outcomes[i].Grows() {
			name = "queue|save"
		}
		args = append(args, outcomes[i].Append(nil))
	}
	return q.command(name, args)
}

// Claim takes up to n jobs, at most [MaxJobs], for the time of a lease. It waits until there is one, or until ctx ends: then there is no job,
// and no error. worker says who has the jobs, for people. Jobs come in the order of their priority, and then of their numbers.
func (q Queue) Claim(ctx context.Context, n int, lease time.Duration, worker string) ([]*Attempt, error) {
	return q.ClaimWithin(ctx, n, lease, worker, maxTime)
}

// ClaimWithin is [Queue.Claim] for those who wait for a limited time; 0 is not at all.
func (q Queue) ClaimWithin(ctx context.Context, n int, lease time.Duration, worker string, wait time.Duration) ([]*Attempt, error) {
	for ends, vain := time.Now().Add(wait), 0; ; vain++ {
		all, err := q.exchange(ctx, n, lease, worker, nil)
		claimed := len(all)
		if all = continueSchedules(ctx, all); len(all) > 0 || err != nil {
			return all, err
		}
		if claimed > 0 && vain < MaxJobs && ctx.Err() == nil { // other jobs may be ready behind those of bad schedules
			continue
		}
		left := time.Until(ends)
		if n == 0 || left < time.Millisecond || ctx.Err() != nil {
			return nil, nil
		}
		found, err := q.await(ctx, left)
		if err != nil || found && vain > 0 { // others are faster, or the next claim tells what is wrong
			_ = pauses.Pause(ctx, min(vain, 6))
		}
		if !found {
			vain = 0
		}
	}
}

// Claimed returns an attempt by the numbers that came with it, for those who pass it on to another process. It has no body.
func (q Queue) Claimed(number, token uint64) *Attempt {
	return &Attempt{Number: number, Token: token, queue: q}
}

// exchange settles jobs and claims others, in one entry.
func (q Queue) exchange(ctx context.Context, n int, lease time.Duration, worker string, outcomes []collection.Outcome) ([]*Attempt, error) {
	switch {
	case n < 0 || n > MaxJobs:
		return nil, op.Invalid("jobs", "are %d; a worker claims up to %d at once", n, MaxJobs)
	case lease < time.Millisecond || lease > maxTime:
		return nil, op.Invalid("lease", "is %v; it must lie between 1ms and %v", lease, maxTime)
	case len(worker) > collection.MaxJobText:
		return nil, op.Invalid("worker", "has %d bytes; the limit is %d", len(worker), collection.MaxJobText)
	}
	args := [][]byte{collection.ClaimArgs(uint64(n), lease.Milliseconds()), []byte(worker)}
	for i := range outcomes {
		args = append(args, outcomes[i].Append(nil))
	}
	sent := time.Now()
	answer, err := q.do(ctx, "queue|claim", args...)
	if err != nil {
		return nil, err
	}
	all := make([]*Attempt, len(answer.List))
	for i, encoded := range answer.List {
		job, err := collection.ReadJob(encoded)
		if err != nil {
			return nil, fmt.Errorf("claiming jobs of %s: %w", q.name, err)
		}
		all[i] = q.attempt(job)
		all[i].Until = leaseEnd(sent, lease)
	}
	return all, nil
}

// leaseEnd is when a lease ends that was asked for at the time sent. Nodes leave out parts of a millisecond.
func leaseEnd(sent time.Time, lease time.Duration) time.Time {
	return sent.Add(lease - time.Millisecond)
}

func (q Queue) attempt(j collection.Job) *Attempt {
	a := &Attempt{
		Body: j.Body, ID: string(j.ID), Order: string(j.Order), Priority: int(j.Priority), Number: j.Number, Attempts: int(j.Attempts),
		Most: int(j.Most), Token: j.Token, Reason: string(j.Note), Result: j.Result, queue: q,
		Schedule: string(j.Schedule), cron: string(j.Cron), fires: time.UnixMilli(j.Fires),
	}
	if j.Most == 0 {
		a.Most = Endless
	}
	return a
}

// await waits until a job can be claimed, and reports whether one can be.
func (q Queue) await(ctx context.Context, most time.Duration) (found bool, err error) {
	ask := op.AwaitJob{Name: []byte(q.name), Wait: min(most.Milliseconds(), op.MaxWait)}
	res, err := direct.Of(q.client).Ask(ctx, ask, client.Session)
	return res.Found, err
}

// Extend lets the lease last for a time from now on. If another worker has the job, the error is [ErrLost].
func (a *Attempt) Extend(ctx context.Context, lease time.Duration) error {
	if lease < time.Millisecond || lease > maxTime {
		return op.Invalid("lease", "is %v; it must lie between 1ms and %v", lease, maxTime)
	}
	sent := time.Now()
	o := collection.Outcome{Number: a.Number, Token: a.Token, Step: collection.StepExtend, After: lease.Milliseconds()}
	_, err := a.queue.client.Do(ctx, a.queue.settle(true, o))
	if err == nil {
		a.Until = leaseEnd(sent, lease)
	}
	return err
}
