package storage

import (
	"os"
	"path/filepath"

	"github.com/ringraft/ringraft/shard/storage/internal/sharedlog"
)

// This file serves the check of snapshots in package consensus. That repeats its steps, so they return no errors.

// Uncache makes the next read of a snapshot reach the disk.
func (s *fileSnapshots) Uncache(id string) {
	state, err := os.Open(filepath.Join(s.dir, id, snapshotState))
	if err != nil {
		return
	}
	defer state.Close()
	sharedlog.Uncache(state)
}

// Discard hides all finished snapshots from Raft. Their remains tell a start that the replica is damaged, until there is a new one.
func (s *fileSnapshots) Discard() {
	for _, path := range s.finished() {
		_ = os.Truncate(filepath.Join(path, snapshotMeta), 0)
	}
}

// RemoveDiscarded removes the remains of snapshots that Raft cannot list. There must be a sound one.
func (s *fileSnapshots) RemoveDiscarded() {
	before := s.finished() // a snapshot may be finished meanwhile
	metas, err := s.List()
	if err != nil || len(metas) == 0 {
		return
	}
	for _, path := range before {
		if filepath.Base(path) != metas[0].ID {
			_ = os.RemoveAll(path)
		}
	}
}

func (s *fileSnapshots) finished() (paths []string) {
	entries, _ := os.ReadDir(s.dir)
	for _, e := range entries {
		if !isTemporary(e.Name()) {
			paths = append(paths, filepath.Join(s.dir, e.Name()))
		}
	}
	return paths
}
