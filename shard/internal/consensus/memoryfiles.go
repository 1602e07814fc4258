package consensus

import (
	"context"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// A data directory in memory has a bound, which a busy log can reach between two beats. Only a snapshot shortens the log, and it would
// then exceed the bound. So a leader starts the snapshots early, and its entries wait while they would take a snapshot's room.

const (
	// filesPatience is how long an entry waits. After that, the directory fills like a disk.
	filesPatience = time.Second
	filesPause    = 2 * time.Millisecond
)

// awaitRoomForFiles returns when an entry of so many bytes leaves room for the next snapshot, or if waiting would not help.
func (h *Host) awaitRoomForFiles(ctx context.Context, entry int) {
	if !h.disk.bounded || h.leavesRoomForSnapshot(entry) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, filesPatience)
	defer cancel()
	h.disk.short.Store(true)
	for !h.leavesRoomForSnapshot(entry) {
		compacts := h.compactForRoom()
		if !compacts || !tasks.Pause(ctx, filesPause) {
			return
		}
	}
}

func (h *Host) leavesRoomForSnapshot(entry int) bool {
	unwritten := h.disk.largest.Load() - h.snapshots.written.Load()
	return h.cfg.Store.Room().Writes >= max(unwritten, 0)+int64(entry)
}

// compactForRoom starts the snapshots that free space. It reports whether any is under way.
func (h *Host) compactForRoom() (compacts bool) {
	for _, r := range h.replicas.all() {
		c := r.compactor
		if c.snapshotFreesDisk() && !c.failed.Load() && c.replica.CaughtUp() && c.nextSnapshotBytes() <= h.cfg.Store.Room().Snapshots {
			c.request()
		}
		compacts = compacts || c.running.Load()
	}
	return compacts
}
