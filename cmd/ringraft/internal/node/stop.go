package node

import (
	"context"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
)

// This file turns signals into orders to stop. After the first signal, the node serves for --stop-delay, and then waits for its turn.
// A second signal ends both waits. Once the node hands its leaderships over, a further signal ends the process.

// stopOrders tells a node when to stop.
type stopOrders struct {
	inTurn chan struct{} // closed when it is to stop as soon as it may
	now    chan struct{} // closed when it must not wait any longer

	log      *slog.Logger
	release  func() // makes the next signal end the process
	done     chan struct{}
	watching sync.WaitGroup
}

// watchStopSignals returns the orders for a node whose ctx ends with the first signal. Call close at the end.
func watchStopSignals(ctx context.Context, orphaned <-chan struct{}, delay time.Duration, log *slog.Logger) *stopOrders {
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	o := newStopOrders(log, func() { signal.Stop(signals) })
	o.watching.Go(func() { o.watch(ctx.Done(), orphaned, signals, delay) })
	return o
}

func newStopOrders(log *slog.Logger, release func()) *stopOrders {
	return &stopOrders{inTurn: make(chan struct{}), now: make(chan struct{}), log: log, release: release, done: make(chan struct{})}
}

func (o *stopOrders) watch(told, orphaned <-chan struct{}, signals <-chan os.Signal, delay time.Duration) {
	var delayed <-chan time.Time
	for received := 0; received < 2; {
		select {
		case <-told:
			told = nil
			delayed = time.After(delay)
		case <-delayed:
			close(o.inTurn)
		case <-signals:
			received++
		case <-orphaned:
			close(o.now)
			return
		case <-o.done:
			return
		}
	}
	o.release()
	o.log.Warn("a second signal ends the wait to stop; a third one ends the process at once")
	close(o.now)
}

func (o *stopOrders) close() {
	o.release()
	close(o.done)
	o.watching.Wait()
}

// untilOrphaned does the work of --stop-with-stdin: the channel is closed when standard input ends, and the context ends too. Nobody would
// restart such a node, so it does not wait for its turn.
func untilOrphaned(ctx context.Context, cmd *console.Invocation) (context.Context, <-chan struct{}) {
	if !cmd.CLI.Bool("stop-with-stdin") {
		return ctx, nil
	}
	ctx, cancel := context.WithCancel(ctx)
	orphaned := make(chan struct{})
	go func() { // it ends with the process: a read of standard input cannot be called off
		_, _ = io.Copy(io.Discard, cmd.Stdin)
		close(orphaned)
		cancel()
	}()
	return ctx, orphaned
}

// stopWaitOf converts --stop-wait, where 0 means no wait.
func stopWaitOf(f *console.Flags) time.Duration {
	wait := f.CLI.Duration("stop-wait")
	switch {
	case wait == 0:
		return -1
	case wait < 0:
		f.Reject(console.Usagef("--stop-wait is %v; it must be 0 or more", wait))
	}
	return wait
}
