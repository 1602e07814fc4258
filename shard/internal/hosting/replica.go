package hosting

import (
	"sync"

	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/shard/internal/audit"
	"github.com/ringraft/ringraft/shard/internal/backup"
	"github.com/ringraft/ringraft/shard/internal/duties"
	"github.com/ringraft/ringraft/shard/internal/group"
	"github.com/ringraft/ringraft/shard/internal/members"
	"github.com/ringraft/ringraft/shard/internal/reads"
	"github.com/ringraft/ringraft/shard/internal/split"
	"github.com/ringraft/ringraft/shard/internal/writes"
)

// Replica is a running replica of a data group, with one part for each mechanism. The parts are fixed before it enters the table.
type Replica struct {
	Group    *group.Group
	Reads    *reads.Replica
	Writer   *writes.Writer
	Handover *duties.Handover
	Auditor  *audit.Auditor

	duties       *duties.Leader
	members      *members.Changer
	split        *split.Replica
	backupSource *backup.Source
	restore      *backup.RestoreWatch
	role         *roleChange

	uploads tasks.Group // to the archive
	closed  sync.Once
}

// open starts this node's replica of a group. The caller closes served once the replica is in the table. Until then, a quarantine or a
// restart waits.
func (rs *Manager) open(id uint64, h assignment, served <-chan struct{}) (*Replica, error) {
	later := func(task func()) {
		rs.Background.Start(func() {
			select {
			case <-served:
				task()
			case <-rs.Context.Done():
			}
		})
	}
	r := new(Replica)
	r.Group = group.New(group.Config{
		ID: id, Member: h.member, Joining: h.joining, Self: rs.Self, Witness: rs.Witness, Log: rs.Log,
		Clock: rs.TimeSource.Now, TimeSource: rs.TimeSource, Map: rs.Map, Full: rs.Store.Full, Health: rs.Health, Majorities: rs.Majorities,
		Peers: rs.Peers, Meta: rs.Meta(), Flusher: rs.Flusher, Hash: rs.Map().Hash, Acknowledged: rs.Acknowledged,
		FeedBytes:  rs.FeedBytes / max(len(rs.Map().Replicas(rs.Self)), 1),
		Quarantine: func(reason string) { later(func() { rs.Quarantine(id, reason) }) },
		Reopen:     func() { later(func() { rs.reopen(r) }) },
		Rebuild:    func(cause error) { later(func() { rs.rebuild(r, cause) }) },
	})
	promote := func() { later(func() { rs.Table.Promote(*rs.Map()) }) }
	rs.addParts(r, promote)
	if err := rs.start(r); err != nil {
		return nil, err
	}
	return r, nil
}

// addParts creates the parts that need no running Raft.
func (rs *Manager) addParts(r *Replica, promote func()) {
	g := r.Group
	txns := duties.NewResolver(g, rs.Do)
	r.duties = duties.NewLeader(g, txns)
	r.Reads = rs.Reader.NewReplica(g, txns.Resolve)
	r.Writer = writes.New(writes.Config{Group: g, TakesDeletes: rs.TakesDeletes, Touch: r.Reads.Touch, Configure: r.duties.Configure, Resolve: txns.Resolve})
	r.backupSource = backup.NewSource(g, rs.Copies)
	r.restore = backup.NewRestoreWatch(g, rs.Log)
	r.Handover = duties.NewHandover(duties.HandoverConfig{Group: g, Master: rs.Master, Slow: rs.Slow, Leaving: rs.Leaving, LockWrites: r.backupSource.Preempt})
	r.split = split.NewReplica(g, r.Handover)
	r.role = &roleChange{group: g, handover: r.Handover, promote: promote}
	r.Auditor = audit.New(g, &rs.replays)
}

// start starts Raft, and then the parts that need it.
func (rs *Manager) start(r *Replica) error {
	g := r.Group
	opened := rs.opening.add(g.FSM)
	defer opened()
	hooks := r.Reads.Hooks()
	hooks.Audit = r.Auditor
	hooks.Retention = rs.Archiving.Retention(g.StateBytes)
	hooks.Witnessed = rs.Witnessed()
	if err := g.Start(rs.Host, hooks); err != nil {
		return err
	}
	r.members = members.New(g, r.Handover, split.NewParent(g, rs.Copies).Advance)
	r.Auditor.Start(g.Raft)
	rs.Archiving.Follow(g, &r.uploads)
	if g.Raft.Cold() {
		g.Background.Start(r.role.yieldWhileCold)
	}
	return nil
}

// Status describes the replica.
func (r *Replica) Status() op.ReplicaStatus {
	s := r.Group.Status()
	if !s.Cold {
		s.Fallbacks = r.Reads.Fallbacks.Load()
		s.Rules.Epoch = duties.SettingsEpoch(r.Group)
	}
	return s
}

// Close stops the replica. Unfinished operations end first, or their outcome is unknown. It may be called again.
func (r *Replica) Close() (err error) {
	r.closed.Do(func() {
		r.Group.Stop()
		r.Reads.Close()
		backup.AwaitUploads(&r.uploads, r.Group.Log)
		err = r.Group.Close()
	})
	return err
}
