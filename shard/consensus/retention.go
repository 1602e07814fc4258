package consensus

import (
	"io"
	"sync"
	"sync/atomic"

	"github.com/cespare/xxhash/v2"
	"github.com/hashicorp/raft"
)

// This file lets an archive read a replica's log and snapshots.

// entryOverhead is about what an entry takes on disk beside its command, in bytes.
const entryOverhead = 64

// retention keeps entries that a snapshot has made needless, until an archive has them. Beyond a bound it keeps none: the archive needs
// a new base then anyway.
type retention struct {
	most func() int64  // bytes; nil keeps nothing
	from atomic.Uint64 // the first index to keep; 0 is all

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
		var entry raft.Log
		if err := logs.GetLog(m.next, &entry); err != nil {
			return to
		}
		m.bytes += int64(len(entry.Data)) + entryOverhead
	}
	r.exceeded = r.exceeded || m.bytes > most
	if r.exceeded {
		return to
	}
	return max(from, first, 1) - 1
}

// Retain keeps the entries from an index on, within Config.Retention. Before the first call, all are kept.
func (r *Replica) Retain(from uint64) { r.logs.retention.from.Store(from) }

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
	if err := r.logs.GetLog(index, &entry); err != nil {
		return 0, err
	}
	return xxhash.Sum64(entry.Data) ^ entry.Term, nil
}

// OpenSnapshot opens the newest snapshot. Without any, it returns an empty one at index 0.
func (r *Replica) OpenSnapshot() (state io.ReadCloser, index uint64, bytes int64, err error) {
	return r.openSnapshot()
}
