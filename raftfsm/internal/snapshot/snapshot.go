package snapshot

import (
	"slices"
	"sync/atomic"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/gather"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/ownership"
	"github.com/ringraft/ringraft/raftfsm/internal/records"
	"github.com/ringraft/ringraft/raftfsm/internal/sessions"
	"github.com/ringraft/ringraft/raftfsm/internal/snapfile"
	"github.com/ringraft/ringraft/raftfsm/internal/state"
	"github.com/ringraft/ringraft/raftfsm/internal/txns"
)

// Snapshot is a state as it was at an index. It shares the records with the state that goes on. Persist takes the slots in their order,
// each in pieces. A record that is to change before its turn is saved first, once.
//
// Sessions change with every use, so they are copied when the snapshot is taken: 100 bytes each, and 48 per answer. The encodings of long
// answers and the records of transactions never change, and are shared.
type Snapshot struct {
	all     *Set
	records *records.Table

	// These are as they were at the index.
	header       snapfile.Header
	owned        ownership.Slots
	digest       uint64
	sessions     []sessions.Session
	txns         []*txns.Record
	versions     [op.Slots]uint64
	rules        op.GroupRules
	unclassified lru.Stamps
	stagedHead   state.RestoreHead
	staged       *Snapshot // of the records that a restore is bringing, or nil

	ofRaft    bool
	preserved atomic.Int64 // bytes of memory in saved
	abandoned atomic.Bool  // see [Set.Abandon]
	bound     atomic.Int64 // see GiveUpBeyond; 0 is none
	gaveUp    atomic.Bool

	// The lock of the set guards these.
	slot     int                // that Persist takes now. The earlier ones are written
	rank     uint64             // in the slot, see lru.Cache.Walk. The records before it are written
	saved    [op.Slots]*changes // of the records that are not written; nil where there are none
	measured measurement
}

func newSnapshot(all *Set, s *state.State, applied uint64) *Snapshot {
	t := s.Records()
	snap := &Snapshot{
		all:     all,
		records: t,
		header: snapfile.Header{
			MaxBytes: t.Settings().Packed(), Epoch: t.Settings().Epoch, Time: t.Clock().LogTime(), Applied: applied,
			Stamp: t.Cache().Stamp(), Records: uint64(t.Cache().Len()), Bytes: t.Cache().Bytes(),
			Opened: s.Sessions().Opened(), Sessions: uint64(s.Sessions().Len()), SessionBytes: s.Sessions().Bytes(),
			TxnBytes: s.Txns().Bytes(),
		},
		owned:        *t.Owned(),
		digest:       s.Digest(),
		sessions:     s.Sessions().Copies(),
		txns:         s.Txns().Records(),
		versions:     *t.Versions(),
		rules:        t.Settings().Rules,
		unclassified: t.Cache().Unclassified(),
	}
	snap.header.Txns = uint64(len(snap.txns))
	for _, version := range t.Versions() {
		if version > 0 {
			snap.header.Slots++
		}
	}
	t.Preservers().Add(snap)
	return snap
}

// Index returns the index that the snapshot has in its log.
func (s *Snapshot) Index() uint64 { return s.header.Applied }

// SetIndex is for a snapshot with which a new log begins. It must come before Persist.
func (s *Snapshot) SetIndex(index uint64) { s.header.Applied = index }

// MakeChild turns the snapshot into the first state of a group that a change makes. It must come before SetIndex.
func (s *Snapshot) MakeChild(change, copied uint64) {
	s.digest -= s.owned.Term()
	s.owned.Follows = change
	s.owned.From = s.Index()
	s.owned.Copy = copied
	s.digest += s.owned.Term()
}

// Preserve saves what stands at key, which is about to change. Apply calls it, under mu.
func (s *Snapshot) Preserve(slot uint16, key []byte) {
	if s.versions[slot] == 0 || s.written(slot, key) || s.gaveUp.Load() {
		return
	}
	c := s.saved[slot]
	if c == nil {
		c = &changes{keys: map[string]struct{}{}}
		s.saved[slot] = c
	}
	if _, ok := c.keys[string(key)]; ok {
		return
	}
	c.keys[string(key)] = struct{}{}
	before := c.memory
	c.memory += keyMemory + int64(len(key))
	if r := s.records.Ref(slot, key); r.Stamp != 0 {
		c.add(r)
		if int(slot) == s.slot && s.records.Cache().Rank(key) < s.measured.rank {
			s.measured.length -= int64(snapfile.RecordHead + len(key) + len(r.Value))
		}
	}
	preserved := s.preserved.Add(c.memory - before)
	if bound := s.bound.Load(); bound > 0 && preserved > bound {
		s.giveUp()
	}
}

// GiveUpBeyond lets the snapshot fail instead of preserving more than so many bytes. One entry can change that much, and cannot wait
// halfway.
func (s *Snapshot) GiveUpBeyond(bytes int64) { s.bound.Store(bytes) }

// GaveUp reports whether the snapshot has exceeded that bound.
func (s *Snapshot) GaveUp() bool { return s.gaveUp.Load() }

// giveUp frees the preserved records. The caller holds mu.
func (s *Snapshot) giveUp() {
	s.gaveUp.Store(true)
	for slot, c := range s.saved {
		if c != nil {
			s.preserved.Add(-c.memory)
			s.saved[slot] = nil
		}
	}
}

// Preserved returns how many bytes of memory the snapshot keeps beside the present state.
func (s *Snapshot) Preserved() int64 { return s.preserved.Load() }

// written reports whether Persist has taken what stands at key.
func (s *Snapshot) written(slot uint16, key []byte) bool {
	return int(slot) < s.slot || int(slot) == s.slot && s.rank > 0 && s.records.Cache().Rank(key) < s.rank
}

// piece appends the slot's next records that have not changed. With the last of them come
// those that have: from then on Apply saves no more. The read lock keeps Apply away, and
// nobody else uses what it changes.
func (s *Snapshot) piece(b *gather.Buffer, slot uint16) (changed *changes, done bool) {
	s.all.mu.RLock()
	defer s.all.mu.RUnlock()
	changed = s.saved[slot]
	next := s.records.Cache().Walk(slot, s.rank, records.WalkBytes, func(r lru.Ref) {
		if !changed.has(r.Key) {
			snapfile.AppendRecord(b, r)
		}
	})
	s.slot, s.rank = int(slot), next
	if next > 0 {
		return nil, false
	}
	s.slot++
	s.saved[slot] = nil
	return changed, true
}

// Release lets the state go on without the snapshot.
func (s *Snapshot) Release() {
	if s.staged != nil {
		s.staged.Release()
	}
	s.all.mu.Lock()
	defer s.all.mu.Unlock()
	s.records.Preservers().Remove(s)
	s.all.open = slices.DeleteFunc(s.all.open, func(other *Snapshot) bool { return other == s })
	s.saved = [op.Slots]*changes{}
	s.sessions = nil
	s.txns = nil
}

// changes are the records of a slot that have changed since the snapshot's moment.
type changes struct {
	keys    map[string]struct{} // of all of them
	records []gather.Buffer     // as they were, encoded; without those that did not exist. Each buffer has whole records
	memory  int64               // bytes that keys and records take
}

// keyMemory is what a key takes in changes beside its bytes.
const keyMemory = 48

// add saves a record. A buffer grows only while it is short, so that Apply copies little.
func (c *changes) add(r lru.Ref) {
	if n := len(c.records); n == 0 || c.records[n-1].Len() >= records.WalkBytes {
		c.records = append(c.records, gather.Buffer{})
	}
	last := &c.records[len(c.records)-1]
	before := last.Memory()
	snapfile.AppendRecord(last, r)
	c.memory += int64(last.Memory() - before)
}

// length returns the bytes of the records. c may be nil.
func (c *changes) length() (n int64) {
	if c != nil {
		for _, part := range c.records {
			n += int64(part.Len())
		}
	}
	return n
}

func (c *changes) has(key []byte) bool {
	if c == nil {
		return false
	}
	_, ok := c.keys[string(key)]
	return ok
}
