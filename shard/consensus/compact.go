package consensus

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/tasks"
)

// After a start, a replica loads its last snapshot and replays all later entries. A snapshot shortens the replay, but writes the whole
// state. So it is due when the replay would cost as much as loading the state, or when the log is too large for the disk (diskroom.go)
// or for memory (logmemory.go). It then waits for its turn (snapshotturn.go), and is written at a pace (snapshotpace.go).
// Raft's own timer is not used: it begins anew with each process. See docs/decisions/0005-snapshots-and-digests.md.
const (
	// entryCost is how many bytes of state load in the time that the replay of one small entry takes. BenchmarkRestart gives 1.2 KiB for
	// a state with values of 100 bytes, and 6 KiB for 1,000 bytes.
	entryCost = 3 << 10
	// leastEntries is how many small entries a log may have, however small the state is.
	leastEntries = 16384
	// leastReplay is how many bytes of entries may be applied again at a start, even if the state is
	// smaller. That takes some milliseconds.
	leastReplay = 1 << 20
	// mostWait is how often snapshotAfter fits into a log that waits for SnapshotInterval.
	mostWait = 8
	// nodeLogBytes is how many bytes of entries all replicas of a node keep together. A node
	// applies them again when it starts. Each replica has a share, between leastShare and
	// mostShare, and takes a snapshot when it is used up. If the state is larger than the share, it
	// waits longer: a snapshot writes the whole state, and slows down writes meanwhile.
	nodeLogBytes = 1 << 30
	leastShare   = 64 << 20
	mostShare    = 256 << 20
	// keepBytes of entries stay in the log after a snapshot, for replicas that are a little behind.
	keepBytes = 16 << 20
	// leastTrailing and mostTrailing limit the number of these entries.
	leastTrailing = 8
	mostTrailing  = 4096
	// renewPause is the time between two attempts to replace an outdated snapshot.
	renewPause = 10 * time.Second
)

// compaction is the state of a replica's own snapshots.
type compaction struct {
	running atomic.Bool // a snapshot is being written or waits for its turn, or the log is being trimmed
	awaited atomic.Bool // somebody waits for that snapshot
	failed  atomic.Bool // the last one; it is repeated at dueAt
	saved   atomic.Pointer[savedSnapshot]

	// Only maintain uses these.
	dueAt   time.Time // when a long log may be compacted; zero before the first look
	renewAt time.Time // when an outdated snapshot may be replaced
	trimmed time.Time // see trimLog
	warned  bool      // that no snapshot fits the disk
}

// savedSnapshot describes the newest snapshot.
type savedSnapshot struct {
	index uint64
	bytes int64 // on disk
	state int64 // the size of the state in it
}

// start runs a task in the background, unless one is running.
func (c *compaction) start(calls *tasks.Group, task func()) {
	idle := c.running.CompareAndSwap(false, true)
	if !idle {
		return
	}
	started := calls.Start(func() {
		defer c.running.Store(false)
		task()
	})
	if !started {
		c.running.Store(false)
	}
}

// appliedLog counts the entries that were applied since the last snapshot. Those before the start of
// the process are applied again, so they count, too.
type appliedLog struct{ entries, bytes atomic.Int64 }

// add returns the replay cost of the entries.
func (a *appliedLog) add(logs []*raft.Log) int64 {
	var bytes int64
	for _, l := range logs {
		bytes += int64(len(l.Data))
	}
	a.entries.Add(int64(len(logs)))
	a.bytes.Add(bytes)
	return bytes + int64(len(logs))*entryCost
}

// forget begins anew, for a snapshot. If that fails, undo counts the entries again.
func (a *appliedLog) forget() (undo func()) {
	entries := a.entries.Swap(0)
	bytes := a.bytes.Swap(0)
	return func() {
		a.entries.Add(entries)
		a.bytes.Add(bytes)
	}
}

// trailing returns how many entries of average size have keepBytes.
func (a *appliedLog) trailing() uint64 {
	entries, bytes := a.entries.Load(), max(a.bytes.Load(), 1)
	return uint64(min(max(entries*keepBytes/bytes, leastTrailing), mostTrailing))
}

// long reports whether there are most entries or more.
func (a *appliedLog) long(most uint64) bool { return uint64(a.entries.Load()) >= most }

// large reports whether the entries have more bytes than they may. share is the replica's share of
// nodeLogBytes, and state is the size of its state.
func (a *appliedLog) large(share, state int64) bool { return a.bytes.Load() >= max(share, state) }

// replayCost returns how many bytes of state load in the time that a replay of the entries takes.
func (a *appliedLog) replayCost() int64 { return a.bytes.Load() + a.entries.Load()*entryCost }

// logShare returns the share of one replica in nodeLogBytes.
func logShare(replicas int) int64 {
	return min(max(nodeLogBytes/int64(max(replicas, 1)), leastShare), mostShare)
}

// compact takes a snapshot if it is due. At the first look after a start, that is so if the entries
// that were applied again are more than the state: the next start is faster then. Only maintain
// calls it.
func (r *Replica) compact() {
	if !r.CaughtUp() {
		return // it still applies old entries again, and there would soon be as many once more
	}
	if !r.large.MaySnapshot() {
		return
	}
	c := &r.compaction
	if c.running.Load() {
		return
	}
	requested := c.awaited.Swap(false) // while the log was being trimmed
	if requested {
		r.Snapshot()
		return
	}
	if r.large.SnapshotOutdated() && time.Now().After(c.renewAt) && r.snapshotFits() {
		c.renewAt = time.Now().Add(renewPause)
		r.snapshot(atOnce)
		return
	}
	first := c.dueAt.IsZero()
	due := r.snapshotDue() || first && r.applied.large(leastReplay, r.stateSize())
	if first {
		c.dueAt = r.nextCompaction()
	}
	if due && r.hasUnsaved() && r.snapshotFits() {
		c.dueAt = r.nextCompaction()
		r.snapshot(inTurn)
	}
}

func (r *Replica) snapshotDue() bool {
	waited := time.Now().After(r.compaction.dueAt)
	switch {
	case r.compaction.failed.Load():
		return waited
	case r.tooLarge() || r.snapshotFreesMemory() || r.snapshotFreesDisk():
		return true
	case waited:
		return r.tooLong(r.snapshotAfter())
	}
	return r.tooLong(mostWait * r.snapshotAfter())
}

func (r *Replica) snapshotFreesMemory() bool {
	return r.applied.long(mostTrailing) && r.exceedsLogMemory() // a snapshot would not shorten a shorter log
}

// snapshotIsUrgent reports whether a snapshot that is due, or being written, must not take its time.
func (r *Replica) snapshotIsUrgent() bool {
	awaited := r.compaction.awaited.Load() || r.large.SnapshotOutdated()
	return awaited || r.host.disk.short.Load() || r.exceedsLogMemory()
}

// snapshotAfter returns the least number of small entries between two snapshots.
func (r *Replica) snapshotAfter() uint64 { return cmp.Or(r.host.cfg.SnapshotAfter, leastEntries) }

// tooLong reports whether the log has at least so many entries, and is worth a snapshot.
func (r *Replica) tooLong(entries uint64) bool {
	if !r.applied.long(entries) {
		return false
	}
	return r.host.cfg.SnapshotAfter != 0 || r.applied.replayCost() >= r.stateSize()
}

// nextCompaction is at random, so that replicas with the same load write their snapshots at
// different times.
func (r *Replica) nextCompaction() time.Time {
	interval := r.host.cfg.SnapshotInterval
	return time.Now().Add(interval + rand.N(interval))
}

// tooLarge reports whether the log has more bytes than it may.
func (r *Replica) tooLarge() bool {
	if !r.applied.large(leastShare, 0) {
		return false
	}
	share := int64(leastShare)
	if r.stateBytes != nil {
		share = logShare(r.host.replicas.large())
	}
	return r.applied.large(share, r.stateSize())
}

// stateSize returns the size of the state in bytes, or 0 if it is small.
func (r *Replica) stateSize() int64 {
	if r.stateBytes == nil {
		return 0
	}
	return r.stateBytes()
}

// Snapshot takes a snapshot now and shortens the log. The replica works on meanwhile. If one is being taken, that is hurried instead.
// Snapshot does nothing if nothing was applied since the last one, or if the state machine asks to wait.
func (r *Replica) Snapshot() {
	if r.compaction.running.Load() || r.hasUnsaved() && r.large.MaySnapshot() {
		r.snapshot(atOnce)
	}
}

func (r *Replica) hasUnsaved() bool { return r.applied.entries.Load() > 0 }

// snapshotStart says when a snapshot begins.
type snapshotStart int

const (
	inTurn snapshotStart = iota
	atOnce
)

func (r *Replica) snapshot(start snapshotStart) {
	c := &r.compaction
	if start == atOnce {
		c.awaited.Store(true)
	}
	c.start(&r.calls, func() {
		defer c.awaited.Store(false)
		endTurn, stopping := r.awaitTurn()
		defer endTurn()
		if !stopping && r.large.MaySnapshot() { // a split or a restore may have begun meanwhile
			r.writeSnapshot()
		}
	})
}

func (r *Replica) writeSnapshot() {
	conf := r.raft.ReloadableConfig()
	conf.TrailingLogs = min(r.applied.trailing(), r.snapshotAfter()/4)
	if r.host.disk.short.Load() {
		conf.TrailingLogs = min(conf.TrailingLogs, leastTrailing)
	}
	if err := r.raft.ReloadConfig(conf); err != nil {
		r.log.Info("the number of log entries to keep cannot be changed", "err", err)
	}
	r.compaction.failed.Store(false)
	countAgain := r.applied.forget()
	state := r.stateSize()
	err := r.raft.Snapshot().Error()
	switch {
	case err == nil:
		r.noteSaved(state)
		r.log.Debug("log compacted", "entries", conf.TrailingLogs)
	case !errors.Is(err, raft.ErrNothingNewToSnapshot) && r.ctx.Err() == nil:
		r.log.Warn("snapshot failed; the log grows until the next one; check the disk", "err", err)
		countAgain()
		r.compaction.failed.Store(true)
	}
}

func (r *Replica) noteSaved(state int64) {
	metas, err := r.store.Snapshots.List()
	if err == nil && len(metas) > 0 { // otherwise the scrub finds the damage
		r.compaction.saved.Store(&savedSnapshot{index: metas[0].Index, bytes: metas[0].Size, state: state})
	}
}
