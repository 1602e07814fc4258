// Package replication presents a cluster as a Redis master with replicas: in INFO, ROLE, HELLO and WAIT. It also decides when a node
// sends its clients away. See docs/decisions/0091-sentinel.md.
//
// Invariants:
//
//   - A witness is never reported as the master, and neither is a node that stops.
//   - A count of replicas leaves out the leader. It is the lowest of the counted groups, so it holds for each of their keys.
//   - No reported offset is above this node's own.
//   - [Monitor.Check] returns each change once. Only a node with a Sentinel is demoted or promoted.
package replication

import (
	"sync"
	"sync/atomic"
	"time"
)

const (
	// Period is the time between two calls of [Monitor.Check].
	Period = 500 * time.Millisecond
	// cutOffAfter is how long a node may reach no master before it counts as cut off. Elections take less.
	cutOffAfter = 3 * time.Second
	// aftermath is how long after a failover commands can still fail because of it.
	aftermath = 10 * time.Second
)

// Instance is a node at its port for Redis clients.
type Instance struct {
	Node    string // id
	Address string // host:port; "" if it is not known
}

// Topology is the cluster as one node sees it now.
type Topology struct {
	Master   Instance   // zero if the node reaches none
	Others   []Instance // the other nodes that it reaches, and that clients may use
	Sentinel bool       // the node is a Sentinel, so its clients expect a single master
	Drained  bool       // it is leaving the cluster
	Stopping bool

	Witness   bool // the node holds no keys
	Witnesses int  // other ones that it reaches. They store each write, but are not among Others
}

// copies returns how many other nodes store writes.
func (t Topology) copies() int { return len(t.Others) + t.Witnesses }

// Event is a change that concerns the node's clients.
type Event int

// The events.
const (
	Unchanged Event = iota
	CutOff          // the node has reached no master for a while
	Demoted         // Sentinels named this node, and now name another one
	Promoted        // Sentinels named another node, and now name this one
)

// Monitor follows the topology over time. Any goroutine may use it.
type Monitor struct {
	self     string
	topology func() Topology
	others   atomic.Int64 // reachable nodes, at the last look

	mu        sync.Mutex
	master    string    // the last one; "" before the first
	seen      time.Time // when there last was one, or the start
	disturbed time.Time // when it last was missing or new, or this process had been paused
	missed    int       // checks in a row without a master. A pause of this process adds only one
}

// NewMonitor returns the monitor of the node self. topology must not block.
func NewMonitor(self string, topology func() Topology) *Monitor {
	return &Monitor{self: self, topology: topology, seen: time.Now()}
}

// Check returns what has changed since the last call.
func (m *Monitor) Check() Event {
	t := m.topology()
	m.others.Store(int64(t.copies()))
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.disturbedLocked(t) && m.master != "" {
		m.disturbed = time.Now()
	}
	wasCutOff := m.cutOffLocked()
	if t.Master.Node == "" {
		m.missed++
		if m.cutOffLocked() && !wasCutOff {
			return CutOff
		}
		return Unchanged
	}
	wasMaster := m.master == m.self
	wasReplica := m.master != "" && !wasMaster
	m.master = t.Master.Node
	m.seen = time.Now()
	m.missed = 0
	if t.Sentinel && wasMaster && m.master != m.self {
		return Demoted
	}
	if t.Sentinel && wasReplica && m.master == m.self {
		return Promoted
	}
	return Unchanged
}

// HasReplicas reports whether the master has so many replicas. A yes can be as old as Period.
func (m *Monitor) HasReplicas(n int) bool {
	return m.others.Load() >= int64(n) || m.topology().copies() >= n
}

func (m *Monitor) cutOffLocked() bool { return time.Duration(m.missed)*Period >= cutOffAfter }

func (m *Monitor) disturbedLocked(t Topology) bool {
	changed := m.master != "" && t.Master.Node != m.master
	return t.Master.Node == "" || changed || time.Since(m.seen) > cutOffAfter
}

// FailingOver reports whether the node is stopping, reaches no master, or has just been through a failover.
func (m *Monitor) FailingOver() bool {
	t := m.topology()
	m.mu.Lock()
	defer m.mu.Unlock()
	return t.Stopping || m.disturbedLocked(t) || time.Since(m.disturbed) < aftermath
}

// SendsAway reports whether clients gain by a closed connection. Without a Sentinel, they would only come back to this node, unless it stops.
func (m *Monitor) SendsAway() bool {
	t := m.topology()
	return t.Sentinel || t.Stopping
}

// CutOff reports whether the node has reached no master for a while, and still reaches none.
func (m *Monitor) CutOff() bool {
	m.mu.Lock()
	cutOff := m.cutOffLocked()
	m.mu.Unlock()
	return cutOff && m.topology().Master.Node == ""
}

// Role returns the role of the node.
func (m *Monitor) Role() Role {
	t := m.topology()
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.isMasterLocked(t) {
		return Role{self: m.self, master: t.Master, linked: t.Master.Node != "" && !t.Stopping, silence: time.Since(m.seen), witness: t.Witness}
	}
	return Role{IsMaster: true, self: m.self, replicas: t.Others}
}

// isMasterLocked is true for every working data node without a Sentinel: it takes writes, and its clients know no other address.
func (m *Monitor) isMasterLocked(t Topology) bool {
	switch {
	case t.Stopping || t.Witness:
		return false
	case t.Sentinel:
		return t.Master.Node == m.self
	case t.Drained:
		return false
	}
	electing := m.master != "" && !m.cutOffLocked()
	return t.Master.Node != "" || electing
}
