package consensus

import (
	"context"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// Nobody reads a snapshot until a restart or another replica needs it, and then it is too late to find it damaged. So each node reads its
// snapshots from time to time, and writes a damaged one anew from memory. See docs/decisions/0005-snapshots-and-digests.md.

const (
	// scrubPeriod is the time between two looks at the snapshots' metadata, and the least between two reads of their content.
	scrubPeriod = 15 * time.Second
	// A node reads scrubRate bytes per second on average, but all within longestScrub. While it reads, it does so at scrubSpeed.
	scrubRate    = 512 << 10
	longestScrub = 24 * time.Hour
	scrubSpeed   = 16 << 20
)

// scrubber checks the snapshot of one replica, and has a damaged one replaced.
type scrubber struct {
	*instance
	compactor *compactor
	replica   compactedReplica

	damaged   atomic.Bool // stays true until a snapshot has been read without an error
	suspected atomic.Bool // a follower has not taken the snapshot, so the next scrub reads it

	// The host's scrub owns these.
	meta      *raft.SnapshotMeta // as it was first seen, or nil
	read      time.Time
	rewritten bool // since the damage was found
}

var errSnapshotChanged = errors.New("its metadata has changed or is missing")

func (h *Host) scrub() {
	for tasks.Pause(h.ctx, scrubPeriod) {
		var bytes int64
		for _, r := range h.replicas.all() {
			bytes += r.compactor.stateSize()
		}
		period := min(time.Duration(bytes/scrubRate)*time.Second, longestScrub)
		for _, r := range h.replicas.all() {
			r.scrubber.scrub(period)
		}
	}
}

// scrub reads the snapshot if that was last done a period ago.
func (s *scrubber) scrub(period time.Duration) {
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	defer context.AfterFunc(s.host.ctx, cancel)()
	if s.read.IsZero() && !s.replica.Cold() {
		s.read = time.Now() // by the start
	}
	if s.replica.Dormant() != nil && !s.replica.Cold() {
		return
	}
	meta, err := s.unchangedSnapshot()
	suspected := s.suspected.Swap(false)
	due := !s.compactor.running.Load() && (s.damaged.Load() || time.Since(s.read) >= period) // otherwise it is about to be replaced
	if err == nil && meta != nil && (suspected || due) {
		err = s.readSnapshot(ctx, meta.ID)
		s.read = time.Now()
	}
	newest, _ := s.unchangedSnapshot()
	switch replaced := !reflect.DeepEqual(meta, newest); {
	case ctx.Err() != nil || replaced:
	case err != nil:
		s.rewriteSnapshot(ctx, err)
	case s.damaged.Load() && due:
		s.noteRepaired()
	}
}

// unchangedSnapshot returns the newest snapshot, or nil if the replica has never had one.
func (s *scrubber) unchangedSnapshot() (*raft.SnapshotMeta, error) {
	metas, err := s.store.Snapshots.List()
	switch {
	case err != nil:
		return nil, err
	case len(metas) == 0 && s.raft.Stats()["last_snapshot_index"] == "0":
		return nil, nil
	case len(metas) == 0:
		return nil, errSnapshotChanged
	}
	meta := metas[0]
	if s.meta == nil || s.meta.ID != meta.ID {
		s.meta = meta
	}
	if !reflect.DeepEqual(meta, s.meta) || !isNamedAfterItsEntry(meta) {
		return meta, errSnapshotChanged
	}
	return meta, nil
}

func isNamedAfterItsEntry(meta *raft.SnapshotMeta) bool {
	return strings.HasPrefix(meta.ID, fmt.Sprintf("%d-%d-", meta.Term, meta.Index))
}

func (s *scrubber) readSnapshot(ctx context.Context, id string) error {
	s.store.Snapshots.Uncache(id) // so that the disk is read
	meta, state, err := s.store.Snapshots.Open(id)
	if err != nil {
		return err
	}
	defer state.Close()
	paced := &scrubReader{ctx: ctx, source: state, begun: time.Now()}
	_, err = s.large.VerifySnapshot(paced)
	if err == nil && paced.bytes != meta.Size {
		return errSnapshotChanged
	}
	return err
}

func (s *scrubber) rewriteSnapshot(ctx context.Context, damage error) {
	known := s.damaged.Swap(true)
	if !known {
		s.log.Warn("the snapshot is damaged, and is written anew; check the disk", "err", damage)
	}
	if s.replica.Cold() { // it fetches one
		return
	}
	if s.compactor.running.Load() {
		s.compactor.request() // hurries it
		return
	}
	if !s.replica.CaughtUp() || !s.large.MaySnapshot() {
		return
	}
	applied := s.machine.Applied()
	ctx, cancel := context.WithTimeout(ctx, WriteTimeout)
	defer cancel()
	s.askForEntry(ctx) // Raft takes no snapshot without a new one
	if s.machine.Wait(ctx, applied+1) != nil {
		return
	}
	if s.rewritten && !s.compactor.failed.Load() {
		s.store.Snapshots.Discard() // its metadata claims a later index, so Raft has deleted the new one instead
	}
	s.rewritten = true
	s.compactor.snapshot(atOnce)
}

func (s *scrubber) noteRepaired() {
	s.store.Snapshots.RemoveDiscarded()
	s.rewritten = false
	s.damaged.Store(false)
	s.log.Info("the snapshot is sound again")
}

func (s *scrubber) askForEntry(ctx context.Context) {
	switch leader := s.Leader(); {
	case leader == s.node:
		s.host.AppendBlank(ctx, s.group)
	case leader != "" && s.host.cfg.AskBlank != nil:
		s.host.cfg.AskBlank(ctx, leader, s.group)
	}
}

// AppendBlank reports whether the replica here leads a group, and has applied an entry that changes nothing.
func (h *Host) AppendBlank(ctx context.Context, group uint64) bool {
	r := h.replicas.of(group)
	return r != nil && r.Leads() && r.Do(ctx, r.blank()).Err == nil
}

// scrubReader reads at scrubSpeed.
type scrubReader struct {
	ctx    context.Context
	source io.Reader
	begun  time.Time
	bytes  int64
}

func (p *scrubReader) Read(b []byte) (int, error) {
	due := time.Duration(p.bytes*1000/scrubSpeed) * time.Millisecond
	tasks.Pause(p.ctx, due-time.Since(p.begun))
	if err := p.ctx.Err(); err != nil {
		return 0, err
	}
	n, err := p.source.Read(b)
	p.bytes += int64(n)
	return n, err
}
