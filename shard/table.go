package shard

import (
	"cmp"
	"maps"
	"slices"
	"sync"

	"github.com/ringraft/ringraft/placement"
)

// replicaTable has the running replicas of a node, by group. Any goroutine may use it.
type replicaTable struct {
	current func() *placement.Map

	// A group is in at most one of the maps.
	mu      sync.RWMutex
	active  map[uint64]*hostedReplica // they serve requests
	standby map[uint64]*hostedReplica // they serve nobody: they are cold, or join their group
	closed  bool                      // both maps stay empty
}

// newReplicaTable returns an empty table.
func newReplicaTable(current func() *placement.Map) *replicaTable {
	return &replicaTable{current: current, active: map[uint64]*hostedReplica{}, standby: map[uint64]*hostedReplica{}}
}

// add returns false if the node is closed.
func (t *replicaTable) add(r *hostedReplica) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.closed:
		return false
	case r.group.joins || r.group.replica.Cold():
		t.standby[r.group.id] = r
	default:
		t.active[r.group.id] = r
	}
	return true
}

// promote lets replicas serve that have just become members of their groups, or have woken.
func (t *replicaTable) promote(m placement.Map) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for id, r := range t.standby {
		if r.group.isMemberIn(&m) && !r.group.replica.Cold() {
			delete(t.standby, id)
			t.active[id] = r
		}
	}
}

// remove takes a group's replica out of the table, and returns it or nil.
func (t *replicaTable) remove(id uint64) *hostedReplica {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.removeLocked(id)
}

// removeGeneration is remove, but leaves a replica of another generation.
func (t *replicaTable) removeGeneration(id, generation uint64) *hostedReplica {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.findLocked(id, generation) == nil {
		return nil
	}
	return t.removeLocked(id)
}

func (t *replicaTable) removeLocked(id uint64) *hostedReplica {
	r := cmp.Or(t.active[id], t.standby[id])
	delete(t.active, id)
	delete(t.standby, id)
	return r
}

// removeAll empties the table for good, and returns the replicas for the caller to close.
func (t *replicaTable) removeAll() []*hostedReplica {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := t.allLocked()
	clear(t.active)
	clear(t.standby)
	t.closed = true
	return all
}

// all returns the replicas, with those on standby, sorted by group.
func (t *replicaTable) all() []*hostedReplica {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.allLocked()
}

func (t *replicaTable) allLocked() []*hostedReplica {
	all := slices.AppendSeq(slices.Collect(maps.Values(t.active)), maps.Values(t.standby))
	slices.SortFunc(all, func(a, b *hostedReplica) int { return cmp.Compare(a.group.id, b.group.id) })
	return all
}

// runs reports whether a replica of a group runs here.
func (t *replicaTable) runs(id uint64) bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.active[id] != nil || t.standby[id] != nil
}

// replicaOf returns the replica of a group with a generation, also if it is on standby, or nil.
func (t *replicaTable) replicaOf(id, generation uint64) *hostedReplica {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.findLocked(id, generation)
}

func (t *replicaTable) findLocked(id, generation uint64) *hostedReplica {
	r := cmp.Or(t.active[id], t.standby[id])
	if r == nil || r.group.replicaHere.Generation != generation {
		return nil
	}
	return r
}

// serving returns the replica that serves a group's requests, or nil.
func (t *replicaTable) serving(id uint64) *hostedReplica {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.active[id]
}

// member returns the serving or cold replica of a group, or nil.
func (t *replicaTable) member(id uint64) *hostedReplica {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if r := t.standby[id]; r != nil && r.group.isMemberIn(t.current()) {
		return r
	}
	return t.active[id]
}

// The other packages know only their own part of a replica. They find it by the methods below.

// group returns the state and the log of a serving replica, or nil.
func (t *replicaTable) group(id uint64) *group {
	if r := t.serving(id); r != nil {
		return r.group
	}
	return nil
}

// writer returns the writer of a serving replica, or nil.
func (t *replicaTable) writer(id uint64) *writer {
	if r := t.serving(id); r != nil {
		return r.writer
	}
	return nil
}

// handover returns the handover of a serving replica, or nil.
func (t *replicaTable) handover(id uint64) *handover {
	if r := t.serving(id); r != nil {
		return r.handover
	}
	return nil
}

// backupSource returns the backup source of a serving replica, or nil.
func (t *replicaTable) backupSource(id uint64) *backupSource {
	if r := t.serving(id); r != nil {
		return r.backupSource
	}
	return nil
}

// Reads returns the reader of a serving replica, or nil.
func (t *replicaTable) Reads(id uint64) *replicaReader {
	if r := t.serving(id); r != nil {
		return r.reads
	}
	return nil
}

// RLock keeps the table as it is until RUnlock.
func (t *replicaTable) RLock() { t.mu.RLock() }

// RUnlock undoes RLock.
func (t *replicaTable) RUnlock() { t.mu.RUnlock() }

// ReadsLocked is Reads for a caller that holds the read lock.
func (t *replicaTable) ReadsLocked(id uint64) *replicaReader {
	if r := t.active[id]; r != nil {
		return r.reads
	}
	return nil
}

// splitPart is replicaOf for package split.
func (t *replicaTable) splitPart(id, generation uint64) *splitReplica {
	if r := t.replicaOf(id, generation); r != nil {
		return r.split
	}
	return nil
}

func (t *replicaTable) splitParts() (parts []*splitReplica) {
	for _, r := range t.all() {
		parts = append(parts, r.split)
	}
	return parts
}
