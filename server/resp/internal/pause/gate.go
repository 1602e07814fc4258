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

	mu     sync.Mutex
	origin Origin // of the change that has set until
	until  time.Time
	timer  *time.Timer
	ended  chan struct{} // nil without a pause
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
func (g *Gate) Begin(change Change) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.mode.Store(uint32(max(change.Mode, g.Mode())))
	until := time.Now().Add(change.Length)
	switch {
	case g.ended == nil:
		g.ended = make(chan struct{})
		g.origin = change.Origin
		g.until = until
		g.timer = time.AfterFunc(change.Length, g.expire)
	case until.After(g.until):
		g.origin = change.Origin
		g.until = until
		g.timer.Reset(change.Length)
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

// Origin returns that of the present pause, or zero.
func (g *Gate) Origin() Origin {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.origin
}

// endUnlessOf ends a pause that began under another master.
func (g *Gate) endUnlessOf(master string) (ended bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if master == "" || g.origin.Master == "" || master == g.origin.Master {
		return false
	}
	g.endLocked()
	return true
}

func (g *Gate) endLocked() {
	if g.ended == nil {
		return
	}
	g.mode.Store(uint32(None))
	g.timer.Stop()
	close(g.ended)
	g.ended = nil
	g.origin = Origin{}
}
