package shard

import "github.com/ringraft/ringraft/shard/storage"

// If the setting durability is not disk, a replica can lose writes that it has acknowledged. It never votes again, and is replaced.
// If a group has lost its majority that way, a person lets it go on from the replica with the most writes.
// See docs/decisions/0016-log.md.

// inspectAllOutdated must run before other nodes can ask for the status. Until then, the status shows outdated replicas as empty.
// A recovery would not choose them.
func (rs *replicaSet) inspectAllOutdated() error {
	stored, err := rs.store.Stored()
	wanted := rs.wanted(*rs.current())
	for _, id := range stored {
		if reason, _ := rs.quarantined(id.Group); reason == storage.Outdated && wanted[id.Group].replicaHere.Generation == id.Generation {
			rs.inspectOutdated(id.Group, id.Generation)
		}
	}
	return err
}

// inspectOutdated notes how much an outdated replica has.
func (rs *replicaSet) inspectOutdated(id, generation uint64) {
	rs.mu.RLock()
	_, known := rs.lastEntries[id]
	rs.mu.RUnlock()
	if known {
		return
	}
	last, err := lastEntryOf(rs.store, id, generation)
	if err != nil {
		rs.log.Warn("an outdated replica cannot be read", "group", id, "err", err)
	}
	rs.mu.Lock()
	rs.lastEntries[id] = last
	rs.mu.Unlock()
}
