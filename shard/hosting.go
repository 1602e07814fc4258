package shard

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"

	"github.com/ringraft/ringraft/internal/clustertime"
	"github.com/ringraft/ringraft/internal/compat"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/consensus"
	"github.com/ringraft/ringraft/shard/internal/batch"
	"github.com/ringraft/ringraft/shard/internal/formation"
	"github.com/ringraft/ringraft/shard/internal/health"
	"github.com/ringraft/ringraft/shard/internal/meta"
	"github.com/ringraft/ringraft/shard/internal/witness"
	"github.com/ringraft/ringraft/shard/storage"
)

// This file opens and closes the replicas of a node, as the cluster map says.

// hosting is a replica that the cluster map gives to this node.
type hosting struct {
	replicaHere placement.Replica
	joins       bool // it catches up, and serves nobody yet
}

// replicaStore is the data directory, see shard.Store.
type replicaStore interface {
	consensus.Store
	Identity() storage.Identity
	Stored() ([]storage.ReplicaID, error)
	Drop(group, generation uint64) error
	Quarantine(group uint64, reason string) error
	Quarantined(group uint64) (reason string, ok bool)
	Full() error
}

// hostingConfig has the dependencies of [newReplicaSet].
type hostingConfig struct {
	self       string
	witness    bool
	ctx        context.Context // ends with the node
	log        *slog.Logger
	store      replicaStore
	time       clustertime.Source
	current    func() *placement.Map
	background *tasks.Group
	table      *replicaTable
	fail       func(error) // ends the node

	// The parts of each replica need these, see replica.go.
	host         *consensus.Host
	peers        *peerClient
	health       *health.Monitor
	majorities   *health.MajorityWatch
	master       *masterTracker
	flusher      *batch.Flusher
	reader       *reader
	copies       *copyStore
	archiving    *archiving
	do           doFunc
	meta         func() *metaReplica       // it is open before the first data group
	witnessed    func() []witness.Progress // fixed by then, too
	acknowledged func(op.Attempt) bool
	takesDeletes func() bool
	slow         func() bool
	leaving      func() bool
	feedBytes    int // of all replicas together
}

// replicaSet opens, closes and quarantines the replicas of a node.
type replicaSet struct {
	hostingConfig

	opening openingStates
	replays replays

	changing sync.Mutex // held while a replica is opened, or closed to be opened again. It is taken before mu and the table's lock

	mu           sync.RWMutex
	outOfService map[uint64]string       // by group: why its replica here is in quarantine
	lastEntries  map[uint64]op.LastEntry // of replicas that are in quarantine since their last writes may be missing
}

// newReplicaSet returns a manager without replicas.
func newReplicaSet(c hostingConfig) *replicaSet {
	return &replicaSet{hostingConfig: c, outOfService: map[uint64]string{}, lastEntries: map[uint64]op.LastEntry{}}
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
	if replaced || !known && compat.At(m.FeatureLevel).Elastic {
		return formation.ErrRemoved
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
	if compat.At(m.FeatureLevel).Elastic {
		rs.dropUnwanted(m, wanted)
		rs.copies.dropFinished(m)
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
		rs.mu.Unlock()
		old := rs.table.removeGeneration(id.Group, id.Generation)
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
	if rs.table.runs(id) {
		return nil
	}
	if err := rs.markIfLost(id, h.replicaHere.Generation); err != nil {
		return fmt.Errorf("the replica of group %d is missing: %w", id, err)
	}
	served := make(chan struct{})
	r, err := rs.open(id, h, served)
	if err != nil {
		return rs.quarantineDamaged(id, fmt.Errorf("open the replica of group %d: %w", id, err))
	}
	added := rs.table.add(r)
	close(served)
	if !added {
		return errors.Join(tasks.ErrClosed, r.close())
	}
	return nil
}

// reopen closes the replica of a group, and opens it again from its data.
func (rs *replicaSet) reopen(r *hostedReplica) {
	rs.changing.Lock()
	defer rs.changing.Unlock()
	if rs.table.replicaOf(r.group.id, r.group.replicaHere.Generation) != r || rs.table.remove(r.group.id) != r {
		return // it is being closed, or was restarted meanwhile
	}
	rs.closeForRestart(r)
	rs.restartLocked(r)
}

// rebuild takes a replica whose memory is corrupt out of service, and builds its state again from its files. These are sound: they have
// checksums, and a corrupt state never becomes a snapshot. See docs/decisions/0005-snapshots-and-digests.md.
func (rs *replicaSet) rebuild(r *hostedReplica, cause error) {
	rs.changing.Lock()
	defer rs.changing.Unlock()
	if rs.table.replicaOf(r.group.id, r.group.replicaHere.Generation) != r {
		return // it was restarted meanwhile
	}
	removed := rs.table.remove(r.group.id)
	if removed != r {
		return // it is being closed
	}
	r.group.log.Error("the records in memory are corrupt, so the replica leaves service and loads them from its disk; check this machine's RAM", "err", cause)
	r.handover.resign()
	rs.closeForRestart(r)
	r.group.fsm.Unload() // a full node has no room for both states
	rs.restartLocked(r)
}

func (rs *replicaSet) closeForRestart(r *hostedReplica) {
	if err := r.close(); err != nil {
		rs.log.Info("a replica cannot be closed before its restart", "group", r.group.id, "err", err)
	}
}

// restartLocked opens a closed replica again.
func (rs *replicaSet) restartLocked(r *hostedReplica) {
	joins := r.group.joins && !r.group.isMemberIn(rs.current())
	if err := rs.openLocked(r.group.id, hosting{r.group.replicaHere, joins}); err != nil && !errors.Is(err, tasks.ErrClosed) {
		rs.fail(err)
	}
	rs.table.promote(*rs.current()) // the map may have changed meanwhile
}
