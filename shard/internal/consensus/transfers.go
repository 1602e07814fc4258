package consensus

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/placement"
)

// transfers keep the entries behind a snapshot that is being sent. Otherwise a leader that takes further snapshots
// meanwhile has removed them when the receiver needs them, and must send the next snapshot, again and again.
type transfers struct {
	any atomic.Bool // whether there are any

	mu   sync.Mutex
	open map[raft.ServerID]transfer
}

// transfer is a replica that is catching up.
type transfer struct {
	has      uint64    // the last entry that it has, with the snapshot
	at       time.Time // of its last progress
	snapshot *sending  // on its way, or nil

	waiting transferLog
	most    int64 // bytes that may wait
}

// transferLog are the entries that came to the log since a transfer began. The receiver does not have them yet.
type transferLog struct {
	last  uint64
	bytes int64
}

// after returns the part behind an index, as if all entries had the same size.
func (w transferLog) after(index, has uint64) transferLog {
	if w.last <= index || w.last <= has {
		return transferLog{}
	}
	share := float64(w.last-index) / float64(w.last-has)
	return transferLog{w.last, int64(share * float64(w.bytes))}
}

// lastProgress also counts the bytes of a snapshot.
func (x transfer) lastProgress() time.Time {
	if x.snapshot == nil {
		return x.at
	}
	return x.at.Add(time.Duration(x.snapshot.last.Load()))
}

// Sending is how far a snapshot for another replica is.
type Sending struct {
	Sent, Size int64 // bytes
	For        time.Duration
}

// Sending returns how far the snapshot for another replica is. Its size is 0 if none is on its way.
func (r *Replica) Sending(to placement.Replica) Sending {
	t := &r.logs.transfers
	t.mu.Lock()
	defer t.mu.Unlock()
	x := t.open[raft.ServerID(to.ServerID(r.group))]
	if x.snapshot == nil {
		return Sending{}
	}
	return Sending{x.snapshot.sent.Load(), x.snapshot.size, time.Since(x.at)}
}

// transferLogBytes is how many bytes of entries the log keeps for a receiver at least. For the receiver of a larger snapshot, it keeps as many as this
// has: then the next snapshot is less work than the entries.
const transferLogBytes = nodeLogBytes

// transferPatience is how long the log waits for a receiver that makes no progress.
const transferPatience = 3 * time.Minute

// begin keeps the entries behind an index. snapshot is the one up to there that is being sent, or nil.
func (t *transfers) begin(id raft.ServerID, index uint64, snapshot *sending) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.open == nil {
		t.open = map[raft.ServerID]transfer{}
	}
	x := transfer{has: index, at: time.Now(), snapshot: snapshot, most: transferLogBytes}
	if snapshot != nil {
		x.most = max(x.most, snapshot.size)
	}
	t.open[id] = x
	t.any.Store(true)
}

// stored notes entries that have come to the log.
func (t *transfers) stored(entries []*raft.Log) {
	if !t.any.Load() {
		return
	}
	bytes := int64(dataBytes(entries))
	t.mu.Lock()
	defer t.mu.Unlock()
	for id, x := range t.open {
		x.waiting = transferLog{entries[len(entries)-1].Index, x.waiting.bytes + bytes}
		t.open[id] = x
	}
}

func (t *transfers) end(id raft.ServerID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.open, id)
	t.any.Store(len(t.open) > 0)
}

// finish notes that a snapshot has arrived, or never will. The leader of a later term may have begun another one meanwhile.
func (t *transfers) finish(id raft.ServerID, snapshot *sending, arrived bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	x := t.open[id]
	switch {
	case x.snapshot != snapshot:
	case arrived:
		x.snapshot = nil
		x.at = time.Now()
		t.open[id] = x
	default:
		delete(t.open, id)
		t.any.Store(len(t.open) > 0)
	}
}

// accepted returns the snapshots that receivers have begun to take.
func (t *transfers) accepted() map[raft.ServerID]*sending {
	t.mu.Lock()
	defer t.mu.Unlock()
	snapshots := map[raft.ServerID]*sending{}
	for id, x := range t.open {
		if x.snapshot != nil && x.snapshot.accepted.Load() {
			snapshots[id] = x.snapshot
		}
	}
	return snapshots
}

// reached notes that a replica has all entries up to an index.
func (t *transfers) reached(id raft.ServerID, index uint64) {
	if !t.any.Load() {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if x, open := t.open[id]; open && index > x.has {
		t.open[id] = transfer{has: index, at: time.Now(), waiting: x.waiting.after(index, x.has), most: x.most}
	}
}

// spare returns up to which index entries may be removed, at most to. last is the end of the log.
func (t *transfers) spare(to, last uint64) uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	for id, x := range t.open {
		caughtUp := x.snapshot == nil && x.has+leastTrailing >= last // the log keeps so many entries for everybody
		hopeless := time.Since(x.lastProgress()) > transferPatience || x.waiting.bytes > x.most
		switch {
		case !caughtUp && !hopeless:
			to = min(to, x.has-1) // Raft compares the terms at has
		case x.snapshot == nil: // otherwise the status shows it until finish
			delete(t.open, id)
		}
	}
	t.any.Store(len(t.open) > 0)
	return to
}
