package storage

import (
	"errors"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"

	"github.com/ringraft/ringraft/internal/sys/usage"
)

// node is what [Dir] and [Memory] have in common.
type node struct {
	cfg      Config
	watchdog *watchdog
	fault    func(what string) error              // see NewMemory; nil for a Dir
	open     func(id ReplicaID) (*Replica, error) // opens the stores of a replica
	save     func(Identity) error                 // stores a new identity
	logged   atomic.Int64                         // bytes of the commands that all logs were given

	mu       sync.Mutex
	identity Identity
	damage   error                  // see Disown
	replicas map[ReplicaID]*Replica // that were opened; nil is closed
}

func newNode(cfg Config, fault func(what string) error, open func(ReplicaID) (*Replica, error), save func(Identity) error) node {
	return node{cfg: cfg, watchdog: newWatchdog(cfg), fault: fault, open: open, save: save, replicas: map[ReplicaID]*Replica{}}
}

// Identity returns who the node is.
func (n *node) Identity() Identity {
	n.mu.Lock()
	defer n.mu.Unlock()
	id := n.identity
	id.Members = maps.Clone(id.Members)
	return id
}

// Form records the cluster that the node belongs to, and the members that formed it, as node id to
// incarnation, with this node. That cannot change later: another cluster or other members give
// ErrFormed. The same call again does nothing.
//
// Form first creates the empty replica 0.1, that of the meta group. So a founder without it has lost it.
func (n *node) Form(cluster string, members map[string]string) error {
	if err := n.Damage(); err != nil {
		return err
	}
	if n.Identity().Cluster == "" {
		first, err := n.OpenReplica(0, 1)
		if err == nil {
			err = first.Close()
		}
		if err != nil {
			return fmt.Errorf("form cluster %s: %w", cluster, err)
		}
	}
	return n.Join(cluster, members, 0)
}

// Join is Form for a node that joins a cluster at an epoch.
func (n *node) Join(cluster string, members map[string]string, epoch uint64) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	id := n.identity
	switch {
	case cluster == "":
		return errors.New("form cluster: the cluster id is empty")
	case members[id.Node] != id.Incarnation:
		return fmt.Errorf("form cluster %s: its members do not hold node %s with incarnation %s", cluster, id.Node, id.Incarnation)
	case id.Cluster == cluster && maps.Equal(id.Members, members):
		return nil
	case id.Cluster != "":
		return fmt.Errorf("form cluster %s: %w: node %s belongs to cluster %s", cluster, errFormed, id.Node, id.Cluster)
	}
	id.Cluster, id.Members, id.Joined = cluster, maps.Clone(members), epoch
	id.Format = formatOf(cluster)
	if err := n.save(id); err != nil {
		return fmt.Errorf("form cluster %s: %w", cluster, err)
	}
	n.identity = id
	n.damage = nil
	return nil
}

// OpenReplica opens the node's replica of a group, and creates it if it does not exist. Several
// generations of a group may be open, each of them once.
func (n *node) OpenReplica(group, generation uint64) (*Replica, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	id := ReplicaID{group, generation}
	if n.replicas == nil {
		return nil, fmt.Errorf("open replica %s: %w", id, errClosed)
	}
	if r := n.replicas[id]; r != nil && !r.isClosed() {
		return nil, fmt.Errorf("open replica %s: it is open already", id)
	}
	r, err := n.open(id)
	if err != nil {
		return nil, fmt.Errorf("open replica %s: %w", id, err)
	}
	n.replicas[id] = r
	return r, nil
}

// Slow reports whether the disk is slow: all writes took more than 500 ms for 5 s, and that was less than a minute ago.
func (n *node) Slow() bool { return n.watchdog.isSlow() }

// Writes counts the writes of all replicas to their logs and stable stores.
func (n *node) Writes() *usage.Counts { return &n.watchdog.writes }

// closeLocked closes the replicas. It waits for their writes in progress.
func (n *node) closeLocked() error {
	var errs []error
	for _, r := range n.replicas {
		errs = append(errs, r.Close())
	}
	n.replicas = nil
	n.watchdog.wait()
	return errors.Join(errs...)
}
