package consensus

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// After a start, a replica loads its last snapshot and replays all later entries. A snapshot shortens the replay, but writes the whole
// state. So it is due when the replay would cost twice as much as loading the state, or when the log is too large for the disk
// (diskroom.go) or for memory (logmemory.go). It then waits for its turn (snapshotturn.go), and is written at a pace (snapshotpace.go).
// Raft's own timer is not used: it begins anew with each process. See docs/decisions/0005-snapshots-and-digests.md.
const (
	// entryCost is how many bytes of state load in the time that the replay of one small entry takes. BenchmarkRestart gives 1 KiB for
	// a state with values of 100 bytes, and 5 KiB for 1,000 bytes.
	entryCost = 3 << 10
	// byteCost is how many bytes of state load in the time that the replay of one byte takes, in entries with many writes.
	byteCost = 2
	// replayFactor is how many times longer a replay may take than loading the state. So a log of large entries gets as large as the state.
	replayFactor = 2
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

// compactor takes a replica's own snapshots, and shortens its log.
type compactor struct {
	*instance
	replica compactedReplica
	others  func() []raft.Server // the group's other members
	audit   Audit                // may be nil

	applied appliedLog
	running atomic.Bool  // a snapshot is being written or waits for its turn, or the log is being trimmed
	awaited atomic.Bool  // somebody waits for that snapshot
	again   atomic.Bool  // Compact was called, and no snapshot has begun since
	failed  atomic.Bool  // the last one; it is repeated at dueAt
	bound   atomic.Int64 // of the next snapshot, see preserved.bound
	gaveUp  atomic.Bool  // the last one has exceeded its bound
	saved   atomic.Pointer[savedSnapshot]
	// stateIndex is what the machine shows of the newest snapshot, or of the one that is being written. Raft's index also counts no-ops.
	stateIndex atomic.Uint64

	// Only maintain uses these.
	dueAt   time.Time // when a long log may be compacted; zero before the first look
	renewAt time.Time // when an outdated snapshot may be replaced
	trimmed time.Time // see trimLog
	warned  bool      // that no snapshot fits the disk
}

// compactedReplica says whether a replica's state is fit for a snapshot.
type compactedReplica interface {
	CaughtUp() bool
	Dormant() *Dormancy
	Cold() bool
}

// newCompactor returns the compactor of a replica that has its log and its context.
func newCompactor(r *Replica, audit Audit) *compactor {
	c := &compactor{instance: &r.instance, replica: r, others: r.holders.others, audit: audit}
	c.logs.exceedsMemory = func() bool { return c.host.exceedsLogMemory(c.logs) }
	c.logs.diskFull = c.host.disk.full.Load
	c.logs.stragglers.most = c.logForStragglers
	c.logs.stragglers.entryBytes = r.store.EntryBytes
	return c
}

// maintain is called at every beat.
func (c *compactor) maintain() {
	c.compact()
	c.trimLog()
}

// savedSnapshot describes the newest snapshot.
type savedSnapshot struct {
	index uint64
	bytes int64     // on disk
	state int64     // the size of the state in it
	ended time.Time // zero if Raft has restored it
}

// start runs a task in the background, unless one is running.
func (c *compactor) start(task func()) {
	idle := c.running.CompareAndSwap(false, true)
	if !idle {
		return
	}
	started := c.calls.Start(func() {
		defer c.running.Store(false)
		task()
	})
	if !started {
		c.running.Store(false)
	}
}

// logShare returns the share of one replica in nodeLogBytes.
func logShare(replicas int) int64 {
	return min(max(nodeLogBytes/int64(max(replicas, 1)), leastShare), mostShare)
}

// compact takes a snapshot if it is due. At the first look after a start, that is so if the entries
// that were applied again cost more than the state: the next start is faster then. Only maintain
// calls it.
func (c *compactor) compact() {
	if !c.replica.CaughtUp() {
		return // it still applies old entries again, and there would soon be as many once more
	}
	if !c.large.MaySnapshot() {
		return
	}
	if c.running.Load() {
		return
	}
	requested := c.awaited.Swap(false) // while the log was being trimmed
	again := c.again.Swap(false)
	if requested || again {
		c.request()
		return
	}
	if c.large.SnapshotOutdated() && time.Now().After(c.renewAt) && c.snapshotFits() {
		c.renewAt = time.Now().Add(renewPause)
		c.snapshot(atOnce)
		return
	}
	first := c.dueAt.IsZero()
	due := c.snapshotDue() || first && c.applied.large(leastReplay, c.stateSize())
	if first {
		c.dueAt = c.nextCompaction()
	}
	if due && c.hasUnsaved() && c.snapshotFits() {
		c.dueAt = c.nextCompaction()
		c.snapshot(inTurn)
	}
}

func (c *compactor) snapshotDue() bool {
	waited := time.Now().After(c.dueAt)
	switch {
	case c.failed.Load():
		return waited
	case c.snapshotFreesMemory() || c.snapshotFreesDisk():
		return true
	case c.host.postponed.Load():
		return false
	case c.tooLarge():
		return true
	case waited:
		return c.tooLong(c.snapshotAfter())
	}
	return c.tooLong(mostWait * c.snapshotAfter())
}

// PostponeSnapshots says whether replicas take only the snapshots that the memory or the disk need, or that somebody asks for.
func (h *Host) PostponeSnapshots(on bool) { h.postponed.Store(on) }

func (c *compactor) snapshotFreesMemory() bool {
	return c.applied.long(mostTrailing) && c.host.exceedsLogMemory(c.logs) // a snapshot would not shorten a shorter log
}

// snapshotIsUrgent reports whether a snapshot that is due, or being written, must not take its time.
func (c *compactor) snapshotIsUrgent() bool {
	awaited := c.awaited.Load() || c.large.SnapshotOutdated()
	return awaited || c.host.disk.short.Load() || c.host.exceedsLogMemory(c.logs)
}

// snapshotAfter returns the least number of small entries between two snapshots.
func (c *compactor) snapshotAfter() uint64 { return cmp.Or(c.host.cfg.SnapshotAfter, leastEntries) }

// tooLong reports whether the log has at least so many entries, and is worth a snapshot.
func (c *compactor) tooLong(entries uint64) bool {
	if !c.applied.long(entries) {
		return false
	}
	return c.host.cfg.SnapshotAfter != 0 || c.applied.replayCost() >= c.allowedReplay()
}

// allowedReplay returns the replay cost at which a snapshot is due. A tight disk halves it.
func (c *compactor) allowedReplay() int64 {
	if c.host.disk.tight.Load() {
		return c.stateSize()
	}
	return replayFactor * c.stateSize()
}

// nextCompaction is at random, so that replicas with the same load write their snapshots at
// different times.
func (c *compactor) nextCompaction() time.Time {
	interval := c.host.cfg.SnapshotInterval
	return time.Now().Add(interval + rand.N(interval))
}

// tooLarge reports whether the log has more bytes than it may.
func (c *compactor) tooLarge() bool {
	if !c.applied.large(leastShare, 0) {
		return false
	}
	share := int64(leastShare)
	if c.stateBytes != nil {
		share = logShare(c.host.replicas.large())
	}
	return c.applied.large(share, c.allowedReplay())
}

// stateSize returns the size of the state in bytes, or 0 if it is small. A cold replica knows only that of its snapshot.
func (c *compactor) stateSize() int64 {
	if c.stateBytes == nil {
		return 0
	}
	if saved := c.saved.Load(); saved != nil && c.replica.Cold() {
		return saved.bytes
	}
	return c.stateBytes()
}

// Snapshot takes a snapshot now and shortens the log. The replica works on meanwhile. If one is being taken, that is hurried instead.
// Snapshot does nothing if nothing was applied since the last one, or if the state machine asks to wait.
func (r *Replica) Snapshot() { r.compactor.request() }

// Compact is like Snapshot, but a snapshot that is already being written does not count: it has an older state, so another one follows.
func (r *Replica) Compact() {
	r.compactor.again.Store(r.compactor.running.Load())
	r.compactor.request()
}

func (c *compactor) request() {
	if c.replica.Cold() {
		return
	}
	if c.running.Load() || c.hasUnsaved() && c.large.MaySnapshot() {
		c.snapshot(atOnce)
	}
}

func (c *compactor) hasUnsaved() bool { return c.applied.entries.Load() > 0 }

// snapshotStart says when a snapshot begins.
type snapshotStart int

const (
	inTurn snapshotStart = iota
	atOnce
)

func (c *compactor) snapshot(start snapshotStart) {
	if start == atOnce {
		c.awaited.Store(true)
	}
	c.start(func() {
		defer c.awaited.Store(false)
		endTurn, stopping := c.awaitTurn()
		defer endTurn()
		c.again.Store(false)
		if !stopping && c.large.MaySnapshot() { // a split or a restore may have begun meanwhile
			c.writeSnapshot()
		}
	})
}

// setTrailing tells Raft how many entries stay in the log before a snapshot, and returns that number.
func (c *compactor) setTrailing() uint64 {
	trailing := min(c.applied.trailing(), c.snapshotAfter()/4)
	if c.host.disk.short.Load() {
		trailing = min(trailing, leastTrailing)
	}
	c.config.change(func(conf *raft.Config) { conf.TrailingLogs = trailing })
	return trailing
}

func (c *compactor) writeSnapshot() {
	if c.host.disk.short.Load() {
		c.logs.retention.pressure.Send()
	}
	trailing := c.setTrailing()
	c.failed.Store(false)
	countAgain := c.applied.forget()
	state := c.stateSize()
	err := c.snapshotWithinMemory()
	switch {
	case err == nil:
		c.noteSaved(state)
		c.log.Debug("log compacted", "entries", trailing)
	case !errors.Is(err, raft.ErrNothingNewToSnapshot) && c.ctx.Err() == nil:
		c.log.Warn("snapshot failed; the log grows until the next one; check the disk", "err", err)
		countAgain()
		c.failed.Store(true)
	}
}

// snapshotWithinMemory repeats a snapshot that has given up.
func (c *compactor) snapshotWithinMemory() error {
	for restarts := 0; ; restarts++ {
		c.bound.Store(c.host.snapshots.preserved.bound(restarts))
		c.gaveUp.Store(false)
		err := c.raft.Snapshot().Error()
		if err == nil || !c.gaveUp.Load() {
			return err
		}
	}
}

func (c *compactor) noteSaved(state int64) {
	metas, err := c.store.Snapshots.List()
	if err == nil && len(metas) > 0 { // otherwise the scrub finds the damage
		c.saved.Store(&savedSnapshot{index: metas[0].Index, bytes: metas[0].Size, state: state, ended: time.Now()})
	}
}

// persist writes the snapshot that Raft has asked the state machine for.
func (c *compactor) persist(s ownSnapshot, sink raft.SnapshotSink) error {
	if c.audit != nil {
		if err := c.audit.Approve(c.ctx, s.index); err != nil {
			return err
		}
	}
	c.stateIndex.Store(s.index)
	err := c.host.snapshots.persist(c.ctx, s.FSMSnapshot, c.stateSize(), sink, c.snapshotIsUrgent)
	if bounded, ok := s.FSMSnapshot.(boundedPreserver); ok {
		c.gaveUp.Store(bounded.GaveUp())
	}
	if err == nil {
		c.findStragglers() // Raft shortens the log next
	}
	return err
}
