package observe

import "github.com/ringraft/ringraft/raftfsm/internal/feed"

// Replica has the observers of one replica.
type Replica struct {
	feed    *feed.Feed
	watches KeyWatches
	changes LastChanges
	flushes FlushLog
	counts  Counts
	onPage  func(key, old []byte) // may be nil
}

// Counts only grow.
type Counts struct {
	Evicted, EvictedPersistent, Expired uint64
	EvictedKeys, ExpiredKeys            uint64 // without attached records
	Changes                             uint64 // see clusterop.ReplicaStatus
}

// New returns observers whose feed takes so many bytes. onPage is called before a page changes, and may be nil.
func New(feedBytes int, onPage func(key, old []byte)) *Replica {
	return &Replica{feed: feed.New(feedBytes), onPage: onPage}
}

func (r *Replica) Feed() *feed.Feed      { return r.feed }
func (r *Replica) Watches() *KeyWatches  { return &r.watches }
func (r *Replica) Changes() *LastChanges { return &r.changes }
func (r *Replica) Flushes() *FlushLog    { return &r.flushes }
func (r *Replica) Counts() *Counts       { return &r.counts }

// NotePage is called before a page changes.
func (r *Replica) NotePage(key, old []byte) {
	if r.onPage != nil {
		r.onPage(key, old)
	}
}

// NoteSnapshot is called when the snapshot of an index replaces the state. The changes up to it are unknown.
func (r *Replica) NoteSnapshot(index uint64) {
	r.feed.Reset()
	r.watches.noteGap()
	r.changes.NoteAll(index)
}
