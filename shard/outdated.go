package shard

import (
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/shard/consensus"
	"github.com/ringraft/ringraft/shard/storage"
)

// If the setting durability is not disk, a replica can lose writes that it has acknowledged. It never votes again, and is replaced.
// If a group has lost its majority that way, a person lets it go on from the replica with the most writes.
// See docs/decisions/0085-durability.md.

// lastEntry is the last thing that a replica still has.
type lastEntry struct {
	index uint64
	time  int64
}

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
	last, err := consensus.LastCommand(n.cfg.Store, id, generation)
	var e op.Entry
	if err == nil && len(last.Data) > 0 {
		e, err = op.DecodeEntry(last.Data)
	}
	if err != nil {
		n.log.Warn("an outdated replica cannot be read", "group", id, "err", err)
	}
	n.mu.Lock()
	n.lastEntries[id] = lastEntry{last.Index, e.Time}
	n.mu.Unlock()
}
