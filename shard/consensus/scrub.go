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

// scrubbing is what a replica knows about its snapshot.
type scrubbing struct {
	damaged   atomic.Bool
	suspected atomic.Bool // a follower has not taken it

	// The host's scrub owns these.
	meta      *raft.SnapshotMeta // as it was first seen, or nil
	read      time.Time
	rewritten bool // since the damage was found
}

// scrubbedFiles is a store of snapshots on a disk.
type scrubbedFiles interface {
	Uncache(id string)
	Discard()
	RemoveDiscarded()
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
			r.scrub(period)
		}
	}
}

// scrub reads the snapshot if that was last done a period ago.
func (r *Replica) scrub(period time.Duration) {
	ctx, cancel := context.WithCancel(r.ctx)
	defer cancel()
	defer context.AfterFunc(r.host.ctx, cancel)()
	s := &r.scrubbing
	if s.read.IsZero() && !r.Cold() {
		s.read = time.Now() // by the start
	}
	if r.Dormant() != nil && !r.Cold() {
		return
	}
	meta, err := r.unchangedSnapshot()
	suspected := s.suspected.Swap(false)
	due := !r.compactor.running.Load() && (s.damaged.Load() || time.Since(s.read) >= period) // otherwise it is about to be replaced
	if err == nil && meta != nil && (suspected || due) {
		err = r.readSnapshot(ctx, meta.ID)
		s.read = time.Now()
	}
	newest, _ := r.unchangedSnapshot()
	switch replaced := !reflect.DeepEqual(meta, newest); {
	case ctx.Err() != nil || replaced:
	case err != nil:
		r.rewriteSnapshot(ctx, err)
	case s.damaged.Load() && due:
		r.noteRepaired()
	}
}

// unchangedSnapshot returns the newest snapshot, or nil if the replica has never had one.
func (r *Replica) unchangedSnapshot() (*raft.SnapshotMeta, error) {
	s := &r.scrubbing
	metas, err := r.store.Snapshots.List()
	switch {
	case err != nil:
		return nil, err
	case len(metas) == 0 && r.raft.Stats()["last_snapshot_index"] == "0":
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

func (r *Replica) readSnapshot(ctx context.Context, id string) error {
	if files, onDisk := r.store.Snapshots.(scrubbedFiles); onDisk {
		files.Uncache(id) // so that the disk is read
	}
	meta, state, err := r.store.Snapshots.Open(id)
	if err != nil {
		return err
	}
	defer state.Close()
	paced := &scrubReader{ctx: ctx, source: state, begun: time.Now()}
	_, err = r.large.VerifySnapshot(paced)
	if err == nil && paced.bytes != meta.Size {
		return errSnapshotChanged
	}
	return err
}

func (r *Replica) rewriteSnapshot(ctx context.Context, damage error) {
	s := &r.scrubbing
	known := s.damaged.Swap(true)
	if !known {
		r.log.Warn("the snapshot is damaged, and is written anew; check the disk", "err", damage)
	}
	if r.Cold() { // it fetches one
		return
	}
	if r.compactor.running.Load() {
		r.Snapshot() // hurries it
		return
	}
	if !r.CaughtUp() || !r.large.MaySnapshot() {
		return
	}
	applied := r.Applied()
	ctx, cancel := context.WithTimeout(ctx, WriteTimeout)
	defer cancel()
	r.askForEntry(ctx) // Raft takes no snapshot without a new one
	if r.machine.Wait(ctx, applied+1) != nil {
		return
	}
	files, onDisk := r.store.Snapshots.(scrubbedFiles)
	if onDisk && s.rewritten && !r.compactor.failed.Load() {
		files.Discard() // its metadata claims a later index, so Raft has deleted the new one instead
	}
	s.rewritten = true
	r.compactor.snapshot(atOnce)
}

func (r *Replica) noteRepaired() {
	if files, onDisk := r.store.Snapshots.(scrubbedFiles); onDisk {
		files.RemoveDiscarded()
	}
	r.scrubbing.rewritten = false
	r.scrubbing.damaged.Store(false)
	r.log.Info("the snapshot is sound again")
}

func (r *Replica) askForEntry(ctx context.Context) {
	switch leader := r.Leader(); {
	case leader == r.node:
		r.host.AppendBlank(ctx, r.group)
	case leader != "" && r.host.cfg.AskBlank != nil:
		r.host.cfg.AskBlank(ctx, leader, r.group)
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
