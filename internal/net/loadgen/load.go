package loadgen

import (
	"cmp"
	"context"
	"errors"
	"math"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

const (
	// MaxCallers is the maximum number of callers.
	MaxCallers = 1 << 16
	// MaxBatch is the maximum number of requests that a caller sends together.
	MaxBatch = 1024
	// AwayAfter is how long a store may answer nothing before it counts as away.
	AwayAfter = 10 * time.Second

	errorPause   = 10 * time.Millisecond  // of a closed loop's caller whose request failed
	shortestPart = 100 * time.Millisecond // of the series
	seriesPoints = 100                    // at most
)

// Load is a load on a store. Fields without a default are required.
type Load struct {
	Store    Store
	Work     Workload
	Callers  int           // 1 to MaxCallers
	Batch    int           // the requests that a caller sends together; 0: 1
	Rate     float64       // requests/s that are due, of an open loop; 0: a closed loop
	Backlog  int           // requests of an open loop that may wait; more are given up
	Requests int64         // that are sent at most; 0: any number
	Duration time.Duration // that the measurement takes at most
	// Progress is called now and then with the time that has passed. It may be nil.
	Progress func(elapsed time.Duration)
}

// Run runs the load, and returns what it measured, also if there is an error. The error matches
// op.ErrUnavailable if nothing was answered for ten seconds, and the error of ctx if ctx ended. In
// a closed loop, answers within Duration count. In an open loop, the answers to all requests that
// were due within Duration count.
func (l *Load) Run(ctx context.Context) (Result, error) {
	m := newMeter(l.Store.Groups())
	p := l.pace()
	running, stop := context.WithTimeoutCause(ctx, l.Duration, errTimeIsUp)
	defer stop()
	var wg sync.WaitGroup
	if d, ok := p.(*dispatcher); ok {
		wg.Go(func() { d.run(running, m.elapsed) })
	}
	for i := range l.Callers {
		wg.Go(func() { l.call(running, m, p, i) })
	}
	idle := make(chan struct{})
	go func() { wg.Wait(); close(idle) }() // ends with the callers, which this waits for
	err := l.watch(running, m, idle)
	stop()
	stopped := min(m.elapsed(), l.Duration)
	if l.Rate == 0 {
		m.end(stopped)
	}
	<-idle
	if l.Rate > 0 {
		m.end(m.elapsed())
	}
	r := m.result()
	r.Unsent = p.unsent(min(stopped, l.Duration-1))
	if err == nil && ctx.Err() != nil {
		err = context.Cause(ctx) // an interrupt
	}
	return r, err
}

var errTimeIsUp = errors.New("the time is up")

func (l *Load) pace() pace {
	requests := cmp.Or(l.Requests, math.MaxInt64/2)
	if l.Rate <= 0 {
		return newClosedLoop(requests)
	}
	loop := newOpenLoop(l.Rate, l.Backlog, l.Duration, requests)
	if l.Store.HasOwnConnections() || l.Batch > 1 {
		return loop // the callers take turns, so that all connections carry the load
	}
	return newDispatcher(loop)
}

// watch cuts the series until running ends or the callers are idle. It returns early
// with an error when the store is away.
func (l *Load) watch(running context.Context, m *meter, idle <-chan struct{}) error {
	tick := time.NewTicker(max(shortestPart, l.Duration/seriesPoints))
	defer tick.Stop()
	look := time.Tick(AwayAfter / 10) // the points of a long series are minutes apart
	for {
		select {
		case <-running.Done():
			return nil
		case <-idle:
			return nil
		case <-look:
			if still := m.stillFor(); still > AwayAfter && m.elapsed() < l.Duration {
				return op.Unavailable("no request was answered for %v", still.Round(time.Millisecond))
			}
			continue
		case <-tick.C:
		}
		if running.Err() != nil || m.elapsed() >= l.Duration {
			return nil
		}
		m.cut(m.elapsed())
		if l.Progress != nil {
			l.Progress(min(m.elapsed(), l.Duration))
		}
	}
}

// call sends the requests of the n-th caller until running ends or the pace says so.
// The last ones may last longer: calling them off would leave their outcome unknown.
func (l *Load) call(running context.Context, m *meter, p pace, n int) {
	ctx := context.WithoutCancel(running)
	caller := l.Store.Caller(n)
	defer caller.Close()
	requests := newDrawer(&l.Work, n)
	batch := make([]Request, max(1, l.Batch))
	for running.Err() == nil {
		taken := batch[:p.take(running, m.elapsed, batch)]
		if len(taken) == 0 {
			return
		}
		for i := range taken {
			requests.draw(&taken[i])
		}
		sent := m.elapsed()
		caller.Do(ctx, taken)
		now := m.elapsed()
		if l.Rate == 0 && now > l.Duration {
			m.noteFailure(taken) // it may be all that the run has
			return
		}
		m.record(n, now, taken, l.Store.Group)
		m.refusals.record(taken, now-sent)
		if l.Rate == 0 && FirstError(taken) != nil {
			tasks.Pause(running, errorPause)
		}
	}
}
