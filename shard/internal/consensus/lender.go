package consensus

import (
	"io"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// This file lets cold replicas read the snapshot of this one. See fetch.go.

const (
	// partBytes is the most that one answer has of a snapshot. Appends wait behind it.
	partBytes = 256 << 10
	// lendTime is how long a snapshot stays open after a part was read. An unfinished loan waits for resumePatience, unless the disk is short.
	lendTime = 30 * time.Second
)

// SnapshotCall asks which snapshot a replica has. With an ID, it asks for a part of that one. With Take, it asks for a new one.
type SnapshotCall struct {
	Group  uint64 `codec:"group"`
	ID     string `codec:"id,omitempty"`
	Offset int64  `codec:"offset,omitempty"`
	Take   bool   `codec:"take,omitempty"`
}

// SnapshotAnswer is zero unless the replica has its state in memory.
type SnapshotAnswer struct {
	Awake    bool           `codec:"awake"`
	Snapshot StoredSnapshot `codec:"snapshot,omitempty"`
	Part     []byte         `codec:"part,omitempty"`
}

// StoredSnapshot describes a snapshot on disk. Its Index is 0 if there is none.
type StoredSnapshot struct {
	ID           string `codec:"id"`
	Index        uint64 `codec:"index"`
	Term         uint64 `codec:"term"`
	Size         int64  `codec:"size"`
	Members      []byte `codec:"members"`
	MembersIndex uint64 `codec:"members_index"`
	// Agreed says that the other replicas with a state have had the same digest, at its index or later.
	Agreed bool `codec:"agreed"`
}

// AnswerSnapshot answers the replica of a group on another node.
func (h *Host) AnswerSnapshot(node string, c SnapshotCall) SnapshotAnswer {
	r := h.replicas.of(c.Group)
	switch {
	case r == nil || r.Dormant() != nil:
		return SnapshotAnswer{}
	case c.ID != "":
		return SnapshotAnswer{Awake: true, Part: r.loans.read(node, c.ID, c.Offset)}
	case c.Take:
		r.Snapshot()
	}
	return SnapshotAnswer{Awake: true, Snapshot: r.storedSnapshot()}
}

func (r *Replica) storedSnapshot() StoredSnapshot {
	metas, err := r.store.Snapshots.List()
	if err != nil || len(metas) == 0 || r.scrubber.damaged.Load() {
		return StoredSnapshot{}
	}
	m := metas[0]
	return StoredSnapshot{
		ID: m.ID, Index: m.Index, Term: m.Term, Size: m.Size,
		Members: raft.EncodeConfiguration(m.Configuration), MembersIndex: m.ConfigurationIndex,
		Agreed: r.compactor.audit != nil && r.compactor.audit.Agreed() >= r.compactor.stateIndex.Load(),
	}
}

// loans are the snapshots that other nodes are reading. They stay open, or a slow fetch would never end while this replica takes
// further snapshots.
type loans struct {
	*instance

	mu     sync.Mutex
	byNode map[string]*loan
}

type loan struct {
	id     string
	state  io.ReadCloser
	size   int64
	offset int64 // of the next read
	used   time.Time
}

// read returns a part of a snapshot that is stored or lent. It returns nil for any other, and after an error.
func (ls *loans) read(node, id string, offset int64) []byte {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if l := ls.byNode[node]; l == nil || l.id != id || offset == 0 {
		ls.openLocked(node, id)
	}
	l := ls.byNode[node]
	if l == nil || l.id != id {
		return nil
	}
	l.used = time.Now()
	err := seek(l.state, l.offset, offset)
	if err != nil {
		return nil
	}
	part := make([]byte, partBytes)
	n, _ := io.ReadFull(l.state, part) // the reader checks what it gets
	l.offset = offset + int64(n)
	return part[:n]
}

func (ls *loans) openLocked(node, id string) {
	if ls.ctx.Err() != nil { // nobody would close it
		return
	}
	meta, state, err := ls.store.Snapshots.Open(id)
	if err != nil {
		return
	}
	ls.endLocked(node)
	if ls.byNode == nil {
		ls.byNode = map[string]*loan{}
	}
	ls.byNode[node] = &loan{id: id, state: state, size: meta.Size}
}

func (ls *loans) endLocked(node string) {
	if l := ls.byNode[node]; l != nil {
		_ = l.state.Close() // it was only read
		delete(ls.byNode, node)
	}
}

// endIdle closes the snapshots that nobody reads any more. That frees the disk space of replaced ones. It does not wait for a read.
func (ls *loans) endIdle() {
	locked := ls.mu.TryLock()
	if !locked {
		return
	}
	defer ls.mu.Unlock()
	for node, l := range ls.byNode {
		patience := lendTime
		if l.offset < l.size && !ls.host.disk.short.Load() {
			patience = resumePatience
		}
		if time.Since(l.used) >= patience {
			ls.endLocked(node)
		}
	}
}

func (ls *loans) close() {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	for node := range ls.byNode {
		ls.endLocked(node)
	}
}
