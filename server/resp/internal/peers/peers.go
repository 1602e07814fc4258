// Package peers calls the other nodes on behalf of Redis commands, and knows which of them are slow.
//
// A node is slow as soon as one call to it has taken [Patience]. It still gets all calls, but no command waits for their answers. Probes
// in the background find out when it is fast again, so no command pays for that either.
//
// If all other nodes are slow, the cause is this node or the whole network. Then commands do wait, for [MaxWait] at most.
//
// See docs/decisions/0100-slow-machines.md.
package peers

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

const (
	// Patience is how long a call may take before its node counts as slow.
	Patience = 150 * time.Millisecond
	// MaxWait bounds a command's wait for other nodes.
	MaxWait = 500 * time.Millisecond
	// Probation is how long all calls to a slow node must be fast before commands wait for it again.
	Probation = time.Second

	// probePause passes between two probes of a node, unless more than fullyProbed nodes are slow. Then they share that rate.
	probePause  = 200 * time.Millisecond
	fullyProbed = 2

	callTimeout = 5 * time.Second
)

// Network reaches the other nodes of the cluster.
type Network interface {
	Others() []string
	// Reachable reports whether a node has answered recently.
	Reachable(node string) bool
	// Connection returns a number that changes with each new connection to a node.
	Connection(node string) uint64
	// Tell sends a message to the front for Redis on another node, and returns the answer.
	Tell(ctx context.Context, node string, message []byte) ([]byte, error)
}

// Set is the other nodes. Any goroutine may use it.
type Set struct {
	network Network
	ctx     context.Context // ends with Close
	stop    context.CancelFunc
	work    tasks.Group

	mu     sync.Mutex
	byNode map[string]*peer
	probed int // the slow nodes
}

type peer struct {
	called    bool          // a call has ended. Before that, the node may be unreachable only because nobody has dialled it
	slow      bool          // a goroutine probes it
	slowed    chan struct{} // closed while it is slow
	lateCalls int           // in flight for longer than Patience
	lastLate  time.Time     // when the last late call ended
}

// New returns the nodes of a network. The caller must close the set.
func New(network Network) *Set {
	s := &Set{network: network, byNode: map[string]*peer{}}
	s.ctx, s.stop = context.WithCancel(context.Background())
	return s
}

// Close ends the work in the background, and waits for it. It may be called again.
func (s *Set) Close() {
	s.stop()
	_ = s.work.Close(context.Background()) // fails only if the context ends
}

// Go runs work in the background. Its context ends with Close. After Close, Go only returns false.
func (s *Set) Go(work func(ctx context.Context)) bool {
	return s.work.Start(func() { work(s.ctx) })
}

// Others returns the ids of the nodes.
func (s *Set) Others() []string { return s.network.Others() }

// Has reports whether a node belongs to the cluster.
func (s *Set) Has(node string) bool { return slices.Contains(s.Others(), node) }

// Reachable reports whether a node has answered recently, however slowly.
func (s *Set) Reachable(node string) bool { return s.network.Reachable(node) }

// Connection identifies the connection to a node. While the number stays the same, the node has not restarted. It is 0 if the node is
// unreachable.
func (s *Set) Connection(node string) uint64 {
	if !s.Reachable(node) {
		return 0
	}
	return s.network.Connection(node)
}

// Tell sends a message to a node and waits for the answer, even if the node is slow. So it belongs in the background.
func (s *Set) Tell(ctx context.Context, node string, message []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	endCall := s.timeCall(node)
	defer endCall()
	return s.network.Tell(ctx, node, message)
}

// HasNoFront reports whether an error of Tell says that the node serves no Redis clients. All releases use these words.
func HasNoFront(err error) bool {
	return err != nil && strings.HasSuffix(err.Error(), "this node does not serve such clients")
}

// Slow reports whether a node is known to be slow or silent.
func (s *Set) Slow(node string) bool {
	p := s.state(node)
	return p.slow || p.called && !s.Reachable(node)
}

// Await waits for done, which depends on a call to a node. It returns false as soon as the node is slow, or when ctx ends.
func (s *Set) Await(ctx context.Context, node string, done <-chan struct{}) bool {
	if !s.Slow(node) {
		select {
		case <-done:
			return true
		case <-s.state(node).slowed:
		case <-ctx.Done():
		}
	}
	if s.Reachable(node) && s.allSlow() {
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
	select {
	case <-done:
		return true
	default:
		return false
	}
}

func (s *Set) allSlow() bool {
	others := s.Others()
	fast := func(node string) bool { return !s.Slow(node) }
	return len(others) > 1 && !slices.ContainsFunc(others, fast)
}

func (s *Set) state(node string) peer {
	s.mu.Lock()
	defer s.mu.Unlock()
	return *s.peerLocked(node)
}

func (s *Set) peerLocked(node string) *peer {
	p := s.byNode[node]
	if p == nil {
		p = &peer{slowed: make(chan struct{})}
		s.byNode[node] = p
	}
	return p
}

// timeCall marks a node as slow unless end is called within Patience.
func (s *Set) timeCall(node string) (end func()) {
	timer := time.AfterFunc(Patience, func() { s.noteLateCall(node) })
	return func() {
		inTime := timer.Stop()
		s.mu.Lock()
		defer s.mu.Unlock()
		p := s.peerLocked(node)
		p.called = true
		if !inTime {
			p.lateCalls--
			p.lastLate = time.Now()
		}
	}
}

func (s *Set) noteLateCall(node string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.peerLocked(node)
	p.lateCalls++
	if p.slow {
		return
	}
	p.slow = true
	s.probed++
	close(p.slowed)
	s.Go(func(ctx context.Context) { s.probe(ctx, node) })
}

// probe calls a slow node until it has passed its probation. A node that has left the cluster passes without calls.
func (s *Set) probe(ctx context.Context, node string) {
	for tasks.Pause(ctx, s.untilProbe()) {
		if s.Has(node) {
			_, _ = s.Tell(ctx, node, nil) // every release refuses an empty message, and only the time matters
		}
		passed := s.endProbation(node)
		if passed {
			return
		}
	}
}

// untilProbe keeps probes from adding to an overload, in which all nodes are slow.
func (s *Set) untilProbe() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return probePause * time.Duration(max(s.probed, fullyProbed)) / fullyProbed
}

func (s *Set) endProbation(node string) (passed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.peerLocked(node)
	if p.lateCalls > 0 || time.Since(p.lastLate) < Probation {
		return false
	}
	p.slow = false
	s.probed--
	p.slowed = make(chan struct{})
	return true
}
