package peer

import "sync"

// presence decides whether the process of another node is gone. It is gone if its connections have
// ended in both directions, and its host refuses a new one. A silent node is never called gone: it
// may be cut off, paused or overloaded, and still alive.
type presence struct {
	tell func(gone bool) // called in order, with mu held

	mu      sync.Mutex
	heard   int  // connections that the node has opened and that last
	refused bool // ours has ended, and the next one was refused where it had led to
	gone    bool // what was told last
}

// opened and ended count the connections that the other node opens.
func (p *presence) opened() { p.change(func() { p.heard++ }) }
func (p *presence) ended()  { p.change(func() { p.heard-- }) }

// refuse notes that the node's host has refused a connection after the last one had ended. reached
// notes that there is a connection again.
func (p *presence) refuse()  { p.change(func() { p.refused = true }) }
func (p *presence) reached() { p.change(func() { p.refused = false }) }

func (p *presence) isGone() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.gone
}

func (p *presence) isHeard() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.heard > 0
}

func (p *presence) change(what func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	what()
	if gone := p.refused && p.heard == 0; gone != p.gone {
		p.gone = gone
		p.tell(gone)
	}
}
