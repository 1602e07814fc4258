package pipeline

import (
	"context"
	"sync/atomic"

	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// inFlight counts the calls of a pipeline that have no result yet. Their memory is in use even after the connection has ended.
type inFlight struct {
	count     atomic.Int32 // one more until the pipeline is closed
	polled    atomic.Bool  // nobody waits for landed, so the client must be woken
	abandoned bool         // the connection has ended during a wait
	client    Client
	landed    tasks.Signal
	account   *budget.Account
}

func (f *inFlight) init(account *budget.Account, client Client) {
	f.account = account
	f.client = client
	f.landed = tasks.NewSignal()
	f.count.Store(1)
}

func (f *inFlight) add()      { f.count.Add(1) }
func (f *inFlight) any() bool { return f.count.Load() > 1 }

func (f *inFlight) done() {
	left := f.count.Add(-1)
	switch {
	case left == 0:
		f.account.Close()
	case left == 1 && f.polled.Load():
		f.client.Wake()
	case left == 1:
		f.landed.Send()
	}
}

// poll reports whether all calls have results. If not, the last one will wake the client.
func (f *inFlight) poll() (landed bool) {
	if f.any() {
		f.polled.Store(true)
	}
	if f.any() { // the last result may have missed the flag
		return false
	}
	f.polled.Store(false)
	return true
}

// wait returns when all calls have results, or when ctx ends. Each call has a time limit.
func (f *inFlight) wait(ctx context.Context) {
	f.polled.Store(false)
	for f.any() {
		select {
		case <-f.landed:
		case <-ctx.Done():
			f.abandoned = true
			return
		}
	}
}
