package caller

import (
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
)

// Reads of a hot key go to all nodes. Nodes tell in their answers which keys are hot. See docs/decisions/0041-fresh-reads-from-memory.md.

const (
	// spreadTime is how long reads of a key are spread after the last answer that has asked for it.
	spreadTime = 10 * time.Second
	// maxSpread is how many keys are spread at once.
	maxSpread = 256
)

// spread are the keys whose reads go to all nodes, until a time.
type spread struct {
	keys atomic.Pointer[map[string]time.Time] // not changed once it is there; nil: none
	mu   sync.Mutex                           // held to replace it
}

func (s *spread) has(key []byte) bool {
	keys := s.keys.Load()
	return keys != nil && time.Now().Before((*keys)[string(key)])
}

// add spreads a key from now on. Most answers for a hot key say so, and only some change anything.
func (s *spread) add(key []byte, now time.Time) {
	if keys := s.keys.Load(); keys != nil && (*keys)[string(key)].Sub(now) > spreadTime/2 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	next := map[string]time.Time{}
	if keys := s.keys.Load(); keys != nil {
		for key, until := range *keys {
			if now.Before(until) && len(next) < maxSpread-1 {
				next[key] = until
			}
		}
	}
	next[string(key)] = now.Add(spreadTime)
	s.keys.Store(&next)
}

// spreads reports whether a call may go to any node. A node without a replica answers reads at level Fresh only.
func (c *Caller) spreads(o op.Op, level op.Level) bool {
	if c.spread.keys.Load() == nil || level == op.Linearizable || c.Served(op.Fresh) != op.Fresh {
		return false
	}
	get, ok := o.(op.Get)
	return ok && c.spread.has(get.Key)
}

// heed notes if the answer to a call says that its key is hot.
func (a *call) heed(res *op.Result) {
	if get, ok := a.req.Op.(op.Get); ok && clusterop.TakeSpread(res) {
		a.caller.spread.add(get.Key, a.now)
	}
}

// anyNode returns a node that can be reached, by chance, or nil.
func (t *table) anyNode() node {
	for range min(4, len(t.open)) {
		n := t.open[rand.IntN(len(t.open))]
		if _, ready := n.load(); ready {
			return n
		}
	}
	return nil
}

// openTo returns the nodes that a client in a zone may read from: those in its zone, if there are any. Witnesses are not among them.
func (t *table) openTo(zone string) (all []node) {
	for _, n := range t.cluster.Nodes {
		if n.State != placement.Lost && !n.Witness && (zone == "" || n.Zone == zone) {
			all = append(all, t.nodes[n.ID])
		}
	}
	if len(all) == 0 && zone != "" {
		return t.openTo("")
	}
	return all
}
