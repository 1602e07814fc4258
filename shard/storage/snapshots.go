package storage

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/sys/writeback"
)

const (
	snapshotsDir    = "snapshots"
	snapshotMeta    = "meta.json"
	snapshotState   = "state.bin"
	maxSnapshotMeta = 1 << 20 // bytes

	// permissionProbe is a file that Raft's store creates and removes whenever it is opened. A crash can leave it.
	permissionProbe = "permTest"

	// retainSnapshots is one. The log between an older snapshot and the newest is
	// gone, so a replica cannot go on from the older. Raft would try, if the newest
	// is damaged, and would panic at the gap or, after an install, where there is no
	// log at all, forget what the replica has acknowledged.
	retainSnapshots = 1
)

// fileSnapshots is Raft's file snapshot store, with the file names made durable and
// the remains of a failed snapshot removed.
type fileSnapshots struct {
	*raft.FileSnapshotStore
	dir  string
	disk writeback.Config // without a file
}

// openSnapshots opens the snapshots of the replica in a directory. It removes what a
// crash has left of unfinished ones, and returns the log index of the newest, 0 if
// there is none.
func openSnapshots(replicaDir string, logger hclog.Logger, disk writeback.Config) (*fileSnapshots, uint64, error) {
	dir := filepath.Join(replicaDir, snapshotsDir)
	newest, err := sweepSnapshots(dir)
	if err != nil {
		return nil, 0, err
	}
	store, err := raft.NewFileSnapshotStoreWithLogger(replicaDir, retainSnapshots, snapshotLogger{logger})
	if err != nil {
		return nil, 0, err
	}
	return &fileSnapshots{store, dir, disk}, newest, nil
}

// snapshotLogger drops the warning that List gives for a snapshot which is being written. Those of a crash are swept before.
type snapshotLogger struct{ hclog.Logger }

func (l snapshotLogger) Warn(msg string, args ...any) {
	if msg != "found temporary snapshot" {
		l.Logger.Warn(msg, args...)
	}
}

// sweepSnapshots removes unfinished snapshots. A crash also leaves half a snapshot
// when it was being removed; then there is a newer, whole one. Half a snapshot and no
// whole one is damage.
func sweepSnapshots(dir string) (newest uint64, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return 0, err
	}
	half := map[string]error{}
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		if index, err := inspectSnapshot(path); err == nil {
			newest = max(newest, index)
		} else {
			half[path] = err
		}
	}
	for path, reason := range half {
		if newest == 0 && !isTemporary(path) {
			return 0, damaged(path, reason)
		}
		if err := os.RemoveAll(path); err != nil {
			return 0, err
		}
	}
	return newest, syncDir(dir)
}

// isTemporary reports whether a path in the directory of snapshots has never been a finished snapshot.
func isTemporary(path string) bool {
	return strings.HasSuffix(path, tmpEnd) || filepath.Base(path) == permissionProbe
}

// inspectSnapshot returns the index of a finished snapshot that has its files at their
// sizes. Content is checked when the snapshot is read.
func inspectSnapshot(path string) (index uint64, err error) {
	if strings.HasSuffix(path, tmpEnd) {
		return 0, errors.New("it is unfinished")
	}
	b, err := readBounded(filepath.Join(path, snapshotMeta), maxSnapshotMeta)
	if err != nil {
		return 0, err
	}
	meta, err := decodeSnapshotMeta(b, filepath.Base(path))
	if err != nil {
		return 0, fmt.Errorf("%s: %w", snapshotMeta, err)
	}
	stat, err := os.Stat(filepath.Join(path, snapshotState))
	if err == nil && stat.Size() != meta.Size {
		err = fmt.Errorf("%s has %d bytes of %d", snapshotState, stat.Size(), meta.Size)
	}
	return meta.Index, err
}

// Create starts a snapshot. Its directory's own names are synced here, as Raft's
// store syncs only files and the parent.
func (s *fileSnapshots) Create(version raft.SnapshotVersion, index, term uint64, configuration raft.Configuration, configurationIndex uint64, trans raft.Transport) (raft.SnapshotSink, error) {
	sink, err := s.FileSnapshotStore.Create(version, index, term, configuration, configurationIndex, trans)
	if err != nil {
		return nil, err
	}
	wrapped := &fileSink{SnapshotSink: sink, tmp: filepath.Join(s.dir, sink.ID()+tmpEnd)}
	if err := wrapped.open(s.disk); err != nil {
		return nil, errors.Join(err, wrapped.Cancel())
	}
	return wrapped, nil
}

// Open returns a snapshot whose content nobody has checked: state machines do that while they load it. Raft's store would read it all first,
// which takes another second per GB at each start.
func (s *fileSnapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	metas, err := s.List()
	if err != nil {
		return nil, nil, err
	}
	i := slices.IndexFunc(metas, func(m *raft.SnapshotMeta) bool { return m.ID == id })
	if i < 0 {
		return nil, nil, s.Damaged(id, errors.New("it is missing"))
	}
	state, err := os.Open(filepath.Join(s.dir, id, snapshotState))
	if err != nil {
		return nil, nil, s.Damaged(id, err)
	}
	return metas[i], state, nil
}

// Damaged returns the error of a snapshot that cannot be restored for a reason.
func (s *fileSnapshots) Damaged(id string, reason error) error {
	return damaged(filepath.Join(s.dir, id, snapshotState), reason)
}

// fileSink sends its snapshot to the disk part by part, and removes what it has written
// if that cannot be finished.
type fileSink struct {
	raft.SnapshotSink
	tmp   string   // the directory while it is unfinished
	state *os.File // the snapshot's, opened once more for parts; nil before open
	parts *writeback.Writer
}

func (s *fileSink) open(disk writeback.Config) (err error) {
	s.state, err = os.OpenFile(filepath.Join(s.tmp, snapshotState), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	disk.File = s.state
	disk.To = s.SnapshotSink
	s.parts = writeback.NewWriter(disk)
	return syncDir(s.tmp)
}

func (s *fileSink) Write(b []byte) (int, error) { return s.parts.Write(b) }

func (s *fileSink) Close() error  { return s.end(s.SnapshotSink.Close()) }
func (s *fileSink) Cancel() error { return s.end(s.SnapshotSink.Cancel()) }

// end comes after the sink has been closed or cancelled, and may be called again. After an error
// it frees a full disk: Raft's sink keeps directory and open file if the last bytes cannot be
// written.
func (s *fileSink) end(err error) error {
	if s.state != nil {
		_ = s.state.Close() // nothing is written through it
	}
	if err == nil {
		return nil
	}
	if truncErr := os.Truncate(filepath.Join(s.tmp, snapshotState), 0); truncErr != nil && !errors.Is(truncErr, fs.ErrNotExist) {
		return errors.Join(err, truncErr)
	}
	return errors.Join(err, os.RemoveAll(s.tmp))
}
