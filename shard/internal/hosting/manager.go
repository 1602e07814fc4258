package hosting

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
	"github.com/ringraft/ringraft/internal/sys/timeshift"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/consensus"
	"github.com/ringraft/ringraft/shard/internal/audit"
	"github.com/ringraft/ringraft/shard/internal/backup"
	"github.com/ringraft/ringraft/shard/internal/batch"
	"github.com/ringraft/ringraft/shard/internal/copies"
	"github.com/ringraft/ringraft/shard/internal/formation"
	"github.com/ringraft/ringraft/shard/internal/group"
	"github.com/ringraft/ringraft/shard/internal/health"
	"github.com/ringraft/ringraft/shard/internal/members"
	"github.com/ringraft/ringraft/shard/internal/meta"
	"github.com/ringraft/ringraft/shard/internal/metagroup"
	"github.com/ringraft/ringraft/shard/internal/peercall"
	"github.com/ringraft/ringraft/shard/internal/reads"
	"github.com/ringraft/ringraft/shard/internal/witness"
	"github.com/ringraft/ringraft/shard/storage"
)

// This file opens and closes the replicas of a node, as the cluster map says.

// assignment is a replica that the cluster map gives to this node.
type assignment struct {
	member  placement.Replica
	joining bool // it catches up, and serves nobody yet
}

// Store is the data directory, see shard.Store.
type Store interface {
	consensus.Store
	Identity() storage.Identity
	Stored() ([]storage.ReplicaID, error)
	Drop(group, generation uint64) error
	Quarantine(group uint64, reason string) error
	Quarantined(group uint64) (reason string, ok bool)
	Full() error
}

// Config has the dependencies of [New].
type Config struct {
	Self       string
	Witness    bool
	Context    context.Context // ends with the node
	Log        *slog.Logger
	Store      Store
	TimeSource clustertime.Source
	Map        func() *placement.Map
	Background *tasks.Group
	Table      *Table
	Fail       func(error) // ends the node

	// The parts of each replica need these, see replica.go.
	Host         *consensus.Host
	Peers        *peercall.Client
	Health       *health.Monitor
	Majorities   *health.MajorityWatch
	Master       *metagroup.Master
	Flusher      *batch.Flusher
	Reader       *reads.Reader
	Copies       *copies.Store
	Archiving    *backup.Archive
	Do           group.Do
	Meta         func() *metagroup.Replica // it is open before the first data group
	Witnessed    func() []witness.Progress // fixed by then, too
	Acknowledged func(op.Attempt) bool
	TakesDeletes func() bool
	Slow         func() bool
	Leaving      func() bool
	FeedBytes    int // of all replicas together
}

// Manager opens, closes and quarantines the replicas of a node.
type Manager struct {
	Config

	opening openingStates
	replays audit.Replays

	changing sync.Mutex // held while a replica is opened, or closed to be opened again. It is taken before mu and the table's lock

	mu           sync.RWMutex
	outOfService map[uint64]string       // by group: why its replica here is in quarantine
	lastEntries  map[uint64]op.LastEntry // of replicas that are in quarantine since their last writes may be missing
}

// New returns a manager without replicas.
func New(c Config) *Manager {
	return &Manager{Config: c, outOfService: map[uint64]string{}, lastEntries: map[uint64]op.LastEntry{}}
}

// wanted returns the replicas that a map gives this node, by group.
func (rs *Manager) wanted(m placement.Map) map[uint64]assignment {
	wanted := map[uint64]assignment{}
	for _, id := range m.Replicas(rs.Self) {
		g, _ := m.Group(id)
		r, _ := g.Member(rs.Self)
		wanted[id] = assignment{member: r}
	}
	for id, r := range m.Joining(rs.Self) { // it may replace one that is in quarantine here, or be a reader that gets a vote
		wanted[id] = assignment{r, wanted[id].member != r}
	}
	return wanted
}

// Follow brings the replicas of this node in line with a map.
func (rs *Manager) Follow(m placement.Map) error {
	if m.Epoch < rs.Store.Identity().Joined {
		return nil // it gets all maps, from the first one on, and an old one may name a node with its id that had other data
	}
	self, known := m.Node(rs.Self)
	replaced := self.Joined > rs.Store.Identity().Joined
	if replaced || !known && compat.At(m.FeatureLevel).Elastic {
		return formation.ErrRemoved
	}
	wanted := rs.wanted(m)
	rs.changing.Lock()
	defer rs.changing.Unlock()
	for id, h := range wanted {
		placed, _ := m.Group(id)
		if old := placed.Revived; old != nil && h.member == placed.Replicas[0] && !h.joining && len(placed.Replicas) == 1 && !rs.Store.Born(id, h.member.Generation) {
			if rs.Witness {
				return fmt.Errorf("group %d must recover from this node, which cannot hold its records: start it without --witness, and with enough memory", id)
			}
			if err := rs.revive(placed); err != nil {
				return fmt.Errorf("recover group %d: %w", id, err)
			}
		}
	}
	if compat.At(m.FeatureLevel).Elastic {
		rs.dropUnwanted(m, wanted)
		rs.Copies.DropFinished(m)
	}
	open := func(id uint64) error { return rs.openLocked(id, wanted[id]) }
	var stored []uint64
	for _, id := range slices.Sorted(maps.Keys(wanted)) {
		if rs.Store.Born(id, wanted[id].member.Generation) {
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
func (rs *Manager) dropUnwanted(m placement.Map, wanted map[uint64]assignment) {
	stored, err := rs.Store.Stored()
	if err != nil {
		rs.Log.Warn("old replicas cannot be looked for; check the disk", "err", err)
	}
	for _, id := range stored {
		if id.Group == meta.Group || id.Generation > m.Epoch || wanted[id.Group].member.Generation == id.Generation {
			continue
		}
		reason, _ := rs.Quarantined(id.Group)
		rs.mu.Lock()
		delete(rs.outOfService, id.Group)
		delete(rs.lastEntries, id.Group)
		rs.mu.Unlock()
		old := rs.Table.removeGeneration(id.Group, id.Generation)
		var err error
		if old != nil {
			err = old.Close()
		}
		if err = errors.Join(err, rs.discard(id, reason)); err != nil {
			rs.Log.Warn("a replica that moved away cannot be deleted; check the disk", "group", id.Group, "err", err)
			continue
		}
		rs.Log.Info("the replica moved away from this node", "group", id.Group)
	}
}

// openLocked starts a replica, unless it runs or is in quarantine.
func (rs *Manager) openLocked(id uint64, h assignment) error {
	if reason, yes := rs.Quarantined(id); yes {
		rs.logQuarantined(id, reason)
		if reason == storage.Outdated {
			rs.inspectOutdated(id, h.member.Generation)
		}
		return nil
	}
	if rs.Table.runs(id) {
		return nil
	}
	if err := rs.markIfLost(id, h.member.Generation); err != nil {
		return fmt.Errorf("the replica of group %d is missing: %w", id, err)
	}
	served := make(chan struct{})
	r, err := rs.open(id, h, served)
	if err != nil {
		return rs.quarantineDamaged(id, fmt.Errorf("open the replica of group %d: %w", id, err))
	}
	added := rs.Table.add(r)
	close(served)
	if !added {
		return errors.Join(tasks.ErrClosed, r.Close())
	}
	return nil
}

// reopen closes the replica of a group, and opens it again from its data.
func (rs *Manager) reopen(r *Replica) {
	rs.changing.Lock()
	defer rs.changing.Unlock()
	if rs.Table.ReplicaOf(r.Group.ID, r.Group.Member.Generation) != r || rs.Table.remove(r.Group.ID) != r {
		return // it is being closed, or was restarted meanwhile
	}
	rs.closeForRestart(r)
	rs.restartLocked(r)
}

// rebuild takes a replica whose memory is corrupt out of service, and builds its state again from its files. These are sound: they have
// checksums, and a corrupt state never becomes a snapshot. See docs/decisions/0005-snapshots-and-digests.md.
func (rs *Manager) rebuild(r *Replica, cause error) {
	rs.changing.Lock()
	defer rs.changing.Unlock()
	if rs.Table.ReplicaOf(r.Group.ID, r.Group.Member.Generation) != r {
		return // it was restarted meanwhile
	}
	removed := rs.Table.remove(r.Group.ID)
	if removed != r {
		return // it is being closed
	}
	r.Group.Log.Error("the records in memory are corrupt, so the replica leaves service and loads them from its disk; check this machine's RAM", "err", cause)
	r.Handover.Resign()
	rs.closeForRestart(r)
	r.Group.FSM.Unload() // a full node has no room for both states
	rs.restartLocked(r)
}

func (rs *Manager) closeForRestart(r *Replica) {
	if err := r.Close(); err != nil {
		rs.Log.Info("a replica cannot be closed before its restart", "group", r.Group.ID, "err", err)
	}
}

// restartLocked opens a closed replica again.
func (rs *Manager) restartLocked(r *Replica) {
	joins := r.Group.Joining && !r.Group.IsMemberIn(rs.Map())
	if err := rs.openLocked(r.Group.ID, assignment{r.Group.Member, joins}); err != nil && !errors.Is(err, tasks.ErrClosed) {
		rs.Fail(err)
	}
	rs.Table.Promote(*rs.Map()) // the map may have changed meanwhile
}

func (rs *Manager) Status(id uint64) op.ReplicaStatus {
	if r := rs.Table.Member(id); r != nil {
		s := r.Status()
		if s.Role == health.RoleFollower && members.IsReader(r.Group.Placement(), r.Group.Member) {
			s.Role = health.RoleReader
		}
		return s
	}
	s := op.ReplicaStatus{Group: id, Role: health.RoleStarting}
	if reason, out := rs.Quarantined(id); out {
		s.Role, s.Reason = health.RoleQuarantined, reason
		if reason == storage.Conflict {
			s.Reason = health.Damaged + reason
		}
		if reason == storage.Outdated {
			s.Role = health.RoleOutdated
			rs.mu.RLock()
			s.Last = rs.lastEntries[id]
			rs.mu.RUnlock()
			s.Last.Time = timeshift.Add(s.Last.Time, -rs.Map().LogOffset)
			s.Applied, s.Time = s.Last.Index, s.Last.Time
		}
	}
	return s
}
