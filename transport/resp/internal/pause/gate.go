// Package pause has the state of CLIENT PAUSE on one node, and sends its changes to the other nodes.
//
// Invariant: a connection notes that it may write before it reads the [Gate], and a pause closes the gate before it reads those notes. So
// each write either waits for the pause, or the pause waits for it.
package pause

import (
	"sync"
	"sync/atomic"
	"time"
)

// Mode says which commands wait. The numbers are in messages between nodes.
type Mode uint8

// The modes, from the weakest to the strictest.
const (
	None Mode = iota
	Writes
	All
)

// Gate is a node's pause. The zero value has none. Any goroutine may use it.
type Gate struct {
	mode atomic.Uint32 // changed under mu

	mu    sync.Mutex
	until time.Time
	timer *time.Timer
	ended chan struct{} // nil without a pause
}

// Mode costs one atomic load.
func (g *Gate) Mode() Mode { return Mode(g.mode.Load()) }

// Ended returns a channel that is closed when the present pause ends, or nil if there is none.
func (g *Gate) Ended() <-chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.ended
}

// Begin starts a pause. As in Redis, it never shortens or weakens the present one.
func (g *Gate) Begin(mode Mode, length time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.mode.Store(uint32(max(mode, g.Mode())))
	until := time.Now().Add(length)
	switch {
	case g.ended == nil:
		g.ended = make(chan struct{})
		g.until = until
		g.timer = time.AfterFunc(length, g.expire)
	case until.After(g.until):
		g.until = until
		g.timer.Reset(length)
	}
}

func (g *Gate) expire() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !time.Now().Before(g.until) { // otherwise Begin came in between
		g.endLocked()
	}
}

// End ends the pause, if there is one.
func (g *Gate) End() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.endLocked()
}

func (g *Gate) endLocked() {
	if g.ended == nil {
		return
	}
	g.mode.Store(uint32(None))
	g.timer.Stop()
	close(g.ended)
	g.ended = nil
}
