package storage

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"sync"

	"github.com/hashicorp/raft"
)

// memorySnapshots keeps the newest snapshot in memory. Unlike Raft's own, it shows a snapshot only
// once it is whole.
type memorySnapshots struct {
	mu      sync.Mutex
	created int         // makes ids unique
	newest  *memorySink // that is whole; nil: none
}

func (s *memorySnapshots) Create(version raft.SnapshotVersion, index, term uint64, configuration raft.Configuration, configurationIndex uint64, _ raft.Transport) (raft.SnapshotSink, error) {
	if version != raft.SnapshotVersionMax {
		return nil, fmt.Errorf("create snapshot: version %d is not supported", version)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.created++
	return &memorySink{store: s, meta: raft.SnapshotMeta{
		Version:            version,
		ID:                 fmt.Sprintf("%d-%d-%d", term, index, s.created),
		Index:              index,
		Term:               term,
		Configuration:      configuration.Clone(),
		ConfigurationIndex: configurationIndex,
	}}, nil
}

func (s *memorySnapshots) List() ([]*raft.SnapshotMeta, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.newest == nil {
		return nil, nil
	}
	return []*raft.SnapshotMeta{new(s.newest.meta)}, nil
}

func (s *memorySnapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.newest == nil || s.newest.meta.ID != id {
		return nil, nil, fmt.Errorf("open snapshot %s: there is none", id)
	}
	return new(s.newest.meta), memorySource{bytes.NewReader(s.newest.Bytes())}, nil
}

// memorySource can seek, like a file.
type memorySource struct{ *bytes.Reader }

func (memorySource) Close() error { return nil }

func (s *memorySnapshots) Damaged(id string, reason error) error {
	return fmt.Errorf("snapshot %s: %w: %w", id, ErrDamaged, reason)
}

func (*memorySnapshots) Uncache(string)   {}
func (*memorySnapshots) Discard()         {}
func (*memorySnapshots) RemoveDiscarded() {}

// memorySink is a snapshot, which one goroutine writes until Close or Cancel.
type memorySink struct {
	bytes.Buffer
	store *memorySnapshots
	meta  raft.SnapshotMeta
	done  bool
}

func (k *memorySink) ID() string { return k.meta.ID }

// Close shows the snapshot, unless there is a newer one.
func (k *memorySink) Close() error {
	s := k.store
	s.mu.Lock()
	defer s.mu.Unlock()
	if k.done {
		return nil
	}
	k.done, k.meta.Size = true, int64(k.Len())
	if s.newest == nil || cmp.Or(cmp.Compare(k.meta.Term, s.newest.meta.Term), cmp.Compare(k.meta.Index, s.newest.meta.Index)) >= 0 {
		s.newest = k
	}
	return nil
}

func (k *memorySink) Cancel() error {
	k.done = true
	return nil
}
