package queue

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"sync"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/backoff"
)

// Options are those of a worker. The zero value works.
type Options struct {
	Workers int           // jobs in work at once, 1 to MaxJobs; 0 is 10
	Lease   time.Duration // how long a job stays with a worker that has died, at least 10 ms; 0 is 30 s
	Name    string        // of the worker, for people; "" is the host and the process
	// Pause is how long to wait after a number of attempts have failed. nil is a random time, up to a second at first, and then
	// twice as long each time, up to an hour.
	Pause func(attempts int) time.Duration
	// Grace is how long handlers may go on after the context of Work has ended. Then their own contexts end. 0 is 10 s.
	Grace time.Duration
	// UntilEmpty ends the work when no job is ready, and none is in work here. Delayed jobs stay, also those that have failed.
	UntilEmpty bool
}

func (o Options) withDefaults() (Options, error) {
	o.Workers, o.Lease, o.Grace = cmp.Or(o.Workers, 10), cmp.Or(o.Lease, 30*time.Second), cmp.Or(o.Grace, 10*time.Second)
	if o.Name == "" {
		host, _ := os.Hostname()
		o.Name = fmt.Sprintf("%.200s:%d", host, os.Getpid())
	}
	if o.Pause == nil {
		o.Pause = defaultPause
	}
	switch {
	case o.Workers < 1 || o.Workers > MaxJobs:
		return o, op.Invalid("workers", "are %d; there are 1 to %d", o.Workers, MaxJobs)
	case o.Lease < 10*time.Millisecond || o.Lease > maxTime:
		return o, op.Invalid("lease", "is %v; it must lie between 10ms and %v", o.Lease, maxTime)
	}
	return o, nil
}

func defaultPause(attempts int) time.Duration {
	return backoff.Backoff{Min: time.Second, Max: time.Hour}.After(attempts - 1)
}

// worker does jobs. One goroutine owns it, and asks the cluster. The handlers have goroutines of their own.
//
//	claim ──▶ handlers ──▶ ended ──▶ outcomes ─┐
//	  ▲                                        │ in one entry
//	  └────────────────────────────────────────┘
type worker struct {
	queue  Queue
	handle Handler
	opts   Options

	handlers sync.WaitGroup
	runs     map[*run]bool // the handlers that were started, and did not come through ended
	ended    chan *run
	outcomes []collection.Outcome // that the cluster does not know yet
	more     bool                 // there may be jobs
	vain     int                  // how often there was none though there seemed to be one, since the last job
	failed   int                  // how often the cluster did not answer
}

// Work claims jobs and gives them to handle, until ctx ends. Then it claims no more, lets those in work come to their end, and returns
// nil. An error means that the cluster refuses: for example, the user has no right to the queue. If the cluster does not
// answer, Work tries again.
func (q Queue) Work(ctx context.Context, handle Handler, opts Options) error {
	opts, err := opts.withDefaults()
	if err != nil {
		return err
	}
	w := &worker{queue: q, handle: handle, opts: opts, runs: map[*run]bool{}, ended: make(chan *run, opts.Workers), more: true}
	defer w.handlers.Wait()
	return w.work(ctx)
}

func (w *worker) work(ctx context.Context) error {
	waiting, endWait := context.WithCancel(ctx)
	defer endWait()
	var awaited chan bool // nil: nobody waits for a job
	renewal := time.NewTimer(w.opts.Lease / 3)
	defer renewal.Stop()
	stopped := ctx.Done()
	var late <-chan time.Time
	busy := make(chan struct{})
	close(busy)
	for {
		runtime.Gosched() // handlers that take no time end now, so the next claim has their outcomes
		w.collect()
		var next <-chan struct{} // busy: there is something to do at once
		free, idle := w.free(ctx), len(w.runs) == 0
		switch {
		case len(w.outcomes) > 0 || free > 0 && w.more:
			if err := w.exchange(ctx, free); err != nil {
				w.cancelAll(err)
				return err
			}
			next = busy
		case idle && (ctx.Err() != nil || w.opts.UntilEmpty && !w.more):
			return nil
		case awaited == nil && free > 0 && !w.opts.UntilEmpty:
			awaited = w.await(waiting)
		}
		select {
		case r := <-w.ended:
			w.end(r)
		case w.more = <-awaited:
			awaited = nil
		case <-renewal.C:
			renewal.Reset(w.renew(ctx))
		case <-stopped:
			stopped = nil
			late = time.After(w.opts.Grace)
		case <-late:
			w.cancelAll(errStopped)
		case <-next:
		}
	}
}

// free returns how many more jobs could be in work.
func (w *worker) free(ctx context.Context) int {
	if ctx.Err() != nil {
		return 0
	}
	return w.opts.Workers - len(w.runs)
}

// collect takes the outcomes of all handlers that have ended.
func (w *worker) collect() {
	for len(w.ended) > 0 { // nobody else receives
		w.end(<-w.ended)
	}
}

func (w *worker) end(r *run) {
	r.lease.Stop()
	delete(w.runs, r)
	if r.settled.Load() {
		w.more = true // perhaps the next part of this job
	} else {
		w.outcomes = append(w.outcomes, r.outcome)
	}
}

func (w *worker) cancelAll(cause error) {
	for r := range w.runs {
		r.cancel(cause)
	}
}

// exchange tells the cluster the outcomes, and claims up to n jobs in the same entry. An error is final.
func (w *worker) exchange(ctx context.Context, n int) error {
	asked, cancel := context.WithTimeout(context.WithoutCancel(ctx), max(w.opts.Lease/6, time.Second))
	defer cancel()
	all, err := w.queue.exchange(asked, n, w.opts.Lease, w.opts.Name, w.outcomes)
	switch {
	case errors.Is(err, client.ErrUnavailable) && !errors.Is(err, client.ErrClosed), errors.Is(err, client.ErrUnknownOutcome):
		if w.failed++; ctx.Err() != nil && w.failed > 3 {
			return fmt.Errorf("the cluster does not know what became of %d jobs: %w", len(w.outcomes), err)
		}
		_ = pauses.Pause(ctx, w.failed) // at the end of ctx, outcomes are still sent
		return nil
	case err != nil:
		return err
	}
	w.outcomes, w.failed = nil, 0
	if len(all) > 0 {
		w.vain = 0
	} else if w.more {
		w.vain++
	}
	w.more = n > 0 && len(all) == n
	for _, a := range all {
		w.start(ctx, a)
	}
	return nil
}

// pauses are those of a worker whose cluster does not answer, or has given the jobs to others.
var pauses = backoff.Backoff{Min: 2 * time.Millisecond, Max: time.Second}

// await waits until there seems to be a job. Other workers may be faster.
func (w *worker) await(ctx context.Context) chan bool {
	answer, vain := make(chan bool, 1), w.vain
	w.handlers.Go(func() {
		if vain > 0 && pauses.Pause(ctx, min(vain, 6)) != nil {
			answer <- false
			return
		}
		found, err := w.queue.await(ctx, op.MaxWait*time.Millisecond)
		answer <- found || err != nil // then the next claim tells why
	})
	return answer
}
