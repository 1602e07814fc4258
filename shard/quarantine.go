package shard

import (
	"context"

	"github.com/ringraft/ringraft/shard/storage"
)

// This file takes replicas out of service. A replica in quarantine never serves or votes again, even after a restart. The meta leader
// replaces it. See docs/decisions/0005-snapshots-and-digests.md.

// quarantined reports whether this node's replica of a group is out of service, and why.
func (rs *replicaSet) quarantined(group uint64) (reason string, out bool) {
	rs.mu.RLock()
	reason, out = rs.outOfService[group]
	rs.mu.RUnlock()
	if out {
		return reason, true
	}
	return rs.store.Quarantined(group)
}

// logQuarantined logs, once, that a replica was already in quarantine before the start.
func (rs *replicaSet) logQuarantined(group uint64, reason string) {
	rs.mu.Lock()
	_, known := rs.outOfService[group]
	rs.outOfService[group] = reason
	rs.mu.Unlock()
	if !known {
		rs.log.Error("replica stays in quarantine: this node does not serve the group; keep the other nodes running",
			"group", group, "reason", reason)
	}
}

// quarantine takes this node's replica of a group out of service for good. The data directory
// remembers it after a restart.
func (rs *replicaSet) quarantine(group uint64, reason string) {
	rs.log.Error("replica goes into quarantine: this node no longer serves the group; keep the other nodes running",
		"group", group, "reason", reason)
	rs.mu.Lock()
	rs.outOfService[group] = reason
	rs.mu.Unlock()
	if err := rs.store.Quarantine(group, reason); err != nil {
		rs.log.Error("the quarantine cannot be saved, and would end with this process; check the disk", "group", group, "err", err)
	}
	g := rs.remove(group)
	if g == nil {
		return
	}
	if g.replica.Leads() {
		ctx, cancel := context.WithTimeout(context.Background(), writeTimeout)
		defer cancel()
		if _, err := g.handOverToBest(ctx, false); err != nil {
			rs.log.Info("the leadership of a group cannot be handed over", "group", group, "err", err)
		}
	}
	if err := g.close(); err != nil {
		rs.log.Info("a replica in quarantine cannot be closed", "group", group, "err", err)
	}
}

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
