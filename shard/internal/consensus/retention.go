package consensus

import (
	"bytes"
	"io"
	"sync"
	"sync/atomic"

	"github.com/cespare/xxhash/v2"
	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// This file lets an archive read a replica's log and snapshots.

const (
	// entryOverhead is about what an entry takes on disk beside its command, in bytes.
	entryOverhead = 64
	// wholeEntryBytes is the size up to which an archive reads an entry at once. A batch of short writes is smaller.
	wholeEntryBytes = 2 << 20
)

// retention keeps entries that a snapshot has made needless, until an archive has them. Beyond a bound, or if the disk needs their room, it
// keeps none: the archive needs a new base then anyway.
type retention struct {
	most       func() int64             // bytes; nil keeps nothing
	entryBytes func(index uint64) int64 // or 0 if the entry must be read for that
	deficit    func() int64             // see Host.diskDeficit
	pressure   tasks.Signal             // see Replica.DiskPressure
	from       atomic.Uint64            // the first index to keep; 0 is all

	mu       sync.Mutex
	measured logRange // so that a long outage reads each entry once
	exceeded bool     // by measured
}

// logRange has the entries from first up to next, without that.
type logRange struct {
	first, next uint64
	bytes       int64
}

// spare returns up to which index entries may be removed, at most to. first is the beginning of the log.
func (r *retention) spare(logs raft.LogStore, first, to uint64) uint64 {
	from := r.from.Load()
	if r.most == nil || from > to || from != 0 && from+1 < first {
		return to
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.measured.first != from {
		r.measured = logRange{first: from}
		r.exceeded = false
	}
	most, m := r.most(), &r.measured
	for m.next = max(m.next, from, first); m.next <= to && m.bytes <= most && !r.exceeded; m.next++ {
		size, err := r.measure(logs, m.next)
		if err != nil {
			return to
		}
		m.bytes += size
	}
	r.exceeded = r.exceeded || m.bytes > most
	if r.exceeded || !r.leavesReserve(logs, first, from) {
		return to
	}
	return max(from, first, 1) - 1
}

// leavesReserve reports whether the disk has its reserve once the entries from first up to next, without that, are removed. The later
// ones are on the disk already, and need no further room.
func (r *retention) leavesReserve(logs raft.LogStore, first, next uint64) bool {
	deficit := r.deficit()
	for i := first; i < next && deficit > 0; i++ {
		size, err := r.measure(logs, i)
		if err != nil {
			return false
		}
		deficit -= size
	}
	return deficit <= 0
}

// measure reads an entry only if the store does not know its size.
func (r *retention) measure(logs raft.LogStore, index uint64) (int64, error) {
	stored := r.entryBytes(index)
	if stored > 0 {
		return stored, nil
	}
	var entry raft.Log
	err := logs.GetLog(index, &entry)
	return int64(len(entry.Data)) + entryOverhead, err
}

// Retain keeps the entries from an index on, within Config.Retention and the room on the disk. Before the first call, all are kept.
func (r *Replica) Retain(from uint64) { r.logs.retention.from.Store(from) }

// DiskPressure signals that a snapshot begins on a short disk. Retained entries may be removed at its end. It has one receiver.
func (r *Replica) DiskPressure() <-chan struct{} { return r.logs.retention.pressure }

// Fingerprint returns a hash of an entry, or 0 if the log begins just behind it.
func (r *Replica) Fingerprint(index uint64) (uint64, error) {
	if index < r.coldLog.received.Load() {
		return 0, ErrCompacted
	}
	first, err := r.logs.FirstIndex()
	if err != nil || first == index+1 {
		return 0, err
	}
	var entry raft.Log
	rest, err := r.openEntry(index, &entry)
	if err != nil {
		return 0, err
	}
	if rest == nil {
		return xxhash.Sum64(entry.Data) ^ entry.Term, nil
	}
	hash := xxhash.New()
	_, err = io.Copy(hash, io.MultiReader(bytes.NewReader(entry.Data), rest))
	return hash.Sum64() ^ entry.Term, err
}

// EntriesInParts is Entries that leaves long commands on disk. visit then gets their first bytes, and a reader of the rest, which stays
// valid while the log has the entry. rest is nil for a whole command.
func (r *Replica) EntriesInParts(after uint64, visit func(index uint64, first []byte, rest *io.LimitedReader) (more bool)) error {
	return r.visitCommands(after, r.openEntry, visit)
}

// openEntry is [storage.Replica.OpenEntry] for the log as Raft sees it.
func (r *Replica) openEntry(index uint64, entry *raft.Log) (rest *io.LimitedReader, err error) {
	unwritten := r.logs.shown()
	if unwritten != nil && index >= unwritten[0].Index || r.store.EntryBytes(index) <= wholeEntryBytes {
		return nil, r.logs.GetLog(index, entry)
	}
	return r.store.OpenEntry(index, entry)
}
