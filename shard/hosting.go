package shard

import (
	"errors"
	"fmt"
	"strings"

	"github.com/ringraft/ringraft/internal/tasks"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/meta"
	"github.com/ringraft/ringraft/shard/storage"
)

// This file opens and closes the replicas of a node, as the cluster map says.

// hosting is a replica that the cluster map gives to this node.
type hosting struct {
	replicaHere placement.Replica
	joins       bool // it catches up, and serves nobody yet
}

// ErrRemoved ends a node that is not in the cluster any more.
var ErrRemoved = errors.New("this node was removed from the cluster; to add it again, start it with an empty data directory and --join")

// expelledLooks is how often in a row, once in a second, most voters of the meta group must refuse a node until it ends. A node
// that has just joined is refused for a moment, too.
const expelledLooks = 10

// lookExpelled ends this node if it was removed while it was away. Then it gets no map that would tell it.
func (n *Node) lookExpelled() {
	voters, refusing := n.Map().Voters(), 0
	for _, node := range voters {
		why := n.peers.Refusal(node)
		if strings.Contains(why, givenUp) { // also if most voters do not know it: see recover.go
			n.fail(ErrRemoved)
			return
		}
		if strings.Contains(why, noMember) {
			refusing++
		}
	}
	if refusing <= len(voters)/2 {
		n.refused = 0
	} else if n.refused++; n.refused == expelledLooks {
		n.fail(ErrRemoved)
	}
}

// wanted returns the replicas that a map gives this node, by group.
func (n *Node) wanted(m placement.Map) map[uint64]hosting {
	wanted := map[uint64]hosting{}
	for _, id := range m.Replicas(n.cfg.ID) {
		g, _ := m.Group(id)
		r, _ := g.Member(n.cfg.ID)
		wanted[id] = hosting{replicaHere: r}
	}
	for id, r := range m.Joining(n.cfg.ID) { // it may replace one that is in quarantine here, or be a reader that gets a vote
		wanted[id] = hosting{r, wanted[id].replicaHere != r}
	}
	return wanted
}

// hostReplicas brings the replicas of this node in line with a map.
func (n *Node) hostReplicas(m placement.Map) error {
	if m.Epoch < n.cfg.Store.Identity().Joined {
		return nil // it gets all maps, from the first one on, and an old one may name a node with its id that had other data
	}
	if _, known := m.Node(n.cfg.ID); !known && m.FeatureLevel >= op.Elastic {
		return ErrRemoved
	}
	wanted := n.wanted(m)
	n.hosting.Lock()
	defer n.hosting.Unlock()
	for id, h := range wanted {
		placed, _ := m.Group(id)
		if old := placed.Revived; old != nil && h.replicaHere == placed.Replicas[0] && !h.joins && len(placed.Replicas) == 1 && !n.cfg.Store.Born(id, h.replicaHere.Generation) {
			if err := n.revive(placed); err != nil {
				return fmt.Errorf("recover group %d: %w", id, err)
			}
		}
	}
	if m.FeatureLevel >= op.Elastic {
		n.dropUnwanted(m, wanted)
		n.dropCopies(m)
	}
	open := func(id uint64) error { return n.openLocked(id, wanted[id]) }
	var stored []uint64
	for _, id := range sortedKeys(wanted) {
		if n.cfg.Store.Born(id, wanted[id].replicaHere.Generation) {
			stored = append(stored, id)
			continue
		}
		if _, child := m.Child(id); child {
			continue // it has no state yet, see seed
		}
		if err := open(id); err != nil {
			return err
		}
	}
	return openTogether(stored, open)
}

// dropUnwanted closes the replicas that the map no longer names, and deletes their files. A replica that is newer than the
// map stays: the map may be the one that was saved before the last start.
func (n *Node) dropUnwanted(m placement.Map, wanted map[uint64]hosting) {
	stored, err := n.cfg.Store.Stored()
	if err != nil {
		n.log.Warn("old replicas cannot be looked for; check the disk", "err", err)
	}
	for _, id := range stored {
		if id.Group == meta.Group || id.Generation > m.Epoch || wanted[id.Group].replicaHere.Generation == id.Generation {
			continue
		}
		n.mu.Lock()
		delete(n.outOfService, id.Group)
		delete(n.lastEntries, id.Group)
		var old *group
		for _, all := range []map[uint64]*group{n.groups, n.joining} {
			if g := all[id.Group]; g != nil && g.replicaHere.Generation == id.Generation {
				old = g
				delete(all, id.Group)
			}
		}
		n.mu.Unlock()
		var err error
		if old != nil {
			err = old.close()
		}
		if err = errors.Join(err, n.cfg.Store.Drop(id.Group, id.Generation)); err != nil {
			n.log.Warn("a replica that moved away cannot be deleted; check the disk", "group", id.Group, "err", err)
			continue
		}
		n.log.Info("the replica moved away from this node", "group", id.Group)
	}
}

// openLocked starts a replica, unless it runs or is in quarantine.
func (n *Node) openLocked(id uint64, h hosting) error {
	if reason, yes := n.quarantined(id); yes {
		n.logQuarantined(id, reason)
		if reason == storage.Outdated {
			n.lookAtOutdated(id, h.replicaHere.Generation)
		}
		return nil
	}
	if n.runs(id) {
		return nil
	}
	served := make(chan struct{})
	g, err := n.openGroup(id, h, served)
	if err != nil {
		return fmt.Errorf("open the replica of group %d: %w", id, err)
	}
	n.mu.Lock()
	closed := n.closed
	switch {
	case closed:
	case h.joins:
		n.joining[id] = g
	default:
		n.groups[id] = g
	}
	n.mu.Unlock()
	close(served)
	if closed {
		return errors.Join(tasks.ErrClosed, g.close())
	}
	return nil
}

// promote lets replicas serve that have just become one of their groups.
func (n *Node) promote(m placement.Map) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for id, g := range n.joining {
		placed, _ := m.Group(id)
		if r, found := placed.Member(n.cfg.ID); found && r == g.replicaHere {
			delete(n.joining, id)
			n.groups[id] = g
		}
	}
}

// runs reports whether a replica of a group runs here.
func (n *Node) runs(id uint64) bool {
	n.mu.RLock()
	defer n.mu.RUnlock()
	return n.groups[id] != nil || n.joining[id] != nil
}

// reopen closes the replica of a group, and opens it again from its data.
func (n *Node) reopen(g *group) {
	n.hosting.Lock()
	defer n.hosting.Unlock()
	if n.group(g.id) != g || n.removeGroup(g.id) != g {
		return // it is being closed, or was restarted meanwhile
	}
	if err := g.close(); err != nil {
		n.log.Info("a replica cannot be closed before its restart", "group", g.id, "err", err)
	}
	if err := n.openLocked(g.id, hosting{replicaHere: g.replicaHere}); err != nil && !errors.Is(err, tasks.ErrClosed) {
		n.fail(err)
	}
}

// replicaOf returns the replica of a group with a generation, also if it only joins, or nil.
func (n *Node) replicaOf(id, generation uint64) *group {
	n.mu.RLock()
	defer n.mu.RUnlock()
	for _, all := range []map[uint64]*group{n.groups, n.joining} {
		if g := all[id]; g != nil && g.replicaHere.Generation == generation {
			return g
		}
	}
	return nil
}
