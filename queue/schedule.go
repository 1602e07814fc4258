package queue

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
)

// Schedule pushes a job again and again, at the times of a cron expression such as "0 3 * * *" or "@every 10m". Times are in UTC, unless the
// expression begins with a zone: "CRON_TZ=Europe/Oslo 0 3 * * *". All processes may call this at their start: there is one schedule with this
// name, and it makes one job for each time. Another expression or job replaces the old one.
//
// Expressions mean what they do in crontab. If both day fields are restricted, either one is enough. A job at a fixed time runs once on a
// day when the clocks change.
//
// The schedule goes on as long as somebody works on the queue. If nobody does for a while, one job makes up for all that were due.
func (q Queue) Schedule(ctx context.Context, name, expression string, job Job) error {
	next, err := after(expression, direct.Of(q.client).Now())
	switch {
	case err != nil:
		return err
	case name == "" || len(name) > collection.MaxJobText:
		return op.Invalid("schedule", "has a name of %d bytes; it has 1 to %d", len(name), collection.MaxJobText)
	case job.ID != "" || job.Delay != 0 || !job.At.IsZero():
		return op.Invalid("job", "of a schedule has no id, delay or time of its own")
	}
	stored, invalid := job.stored()
	if invalid != nil {
		return invalid
	}
	stored.Due = next.UnixMilli()
	_, err = q.do(ctx, "queue|schedule", []byte(name), []byte(expression), stored.Append(nil))
	return err
}

// Unschedule ends a schedule, and reports whether there was one. A job that a worker has goes on.
func (q Queue) Unschedule(ctx context.Context, name string) (existed bool, err error) {
	a, err := q.do(ctx, "queue|unschedule", []byte(name))
	return a.Number > 0, err
}

// next pushes the next job of the schedule to which an attempt belongs, unless somebody has. That comes before the work, so that the
// schedule goes on whatever happens to this worker.
func (a *Attempt) next(ctx context.Context) error {
	if a.cron == "" {
		return nil
	}
	now := direct.Of(a.queue.client).Now()
	if a.fires.After(now) {
		now = a.fires
	}
	at, err := after(a.cron, now)
	if err != nil && a.Order != "" { // more attempts would hold up the jobs with the same order key
		err = Fatal(err)
	}
	for try := 0; err == nil; try++ {
		_, err = a.queue.do(ctx, "queue|next", []byte(a.Schedule), collection.NextArgs(a.Number, at.UnixMilli()))
		if err == nil {
			return nil
		}
		if errors.Is(err, client.ErrUnavailable) || errors.Is(err, client.ErrUnknownOutcome) {
			err = pauses.Pause(ctx, try)
		}
	}
	return fmt.Errorf("pushing the next job of the schedule %s: %w", a.Schedule, err)
}

// continueSchedules calls next for claimed jobs, and returns those that can be done. The others fail with the reason, as they do in
// [Queue.Work].
func continueSchedules(ctx context.Context, claimed []*Attempt) []*Attempt {
	return slices.DeleteFunc(claimed, func(a *Attempt) bool {
		err := a.next(ctx)
		if err == nil {
			return false
		}
		o := Again(max(defaultPause(a.Attempts), time.Second), err.Error())
		if isFatal(err) {
			o = Dead(err.Error())
		}
		_ = a.Settle(ctx, o) // if that fails, the lease ends
		return true
	})
}
