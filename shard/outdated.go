package shard

import (
	"github.com/ringraft/ringraft/shard/storage"
)

// If the setting durability is not disk, a replica can lose writes that it has acknowledged. It never votes again, and is replaced.
// If a group has lost its majority that way, a person lets it go on from the replica with the most writes.
// See docs/decisions/0016-log.md.

// lookAtAllOutdated must run before other nodes can ask for the status. Until then, the status shows outdated replicas as empty.
// A recovery would not choose them.
func (n *Node) lookAtAllOutdated() error {
	stored, err := n.cfg.Store.Stored()
	wanted := n.wanted(n.Map())
	for _, id := range stored {
		if reason, _ := n.quarantined(id.Group); reason == storage.Outdated && wanted[id.Group].replicaHere.Generation == id.Generation {
			n.lookAtOutdated(id.Group, id.Generation)
		}
	}
	return err
}

// lookAtOutdated notes how much an outdated replica has.
func (n *Node) lookAtOutdated(id, generation uint64) {
	n.mu.RLock()
	_, known := n.lastEntries[id]
	n.mu.RUnlock()
	if known {
		return
	}
	last, err := lastEntryOf(n.cfg.Store, id, generation)
	if err != nil {
		n.log.Warn("an outdated replica cannot be read", "group", id, "err", err)
	}
	n.mu.Lock()
	n.lastEntries[id] = last
	n.mu.Unlock()
}
