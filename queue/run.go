package queue

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/data/collection"
)

// Handler does a job. If it returns nil, the job is done. After an error another attempt follows, unless the error is a [Fatal] one.
// The context ends when the worker has lost the job, and some time after that of [Queue.Work].
type Handler func(ctx context.Context, a *Attempt) error

// Fatal marks an error of a [Handler] after which no other attempt would help: the job is dead.
func Fatal(err error) error { return &fatal{err} }

type fatal struct{ error }

func (f *fatal) Unwrap() error { return f.error }

func isFatal(err error) bool {
	_, ok := errors.AsType[*fatal](err)
	return ok
}

// errStopped ends the handlers of a worker that has been told to stop.
var errStopped = errors.New("the worker stops")

// errExit is the failure of a handler that has called runtime.Goexit, as tests do that fail.
var errExit = errors.New("the handler has ended its goroutine")

// run is a handler at work.
type run struct {
	attempt  *Attempt
	cancel   context.CancelCauseFunc
	settled  atomic.Bool
	lease    *time.Timer            // cancels the handler a little before the lease ends
	progress atomic.Pointer[[]byte] // that is not sent yet
	outcome  collection.Outcome     // set when the handler has ended
}

// start calls the handler, and passes the run on to ended after that.
func (w *worker) start(ctx context.Context, a *Attempt) {
	r := &run{attempt: a}
	a.run = r
	ctx, r.cancel = context.WithCancelCause(context.WithoutCancel(ctx))
	r.lease = time.AfterFunc(w.sureFor(a.Until), func() {
		if !r.settled.Load() {
			r.cancel(ErrLost)
		}
	})
	w.runs[r] = true
	w.handlers.Go(func() {
		err := errExit
		defer func() {
			r.outcome = w.outcomeOf(ctx, a, err)
			r.cancel(nil)
			w.ended <- r
		}()
		err = w.call(ctx, a)
	})
}

// sureFor returns for how long a job surely stays with this worker.
func (w *worker) sureFor(leaseEnd time.Time) time.Duration {
	return time.Until(leaseEnd) - w.opts.Lease/20
}

func (w *worker) call(ctx context.Context, a *Attempt) (err error) {
	defer func() {
		if bug := recover(); bug != nil { // the other jobs can go on
			err = fmt.Errorf("panic: %v\n%s", bug, debug.Stack())
		}
	}()
	if err := a.next(ctx); err != nil {
		return err
	}
	return w.handle(ctx, a)
}

func (w *worker) outcomeOf(ctx context.Context, a *Attempt, err error) collection.Outcome {
	var o Outcome
	switch {
	case err == nil:
		o = Done(nil)
	case isFatal(err):
		o = Dead(err.Error())
	case errors.Is(context.Cause(ctx), errStopped):
		o.o.Step = collection.StepReturn
	default:
		o = Again(min(max(w.opts.Pause(a.Attempts), 0), maxTime), err.Error())
	}
	if progress := a.run.progress.Swap(nil); progress != nil {
		o.o.Result = *progress
	}
	o.o.Number, o.o.Token = a.Number, a.Token
	return o.o
}

// renew extends the leases of all jobs in work. It returns when to do so again.
func (w *worker) renew(ctx context.Context) time.Duration {
	var runs []*run
	var leases []collection.Outcome
	for r := range w.runs {
		if r.settled.Load() {
			continue
		}
		o := collection.Outcome{Number: r.attempt.Number, Token: r.attempt.Token, Step: collection.StepExtend, After: w.opts.Lease.Milliseconds()}
		if progress := r.progress.Swap(nil); progress != nil {
			o.Result = *progress
		}
		runs, leases = append(runs, r), append(leases, o)
	}
	if len(runs) == 0 {
		return w.opts.Lease / 3
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), w.opts.Lease/6)
	defer cancel()
	sent := time.Now()
	answer, err := w.queue.client.Do(ctx, w.queue.settle(false, leases...))
	if err != nil {
		return w.opts.Lease / 20
	}
	for i, r := range runs {
		if i < len(answer.Value.Bytes) && answer.Value.Bytes[i] != 0 {
			r.lease.Reset(w.sureFor(leaseEnd(sent, w.opts.Lease)))
		} else {
			r.cancel(ErrLost)
		}
	}
	return w.opts.Lease / 3
}
