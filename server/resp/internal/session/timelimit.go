package session

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// longFactor is how many times the usual time a command with very many elements has.
	longFactor = 6
	// checkPeriod is how often a long command checks whether its client is still there.
	checkPeriod = 500 * time.Millisecond
	// maxCheckRate is how many such checks per second the waiting commands of a node make together.
	maxCheckRate = 2000
)

// TimeLimit bounds the running command of a connection. The parts of a command share its limit.
type TimeLimit struct {
	// Waiting counts the commands of all connections that have outlasted a check. Set it before the first command.
	Waiting *atomic.Int64

	connection  context.Context
	usual       time.Duration
	checkClient func()
	timer       *time.Timer

	mu      sync.Mutex
	running context.Context
	waits   bool // the running command waits on purpose
	counted bool // in Waiting
}

// NewTimeLimit returns the limit for a connection that ends with ctx. checkClient is called from time to time while a command runs.
func NewTimeLimit(ctx context.Context, usual time.Duration, checkClient func()) *TimeLimit {
	l := &TimeLimit{Waiting: new(atomic.Int64), connection: ctx, usual: usual, checkClient: checkClient}
	l.timer = time.AfterFunc(time.Hour, l.check)
	l.timer.Stop()
	return l
}

// Connection returns the context that ends with the connection.
func (l *TimeLimit) Connection() context.Context { return l.connection }

// Usual returns the context of an ordinary command.
func (l *TimeLimit) Usual() (context.Context, context.CancelFunc) { return l.Within(l.usual) }

// For returns the context of a command that may be long.
func (l *TimeLimit) For(long bool) (context.Context, context.CancelFunc) {
	if long {
		return l.Within(longFactor * l.usual)
	}
	return l.Usual()
}

// Within returns the context of a command with a limit of its own.
func (l *TimeLimit) Within(timeout time.Duration) (context.Context, context.CancelFunc) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.running != nil {
		return l.running, func() {}
	}
	ctx, cancel := context.WithTimeout(l.connection, timeout)
	l.running = ctx
	l.timer.Reset(checkPeriod)
	return ctx, func() {
		l.end()
		cancel()
	}
}

// ForWait is Within for a command that waits on purpose, such as for a lock.
func (l *TimeLimit) ForWait(timeout time.Duration) (context.Context, context.CancelFunc) {
	l.mu.Lock()
	l.waits = true
	l.mu.Unlock()
	return l.Within(timeout)
}

// Waits reports whether the running command has called ForWait.
func (l *TimeLimit) Waits() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.waits
}

func (l *TimeLimit) end() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.timer.Stop()
	l.running = nil
	l.waits = false
	if l.counted {
		l.counted = false
		l.Waiting.Add(-1)
	}
}

// Running reports whether a limit applies, as it does within a transaction or script.
func (l *TimeLimit) Running() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.running != nil
}

func (l *TimeLimit) check() {
	if l.Running() {
		l.checkClient()
		l.scheduleCheck()
	}
}

func (l *TimeLimit) scheduleCheck() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.running == nil {
		return
	}
	if !l.counted {
		l.counted = true
		l.Waiting.Add(1)
	}
	l.timer.Reset(max(checkPeriod, time.Duration(l.Waiting.Load())*time.Second/maxCheckRate))
}
