package hosting

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/shard/internal/health"
	"github.com/ringraft/ringraft/shard/internal/meta"
	"github.com/ringraft/ringraft/shard/storage"
)

// This file takes replicas out of service. A replica in quarantine never serves or votes again, even after a restart. The meta leader
// replaces it. See docs/decisions/0005-snapshots-and-digests.md.

// Quarantined reports whether this node's replica of a group is out of service, and why.
func (rs *Manager) Quarantined(group uint64) (reason string, out bool) {
	rs.mu.RLock()
	reason, out = rs.outOfService[group]
	rs.mu.RUnlock()
	if out {
		return reason, true
	}
	return rs.Store.Quarantined(group)
}

// logQuarantined logs, once, that a replica was already in quarantine before the start.
func (rs *Manager) logQuarantined(group uint64, reason string) {
	rs.mu.Lock()
	_, known := rs.outOfService[group]
	rs.outOfService[group] = reason
	rs.mu.Unlock()
	if !known {
		rs.Log.Error("replica stays in quarantine: this node does not serve the group; keep the other nodes running",
			"group", group, "reason", reason)
	}
}

// Quarantine takes this node's replica of a group out of service for good. The data directory
// remembers it after a restart.
func (rs *Manager) Quarantine(group uint64, reason string) {
	rs.Log.Error("replica goes into quarantine: this node no longer serves the group; keep the other nodes running",
		"group", group, "reason", reason)
	rs.mu.Lock()
	rs.outOfService[group] = reason
	rs.mu.Unlock()
	if err := rs.Store.Quarantine(group, reason); err != nil {
		rs.Log.Error("the quarantine cannot be saved, and would end with this process; check the disk", "group", group, "err", err)
	}
	r := rs.Table.remove(group)
	if r == nil {
		return
	}
	r.Handover.Resign()
	if err := r.Close(); err != nil {
		rs.Log.Info("a replica in quarantine cannot be closed", "group", group, "err", err)
	}
}

// quarantineDamaged keeps a replica out of service if err is damage, and the group has other voters. Otherwise it returns err. It writes
// no mark: the next start finds the damage again, unless an operator has repaired it.
func (rs *Manager) quarantineDamaged(group uint64, err error) error {
	if !errors.Is(err, storage.ErrDamaged) || meta.SoleVoter(rs.Self, meta.NodesOf(meta.PlacedIn(rs.Map(), group))) {
		return err
	}
	rs.Log.Error("a damaged replica goes into quarantine; it is replaced once its group has a sound majority without it", "group", group, "err", err)
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.outOfService[group] = health.Damaged + err.Error()
	return nil
}

// asideStore is a store that can set the files of a damaged replica aside, see storage.Dir.
type asideStore interface {
	SetAside(group, generation uint64) error
	HasLostWrites() bool
}

// discard deletes a closed replica, or sets it aside if the reason of its quarantine calls for that.
func (rs *Manager) discard(id storage.ReplicaID, reason string) error {
	store, repairable := rs.Store.(asideStore)
	if repairable && (reason == storage.Conflict || strings.HasPrefix(reason, health.Damaged)) {
		return store.SetAside(id.Group, id.Generation)
	}
	return rs.Store.Drop(id.Group, id.Generation)
}

// HasLostWrites reports whether this node keeps committed entries that their group has lost.
func (rs *Manager) HasLostWrites() bool {
	if store, ok := rs.Store.(asideStore); ok && store.HasLostWrites() {
		return true
	}
	rs.mu.RLock()
	defer rs.mu.RUnlock()
	return slices.Contains(slices.Collect(maps.Values(rs.outOfService)), storage.Conflict)
}

// If the setting durability is not disk, a replica can lose writes that it has acknowledged. It never votes again, and is replaced.
// If a group has lost its majority that way, a person lets it go on from the replica with the most writes.
// See docs/decisions/0016-log.md.

// InspectAllOutdated must run before other nodes can ask for the status. Until then, the status shows outdated replicas as empty.
// A recovery would not choose them.
func (rs *Manager) InspectAllOutdated() error {
	stored, err := rs.Store.Stored()
	wanted := rs.wanted(*rs.Map())
	for _, id := range stored {
		if reason, _ := rs.Quarantined(id.Group); reason == storage.Outdated && wanted[id.Group].member.Generation == id.Generation {
			rs.inspectOutdated(id.Group, id.Generation)
		}
	}
	return err
}

// inspectOutdated notes how much an outdated replica has.
func (rs *Manager) inspectOutdated(id, generation uint64) {
	rs.mu.RLock()
	_, known := rs.lastEntries[id]
	rs.mu.RUnlock()
	if known {
		return
	}
	last, err := LastEntryOf(rs.Store, id, generation)
	if err != nil {
		rs.Log.Warn("an outdated replica cannot be read", "group", id, "err", err)
	}
	rs.mu.Lock()
	rs.lastEntries[id] = last
	rs.mu.Unlock()
}
