package tasks

import (
	"context"
	"sync/atomic"
)

// maxIdle is how many goroutines of a Workers wait for work.
const maxIdle = 8

// Workers runs each function at once on a goroutine, and keeps some of these for later ones. A new goroutine copies its stack several times
// while that grows, which can cost more than its work.
type Workers struct {
	ctx  context.Context
	work chan func()
	idle atomic.Int32
}

// NewWorkers returns workers whose idle goroutines end with ctx. Go still works after that.
func NewWorkers(ctx context.Context) *Workers { return &Workers{ctx: ctx, work: make(chan func())} }

// Go is like the go statement. w may be nil.
func (w *Workers) Go(f func()) {
	if w == nil {
		go f()
		return
	}
	select {
	case w.work <- f:
	default:
		go w.run(f)
	}
}

func (w *Workers) run(f func()) {
	for ; f != nil; f = w.next() {
		f()
	}
}

func (w *Workers) next() func() {
	defer w.idle.Add(-1)
	if w.idle.Add(1) > maxIdle {
		return nil
	}
	select {
	case f := <-w.work:
		return f
	case <-w.ctx.Done():
		return nil
	}
}
