package hosting

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/backup"
	"github.com/ringraft/ringraft/shard/internal/duties"
	"github.com/ringraft/ringraft/shard/internal/group"
	"github.com/ringraft/ringraft/shard/internal/reads"
	"github.com/ringraft/ringraft/shard/internal/split"
	"github.com/ringraft/ringraft/shard/internal/writes"
)

// Table has the running replicas of a node, by group. Any goroutine may use it.
type Table struct {
	current func() *placement.Map

	// A group is in at most one of the maps.
	mu      sync.RWMutex
	active  map[uint64]*Replica // they serve requests
	standby map[uint64]*Replica // they serve nobody: they are cold, or join their group
	closed  bool                // both maps stay empty

	serving atomic.Pointer[map[uint64]*Replica] // a copy of active, so that requests share no lock
}

// NewTable returns an empty table.
func NewTable(current func() *placement.Map) *Table {
	t := &Table{current: current, active: map[uint64]*Replica{}, standby: map[uint64]*Replica{}}
	t.publishLocked()
	return t
}

// publishLocked must follow each change of active.
func (t *Table) publishLocked() { t.serving.Store(new(maps.Clone(t.active))) }

// add returns false if the node is closed.
func (t *Table) add(r *Replica) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.closed:
		return false
	case r.Group.Joining || r.Group.Raft.Cold():
		t.standby[r.Group.ID] = r
	default:
		t.active[r.Group.ID] = r
		t.publishLocked()
	}
	return true
}

// Promote lets replicas serve that have just become members of their groups, or have woken.
func (t *Table) Promote(m placement.Map) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for id, r := range t.standby {
		if r.Group.IsMemberIn(&m) && !r.Group.Raft.Cold() {
			delete(t.standby, id)
			t.active[id] = r
			t.publishLocked()
		}
	}
}

// remove takes a group's replica out of the table, and returns it or nil.
func (t *Table) remove(id uint64) *Replica {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.removeLocked(id)
}

// removeGeneration is remove, but leaves a replica of another generation.
func (t *Table) removeGeneration(id, generation uint64) *Replica {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.findLocked(id, generation) == nil {
		return nil
	}
	return t.removeLocked(id)
}

func (t *Table) removeLocked(id uint64) *Replica {
	r := cmp.Or(t.active[id], t.standby[id])
	delete(t.active, id)
	delete(t.standby, id)
	t.publishLocked()
	return r
}

// RemoveAll empties the table for good, and returns the replicas for the caller to close.
func (t *Table) RemoveAll() []*Replica {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := t.allLocked()
	clear(t.active)
	clear(t.standby)
	t.publishLocked()
	t.closed = true
	return all
}

// All returns the replicas, with those on standby, sorted by group.
func (t *Table) All() []*Replica {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.allLocked()
}

func (t *Table) allLocked() []*Replica {
	all := slices.AppendSeq(slices.Collect(maps.Values(t.active)), maps.Values(t.standby))
	slices.SortFunc(all, func(a, b *Replica) int { return cmp.Compare(a.Group.ID, b.Group.ID) })
	return all
}

// runs reports whether a replica of a group runs here.
func (t *Table) runs(id uint64) bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.active[id] != nil || t.standby[id] != nil
}

// ReplicaOf returns the replica of a group with a generation, also if it is on standby, or nil.
func (t *Table) ReplicaOf(id, generation uint64) *Replica {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.findLocked(id, generation)
}

func (t *Table) findLocked(id, generation uint64) *Replica {
	r := cmp.Or(t.active[id], t.standby[id])
	if r == nil || r.Group.Member.Generation != generation {
		return nil
	}
	return r
}

// Serving returns the replica that serves a group's requests, or nil.
func (t *Table) Serving(id uint64) *Replica { return (*t.serving.Load())[id] }

// Member returns the serving or cold replica of a group, or nil.
func (t *Table) Member(id uint64) *Replica {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if r := t.standby[id]; r != nil && r.Group.IsMemberIn(t.current()) {
		return r
	}
	return t.active[id]
}

// The other packages know only their own part of a replica. They find it by the methods below.

// Group returns the state and the log of a serving replica, or nil.
func (t *Table) Group(id uint64) *group.Group {
	if r := t.Serving(id); r != nil {
		return r.Group
	}
	return nil
}

// Writer returns the writer of a serving replica, or nil.
func (t *Table) Writer(id uint64) *writes.Writer {
	if r := t.Serving(id); r != nil {
		return r.Writer
	}
	return nil
}

// Handover returns the handover of a serving replica, or nil.
func (t *Table) Handover(id uint64) *duties.Handover {
	if r := t.Serving(id); r != nil {
		return r.Handover
	}
	return nil
}

// BackupSource returns the backup source of a serving replica, or nil.
func (t *Table) BackupSource(id uint64) *backup.Source {
	if r := t.Serving(id); r != nil {
		return r.backupSource
	}
	return nil
}

// Reads returns the reader of a serving replica, or nil.
func (t *Table) Reads(id uint64) *reads.Replica {
	if r := t.Serving(id); r != nil {
		return r.Reads
	}
	return nil
}

// SplitPart is ReplicaOf for package split.
func (t *Table) SplitPart(id, generation uint64) *split.Replica {
	if r := t.ReplicaOf(id, generation); r != nil {
		return r.split
	}
	return nil
}

func (t *Table) splitParts() (parts []*split.Replica) {
	for _, r := range t.All() {
		parts = append(parts, r.split)
	}
	return parts
}
