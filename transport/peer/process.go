package peer

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"
)

// A copy of a data directory has the identity of the original. So each process also tells a random number in the handshake, and a node
// talks to one process of each member at a time. See docs/decisions/0046-members.md.

// maxRetired is how many replaced processes of a member are remembered.
const maxRetired = 16

// twinError refuses the second process of a node. Package shard matches its words.
func twinError(node string) error {
	return fmt.Errorf("another process has the identity of %s", node)
}

// processes knows which process speaks for each member.
type processes struct {
	silence time.Duration // after which another process may replace one

	mu     sync.Mutex
	byNode map[string]*process
}

// process is the current process of a member.
type process struct {
	incarnation string
	number      uint64
	streams     []*stream // its connections for traffic, in both directions
	// answered is the last process that this node has dialled. An accepted connection proves less: it may have waited in the listener's
	// backlog while its process ended.
	answered uint64
	retired  []uint64 // earlier values of answered; they lack what their successors have acknowledged
}

// admit returns an error if a connection leads to a second process of a member. It closes the connections of a process that it replaces.
func (ps *processes) admit(s *stream, remote introduction, dialled bool) error {
	replaced, err := ps.register(s, remote, dialled)
	for _, old := range replaced {
		_ = old.Close() // its owner sees the end
	}
	return err
}

func (ps *processes) register(s *stream, remote introduction, dialled bool) (replaced []*stream, err error) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	node := remote.identity.Node
	p := ps.byNode[node]
	if p == nil || p.incarnation != remote.identity.Incarnation {
		p = &process{incarnation: remote.identity.Incarnation}
		ps.byNode[node] = p
	}
	p.dropClosed()
	if remote.process != p.number {
		alive := slices.ContainsFunc(p.streams, func(s *stream) bool { return s.quiet() < ps.silence })
		if alive || slices.Contains(p.retired, remote.process) {
			return nil, twinError(node)
		}
		replaced = p.streams
		p.streams = nil
		p.number = remote.process
	}
	if remote.purpose == forTraffic {
		p.streams = append(p.streams, s)
		context.AfterFunc(s.life, func() {
			ps.mu.Lock()
			defer ps.mu.Unlock()
			p.dropClosed()
		})
	}
	if dialled {
		p.retirePredecessor()
	}
	return replaced, nil
}

// dropClosed lets go of the connections that have ended, and so of their buffers.
func (p *process) dropClosed() {
	p.streams = slices.DeleteFunc(p.streams, func(s *stream) bool { return s.life.Err() != nil })
}

func (p *process) retirePredecessor() {
	if p.answered != p.number && p.answered != 0 { // 0: no process has answered yet
		p.retired = append(p.retired, p.answered)
		p.retired = p.retired[max(len(p.retired)-maxRetired, 0):]
	}
	p.answered = p.number
}

// forget is for a node that has left the cluster.
func (ps *processes) forget(node string) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	delete(ps.byNode, node)
}

// checkProcess refuses a member's connection if another process speaks for that member.
func (n *Network) checkProcess(s *stream, remote introduction, dialled bool) error {
	var err error
	switch {
	case remote.identity.Node != n.identity().Node:
		err = n.processes.admit(s, remote, dialled)
	case remote.process != n.process:
		err = twinError(remote.identity.Node)
	}
	if err != nil {
		return &refusedError{remote: remote.identity, reason: err, alarm: true}
	}
	return nil
}
