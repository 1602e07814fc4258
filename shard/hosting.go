package shard

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"

	"github.com/ringraft/ringraft/internal/sys/tasks"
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

// replicaSet is the replicas of data groups on a node. It opens, closes and quarantines them.
type replicaSet struct {
	self       string
	witness    bool
	log        *slog.Logger
	store      Store
	clock      func() int64
	current    func() *placement.Map
	open       func(id uint64, h hosting, served <-chan struct{}) (*group, error)
	dropCopies func(placement.Map)
	fail       func(error) // ends the node

	changing sync.Mutex // held while a replica is opened, or closed to be opened again. It is taken before mu

	mu           sync.RWMutex
	groups       map[uint64]*group
	standby      map[uint64]*group       // replicas that serve nobody: they are cold, or join their group
	outOfService map[uint64]string       // by group: why its replica here is in quarantine
	lastEntries  map[uint64]op.LastEntry // of replicas that are in quarantine since their last writes may be missing
	closed       bool
}

// wanted returns the replicas that a map gives this node, by group.
func (rs *replicaSet) wanted(m placement.Map) map[uint64]hosting {
	wanted := map[uint64]hosting{}
	for _, id := range m.Replicas(rs.self) {
		g, _ := m.Group(id)
		r, _ := g.Member(rs.self)
		wanted[id] = hosting{replicaHere: r}
	}
	for id, r := range m.Joining(rs.self) { // it may replace one that is in quarantine here, or be a reader that gets a vote
		wanted[id] = hosting{r, wanted[id].replicaHere != r}
	}
	return wanted
}

// follow brings the replicas of this node in line with a map.
func (rs *replicaSet) follow(m placement.Map) error {
	if m.Epoch < rs.store.Identity().Joined {
		return nil // it gets all maps, from the first one on, and an old one may name a node with its id that had other data
	}
	self, known := m.Node(rs.self)
	replaced := self.Joined > rs.store.Identity().Joined
	if replaced || !known && m.FeatureLevel >= op.Elastic {
		return ErrRemoved
	}
	wanted := rs.wanted(m)
	rs.changing.Lock()
	defer rs.changing.Unlock()
	for id, h := range wanted {
		placed, _ := m.Group(id)
		if old := placed.Revived; old != nil && h.replicaHere == placed.Replicas[0] && !h.joins && len(placed.Replicas) == 1 && !rs.store.Born(id, h.replicaHere.Generation) {
			if rs.witness {
				return fmt.Errorf("group %d must recover from this node, which cannot hold its records: start it without --witness, and with enough memory", id)
			}
			if err := rs.revive(placed); err != nil {
				return fmt.Errorf("recover group %d: %w", id, err)
			}
		}
	}
	if m.FeatureLevel >= op.Elastic {
		rs.dropUnwanted(m, wanted)
		rs.dropCopies(m)
	}
	open := func(id uint64) error { return rs.openLocked(id, wanted[id]) }
	var stored []uint64
	for _, id := range slices.Sorted(maps.Keys(wanted)) {
		if rs.store.Born(id, wanted[id].replicaHere.Generation) {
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
func (rs *replicaSet) dropUnwanted(m placement.Map, wanted map[uint64]hosting) {
	stored, err := rs.store.Stored()
	if err != nil {
		rs.log.Warn("old replicas cannot be looked for; check the disk", "err", err)
	}
	for _, id := range stored {
		if id.Group == meta.Group || id.Generation > m.Epoch || wanted[id.Group].replicaHere.Generation == id.Generation {
			continue
		}
		reason, _ := rs.quarantined(id.Group)
		rs.mu.Lock()
		delete(rs.outOfService, id.Group)
		delete(rs.lastEntries, id.Group)
		var old *group
		for _, all := range []map[uint64]*group{rs.groups, rs.standby} {
			if g := all[id.Group]; g != nil && g.replicaHere.Generation == id.Generation {
				old = g
				delete(all, id.Group)
			}
		}
		rs.mu.Unlock()
		var err error
		if old != nil {
			err = old.close()
		}
		if err = errors.Join(err, rs.discard(id, reason)); err != nil {
			rs.log.Warn("a replica that moved away cannot be deleted; check the disk", "group", id.Group, "err", err)
			continue
		}
		rs.log.Info("the replica moved away from this node", "group", id.Group)
	}
}

// openLocked starts a replica, unless it runs or is in quarantine.
func (rs *replicaSet) openLocked(id uint64, h hosting) error {
	if reason, yes := rs.quarantined(id); yes {
		rs.logQuarantined(id, reason)
		if reason == storage.Outdated {
			rs.inspectOutdated(id, h.replicaHere.Generation)
		}
		return nil
	}
	if rs.runs(id) {
		return nil
	}
	if err := rs.markIfLost(id, h.replicaHere.Generation); err != nil {
		return fmt.Errorf("the replica of group %d is missing: %w", id, err)
	}
	served := make(chan struct{})
	g, err := rs.open(id, h, served)
	if err != nil {
		return rs.quarantineDamaged(id, fmt.Errorf("open the replica of group %d: %w", id, err))
	}
	rs.mu.Lock()
	closed := rs.closed
	switch {
	case closed:
	case h.joins || g.replica.Cold():
		rs.standby[id] = g
	default:
		rs.groups[id] = g
	}
	rs.mu.Unlock()
	close(served)
	if closed {
		return errors.Join(tasks.ErrClosed, g.close())
	}
	return nil
}

// promote lets replicas serve that have just become one of their groups, or have woken.
func (rs *replicaSet) promote(m placement.Map) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for id, g := range rs.standby {
		if g.isMemberIn(&m) && !g.replica.Cold() {
			delete(rs.standby, id)
			rs.groups[id] = g
		}
	}
}

// runs reports whether a replica of a group runs here.
func (rs *replicaSet) runs(id uint64) bool {
	rs.mu.RLock()
	defer rs.mu.RUnlock()
	return rs.groups[id] != nil || rs.standby[id] != nil
}

// reopen closes the replica of a group, and opens it again from its data.
func (rs *replicaSet) reopen(g *group) {
	rs.changing.Lock()
	defer rs.changing.Unlock()
	if rs.replicaOf(g.id, g.replicaHere.Generation) != g || rs.remove(g.id) != g {
		return // it is being closed, or was restarted meanwhile
	}
	rs.closeForRestart(g)
	rs.restartLocked(g)
}

// rebuild takes a replica whose memory is corrupt out of service, and builds its state again from its files. These are sound: they have
// checksums, and a corrupt state never becomes a snapshot. See docs/decisions/0005-snapshots-and-digests.md.
func (rs *replicaSet) rebuild(g *group, cause error) {
	rs.changing.Lock()
	defer rs.changing.Unlock()
	if rs.replicaOf(g.id, g.replicaHere.Generation) != g {
		return // it was restarted meanwhile
	}
	removed := rs.remove(g.id)
	if removed != g {
		return // it is being closed
	}
	g.log.Error("the records in memory are corrupt, so the replica leaves service and loads them from its disk; check this machine's RAM", "err", cause)
	g.resign()
	rs.closeForRestart(g)
	g.fsm.Unload() // a full node has no room for both states
	rs.restartLocked(g)
}

func (rs *replicaSet) closeForRestart(g *group) {
	if err := g.close(); err != nil {
		rs.log.Info("a replica cannot be closed before its restart", "group", g.id, "err", err)
	}
}

// restartLocked opens a closed replica again.
func (rs *replicaSet) restartLocked(g *group) {
	joins := g.joins && !g.isMemberIn(rs.current())
	if err := rs.openLocked(g.id, hosting{g.replicaHere, joins}); err != nil && !errors.Is(err, tasks.ErrClosed) {
		rs.fail(err)
	}
	rs.promote(*rs.current()) // the map may have changed meanwhile
}

// replicaOf returns the replica of a group with a generation, also if it only joins, or nil.
func (rs *replicaSet) replicaOf(id, generation uint64) *group {
	rs.mu.RLock()
	defer rs.mu.RUnlock()
	for _, all := range []map[uint64]*group{rs.groups, rs.standby} {
		if g := all[id]; g != nil && g.replicaHere.Generation == generation {
			return g
		}
	}
	return nil
}

// removeAll takes all replicas out of service, for the caller to close. A replica that is opened later is closed at once.
func (rs *replicaSet) removeAll() []*group {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	all := slices.AppendSeq(slices.Collect(maps.Values(rs.groups)), maps.Values(rs.standby))
	rs.groups, rs.standby, rs.closed = map[uint64]*group{}, map[uint64]*group{}, true
	return all
}

// rlock returns the replicas that serve, by group. They stay the same until runlock. So a pipeline of reads takes the lock once.
func (rs *replicaSet) rlock() map[uint64]*group {
	rs.mu.RLock()
	return rs.groups
}

func (rs *replicaSet) runlock() { rs.mu.RUnlock() }

// group returns this node's replica of a data group, or nil.
func (rs *replicaSet) group(id uint64) *group {
	rs.mu.RLock()
	defer rs.mu.RUnlock()
	return rs.groups[id]
}

// member is group, but also returns a cold replica.
func (rs *replicaSet) member(id uint64) *group {
	rs.mu.RLock()
	defer rs.mu.RUnlock()
	if g := rs.standby[id]; g != nil && g.isMemberIn(rs.current()) {
		return g
	}
	return rs.groups[id]
}

// remove takes a replica out of service, also one that only joins, and returns it or nil.
func (rs *replicaSet) remove(id uint64) *group {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	g := cmp.Or(rs.groups[id], rs.standby[id])
	delete(rs.groups, id)
	delete(rs.standby, id)
	return g
}

// all returns the replicas on this node, also those that only join, by group.
func (rs *replicaSet) all() []*group {
	rs.mu.RLock()
	defer rs.mu.RUnlock()
	gs := slices.AppendSeq(slices.Collect(maps.Values(rs.groups)), maps.Values(rs.standby))
	slices.SortFunc(gs, func(a, b *group) int { return cmp.Compare(a.id, b.id) })
	return gs
}
