// Package pace limits how many bytes, or other things, pass in a second, for work that must leave something to others.
package pace

import (
	"context"
	"sync"
	"time"
)

// Pace is such a limit. The zero value is ready to use. Any goroutine may use it.
type Pace struct {
	mu  sync.Mutex
	due time.Time // when the bytes allowed so far should have passed
}

// leastPause is the shortest pause worth a timer. A few bytes never wait.
const leastPause = 2 * time.Millisecond

// Wait waits until n more bytes may pass, or ctx ends.
func (p *Pace) Wait(ctx context.Context, n int, perSecond float64) {
	wait := p.Reserve(n, perSecond)
	if wait < leastPause {
		return
	}
	select {
	case <-time.After(wait):
	case <-ctx.Done():
	}
}

// Reserve returns how long to wait before n bytes pass.
func (p *Pace) Reserve(n int, perSecond float64) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	if p.due.Before(now) {
		p.due = now
	}
	wait := p.due.Sub(now)
	p.due = p.due.Add(time.Duration(float64(n) / perSecond * float64(time.Second)))
	return wait
}
