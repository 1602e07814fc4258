package shard

import (
	"sync"

	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/op"
)

// hostedReplica is a running replica of a data group, with one part for each mechanism. The parts are fixed before it enters the table.
type hostedReplica struct {
	group    *group
	reads    *replicaReader
	writer   *writer
	handover *handover
	auditor  *auditor

	duties       *leaderDuties
	members      *memberChanges
	split        *splitReplica
	backupSource *backupSource
	restore      *restoreWatch
	role         *roleChange

	uploads tasks.Group // to the archive
	closed  sync.Once
}

// open starts this node's replica of a group. The caller closes served once the replica is in the table. Until then, a quarantine or a
// restart waits.
func (rs *replicaSet) open(id uint64, h hosting, served <-chan struct{}) (*hostedReplica, error) {
	later := func(task func()) {
		rs.background.Start(func() {
			select {
			case <-served:
				task()
			case <-rs.ctx.Done():
			}
		})
	}
	r := new(hostedReplica)
	r.group = newGroup(groupConfig{
		id: id, replicaHere: h.replicaHere, joins: h.joins, self: rs.self, witness: rs.witness, log: rs.log,
		clock: rs.time.Now, time: rs.time, current: rs.current, full: rs.store.Full, health: rs.health, majorities: rs.majorities,
		peers: rs.peers, meta: rs.meta(), flusher: rs.flusher, hash: rs.current().Hash, acknowledged: rs.acknowledged,
		feedBytes:  rs.feedBytes / max(len(rs.current().Replicas(rs.self)), 1),
		quarantine: func(reason string) { later(func() { rs.quarantine(id, reason) }) },
		reopen:     func() { later(func() { rs.reopen(r) }) },
		rebuild:    func(cause error) { later(func() { rs.rebuild(r, cause) }) },
	})
	promote := func() { later(func() { rs.table.promote(*rs.current()) }) }
	rs.addParts(r, promote)
	if err := rs.start(r); err != nil {
		return nil, err
	}
	return r, nil
}

// addParts creates the parts that need no running Raft.
func (rs *replicaSet) addParts(r *hostedReplica, promote func()) {
	g := r.group
	txns := newResolver(g, rs.do)
	r.duties = newLeaderDuties(g, txns)
	r.reads = rs.reader.newReplica(g, txns.resolve)
	r.writer = newWriter(writerConfig{group: g, takesDeletes: rs.takesDeletes, hint: r.reads.touch, configure: r.duties.configure, resolve: txns.resolve})
	r.backupSource = newBackupSource(g, rs.copies)
	r.restore = newRestoreWatch(g, rs.log)
	r.handover = newHandover(handoverConfig{group: g, master: rs.master, slow: rs.slow, leaving: rs.leaving, lockWrites: r.backupSource.preempt})
	r.split = newSplitReplica(g, r.handover)
	r.role = &roleChange{group: g, handover: r.handover, promote: promote}
	r.auditor = newAuditor(g, &rs.replays)
}

// start starts Raft, and then the parts that need it.
func (rs *replicaSet) start(r *hostedReplica) error {
	g := r.group
	opened := rs.opening.add(g.fsm)
	defer opened()
	hooks := r.reads.hooks()
	hooks.audit = r.auditor
	hooks.retention = rs.archiving.retention(g.stateBytes)
	hooks.witnessed = rs.witnessed()
	if err := g.start(rs.host, hooks); err != nil {
		return err
	}
	r.members = newMemberChanges(g, r.handover, newSplitter(g, rs.copies).advance)
	r.auditor.start(g.replica)
	rs.archiving.follow(g, &r.uploads)
	if g.replica.Cold() {
		g.background.Start(r.role.yieldWhileCold)
	}
	return nil
}

// status describes the replica.
func (r *hostedReplica) status() op.ReplicaStatus {
	s := r.group.status()
	if !s.Cold {
		s.Fallbacks = r.reads.fallbacks.Load()
		s.Rules.Epoch = settingsEpoch(r.group)
	}
	return s
}

// close stops the replica. Unfinished operations end first, or their outcome is unknown. It may be called again.
func (r *hostedReplica) close() (err error) {
	r.closed.Do(func() {
		r.group.stop()
		r.reads.close()
		awaitUploads(&r.uploads, r.group.log)
		err = r.group.close()
	})
	return err
}
