package consensus

import "sync/atomic"

// Only a snapshot shortens a log, and it needs room beside the old one. So a node must take it before its logs have filled that room.
// The disk is short when just the largest snapshot and the entries during it still fit. From then on, replicas take each snapshot that
// frees enough, and keep no entries for stragglers. Entries that an archive lacks cannot be replaced, so they stay as long as the disk
// keeps its reserve.
//
// A disk is roomy when it also has space for a backup and an archive. Only the surplus beyond that is spent on fewer writes: on longer
// logs, and on spare segments (sparesegments.go). See docs/decisions/0005-snapshots-and-digests.md.

const (
	// diskMargin covers the segments that the log allocates in advance.
	diskMargin = 64 << 20
	// A small disk adds only 1/marginShare of its size to its reserve. It would otherwise never have one.
	marginShare = 8
	// marginSeconds of log growth cover the age of the last measurement.
	marginSeconds = 2
	// A snapshot on a short disk must free 1/worthShare of its size, and leastGain bytes. That bounds how often the state is written.
	worthShare = 8
	leastGain  = 1 << 20
	// An archive in a directory leaves 1/archiveShare of its disk free, but at most archiveMargin bytes.
	archiveShare  = 10
	archiveMargin = 1 << 30
)

const noRoomForSnapshot = "the disk has no room for a snapshot, so the log grows; free space there, or delete keys"

// diskRoom is what the last beat has found.
type diskRoom struct {
	short atomic.Bool
	tight atomic.Bool // it is not roomy
	full  atomic.Bool // it takes no writes of clients

	largest atomic.Int64 // bytes of the largest state
	reserve atomic.Int64 // bytes that the next snapshot and the entries during it need
	bounded bool         // see memoryfiles.go; it never changes

	spares spareSegments
}

func (h *Host) checkDisk(open []*Replica) {
	var largest, states int64
	for _, r := range open {
		state := r.compactor.stateSize()
		largest = max(largest, state)
		states += state
	}
	growth := h.snapshots.logs.perSecond()
	needed := largest + largest/2 + diskMargin + marginSeconds*growth
	left := h.cfg.Store.Room().Writes
	h.disk.largest.Store(largest)
	h.disk.short.Store(left < needed)
	h.disk.full.Store(left < 0)
	disk := h.cfg.Store
	reserve := largest + largest/2 + min(diskMargin, disk.DiskSize()/marginShare)
	if !h.disk.bounded { // otherwise entries wait for room
		reserve += marginSeconds * growth
	}
	h.disk.reserve.Store(reserve)
	surplus := left - needed - states - min(disk.DiskSize()/archiveShare, archiveMargin)
	h.disk.tight.Store(surplus < 0)
	disk.KeepSpare(min(surplus, h.disk.spares.useful(states, growth)))
}

// diskDeficit returns how many bytes the disk lacks for its reserve, or 0. A running snapshot has taken its part of that already.
func (h *Host) diskDeficit() int64 {
	reserve := max(h.disk.reserve.Load()-h.snapshots.written.Load(), 0)
	return reserve - min(h.cfg.Store.Room().Writes, reserve)
}

// snapshotFreesDisk reports whether the disk is short, and a snapshot is much smaller than the old one and the log together.
func (c *compactor) snapshotFreesDisk() bool {
	if !c.host.disk.short.Load() {
		return false
	}
	size := c.nextSnapshotBytes()
	gain := c.applied.bytes.Load() + c.applied.entries.Load()*entryOverhead - size
	if saved := c.saved.Load(); saved != nil {
		gain += saved.bytes
	}
	return gain >= max(size/worthShare, leastGain)
}

// nextSnapshotBytes estimates from the last snapshot. The size of the state is an upper bound, since it counts more for each record.
func (c *compactor) nextSnapshotBytes() int64 {
	state := c.stateSize()
	saved := c.saved.Load()
	if saved == nil || saved.bytes >= saved.state {
		return state
	}
	return int64(float64(state) * float64(saved.bytes) / float64(saved.state))
}

// snapshotFits prevents a snapshot that would fill the disk, and then fail. It warns once. Only maintain calls it.
func (c *compactor) snapshotFits() bool {
	size := c.nextSnapshotBytes()
	if c.saved.Load() == nil && !c.failed.Load() {
		size /= 2 // as with small records; one try costs less than a log that is never shortened
	}
	lacking := size - c.host.cfg.Store.Room().Snapshots
	if lacking > 0 && !c.warned && !c.host.Snapshotting() {
		c.warned = true
		c.log.Warn(noRoomForSnapshot, "bytes", lacking)
	}
	if lacking <= 0 {
		c.warned = false
	}
	return lacking <= 0
}
