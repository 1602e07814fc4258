package storage

import (
	"fmt"
	"math"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ringraft/ringraft/shard/storage/internal/sharedlog"
)

const (
	// spacePeriod is how old an answer of the file system may be.
	spacePeriod = 500 * time.Millisecond
	// boundedPeriod takes its place with Config.MaxBytes, since no write fails at that bound.
	boundedPeriod = 20 * time.Millisecond
)

// space watches the room that is left on the disk. Writes stop while there is still
// enough of it for what must not fail: votes, terms, and the entries under way.
// The log's spare segments count as free, since they are deleted long before the disk is full.
type space struct {
	path      string
	min       int64
	bound     int64        // see Config.MaxBytes
	start     time.Time    // for the monotonic clock: the system time may be set back
	look      atomic.Int64 // when to look again, in ns since start
	free      atomic.Int64 // bytes within the bound
	diskFree  atomic.Int64 // bytes of the file system
	total     atomic.Int64 // bytes, without those that only root may use
	temporary tempFiles    // only with a bound

	log atomic.Pointer[sharedlog.Log] // nil until it is read, and with other kinds of log
}

func newSpace(path string, min, bound int64) (*space, error) {
	s := &space{path: path, min: min, bound: bound, start: time.Now()}
	return s, s.measure()
}

func (s *space) measure() error {
	var fs unix.Statfs_t
	if err := unix.Statfs(s.path, &fs); err != nil {
		return fmt.Errorf("the free space cannot be read: %w", err)
	}
	free := int64(fs.Bavail) * int64(fs.Bsize)
	total := int64(fs.Blocks-fs.Bfree)*int64(fs.Bsize) + free
	if s.bound > 0 && total == 0 { // a file system in memory need not have a size
		free = math.MaxInt64 / 2
	}
	spare := s.spareBytes()
	s.diskFree.Store(free + spare)
	if s.bound > 0 {
		free = min(free, s.bound-treeSize(s.path)-s.temporary.size())
		total = s.bound
	}
	s.free.Store(max(free+spare, 0))
	s.total.Store(total)
	return nil
}

func (s *space) period() time.Duration {
	if s.bound > 0 {
		return boundedPeriod
	}
	return spacePeriod
}

func (s *space) spareBytes() int64 {
	if log := s.log.Load(); log != nil {
		return log.SpareBytes()
	}
	return 0
}

// recentFree returns the free bytes, as measured at most one period ago.
func (s *space) recentFree() (int64, error) {
	now, due := int64(time.Since(s.start)), s.look.Load()
	var err error
	if now >= due && s.look.CompareAndSwap(due, now+int64(s.period())) {
		err = s.measure()
	}
	return s.free.Load(), err
}

// under returns an error that says how much is free, if that is less than least bytes.
func (s *space) under(least int64) error {
	free, err := s.recentFree()
	switch {
	case err != nil || free >= least:
		return err
	case s.bound > 0:
		return fmt.Errorf("%s is in memory, and only %d of its %d MiB are free; raise --memory, or move --data to a disk", s.path, free>>20, s.bound>>20)
	}
	return fmt.Errorf("%d MiB are free at %s, and --min-free is %d MiB", free>>20, s.path, s.min>>20)
}

// voteReserve is the most that snapshots leave free, in bytes.
const voteReserve = 8 << 20

// Room is how many more bytes a disk takes, by their purpose. It is negative for a purpose that is refused. Only what frees space may
// use the reserve of --min-free, or exceed Config.MaxBytes. So a directory that is over a new bound can shrink.
type Room struct {
	Writes    int64
	Deletes   int64 // leave half of the reserve
	Snapshots int64 // leave only a little, for votes
}

// Room is cheap. If the disk cannot be measured, it goes by the last measurement.
func (d *Dir) Room() Room {
	free, _ := d.space.recentFree()
	diskFree := d.space.diskFree.Load()
	return Room{Writes: free - d.space.min, Deletes: diskFree - d.space.min/2, Snapshots: diskFree - min(d.space.min/8, voteReserve)}
}

// snapshotRoom measures the disk, since a snapshot can fill the reserve within spacePeriod.
func (d *Dir) snapshotRoom() error {
	if err := d.space.measure(); err != nil {
		return err
	}
	if d.Room().Snapshots < 0 {
		return fmt.Errorf("a snapshot does not fit: %w", d.Full())
	}
	return nil
}

// Full returns why the node should take no more writes, or nil. It is cheap.
func (d *Dir) Full() error { return d.space.under(d.space.min) }

// Free returns the bytes that were free on the disk at the last call of Full.
func (d *Dir) Free() (bytes int64, known bool) { return d.space.free.Load(), true }

// DiskSize returns the used and the free bytes of the disk together.
func (d *Dir) DiskSize() int64 { return d.space.total.Load() }

// MaxBytes returns that of the Config.
func (d *Dir) MaxBytes() int64 { return d.space.bound }

// KeepSpare is [sharedlog.Log.KeepSpare]. Other kinds of log ignore it.
func (d *Dir) KeepSpare(bytes int64) {
	if log := d.space.log.Load(); log != nil {
		log.KeepSpare(bytes)
	}
}

// Free is as for [Dir]. There is no disk.
func (m *Memory) Free() (bytes int64, known bool) { return 0, false }

// Room has no limit, except that there is no reserve for deletes after SetFull.
func (m *Memory) Room() Room {
	room := Room{Writes: math.MaxInt64, Deletes: math.MaxInt64, Snapshots: math.MaxInt64}
	if m.Full() != nil {
		room.Deletes = -1
	}
	return room
}

// DiskSize is 0.
func (m *Memory) DiskSize() int64 { return 0 }

// MaxBytes is 0, which is no bound.
func (m *Memory) MaxBytes() int64 { return 0 }

// KeepSpare does nothing, since the log has no segments.
func (m *Memory) KeepSpare(int64) {}

// Full is as for [Dir]: it returns the error set by SetFull.
func (m *Memory) Full() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.fullError
}

// SetFull sets the result of Full.
func (m *Memory) SetFull(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.fullError = err
}
