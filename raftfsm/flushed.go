package raftfsm

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/flushmark"
)

// This file counts the flushed records. flush.go marks and removes them.

// flushedRecords are the records that a flush has hidden, and that still take memory. nil has none. All but the mark follows from the records.
type flushedRecords struct {
	flushmark.Mark

	databases databases
	media     slotCounts
}

type rankedKey struct {
	rank uint64
	key  []byte
}

// has reports whether a record is flushed. It is inlined, so a state without a flush pays one comparison.
func (f *flushedRecords) has(key []byte, it *lru.Item) bool { return f != nil && f.Hides(key, it) }

// add counts a flushed record. The sign is 1 for a new one and -1 for a removed one.
func (f *flushedRecords) add(r *lru.Ref, sign int64) {
	if r.Kind == uint8(op.MediaKind) {
		f.media.add(r.Slot, sign)
	} else {
		f.databases.add(r.Slot, r.Key, &r.Item, sign)
	}
}

// of returns the flushed keys of a database, or of anyDatabase.
func (f *flushedRecords) of(db int) *keyCounts {
	if f == nil {
		return nil
	}
	return f.databases.of(db)
}

// inSlot returns how many records are flushed in a slot.
func (f *flushedRecords) inSlot(slot uint16) int {
	return int(f.databases.all.keys.of(slot) + f.media.of(slot))
}

// flushClass makes all present records of a class flushed.
func (rs *records) flushClass(class int) {
	f := rs.flushed
	f.Stamps[class] = rs.cache.Stamp()
	rs.sampler.Flush(class, rs.time)
	if class == flushmark.MediaClass {
		for slot := range rs.fronts.media.used {
			f.media.add(slot, rs.fronts.media.of(slot)-f.media.of(slot))
		}
	} else if stored := rs.databases.of(class); stored != nil {
		for slot := range stored.keys.used {
			f.databases.addTo(class, slot, rs.countInSlot(class, slot))
		}
		if flushed := f.of(class); flushed != nil {
			flushed.deadlines = stored.deadlines
		}
	}
}

// index returns that of the entry with the last flush, or 0.
func (f *flushedRecords) index() uint64 {
	if f == nil {
		return 0
	}
	return f.Index
}

// markedDatabases returns nil without a flush, and after one of all databases.
func (f *flushedRecords) markedDatabases() (marked []int) {
	if f == nil || f.Stamps[flushmark.MediaClass] != 0 {
		return nil
	}
	for db := range database.Count {
		if f.Stamps[db] != 0 {
			marked = append(marked, db)
		}
	}
	return marked
}

func (rs *records) hasFlushed(key []byte) bool {
	if rs.flushed == nil {
		return false
	}
	r := rs.ref(rs.slotHash.SlotOf(key), key)
	return rs.flushed.has(key, &r.Item)
}

// uncountFlushed is called before a flushed record is removed. It returns the cause to tell: the record was gone before it could expire.
func (rs *records) uncountFlushed(why cause, old *lru.Ref) cause {
	rs.flushed.add(old, -1)
	if why == expired || why == evicted {
		return flushed
	}
	return why
}

// flushedMedia returns the key of the media type that must go with a flushed record, or nil. A newer one belongs to the next value.
func (rs *records) flushedMedia(old *lru.Ref) []byte {
	class, _ := flushmark.ClassOf(old.Key, old.Kind)
	stamp := rs.flushed.Stamps[class]
	if rs.attached.media == 0 || stamp <= rs.flushed.Stamps[flushmark.MediaClass] {
		return nil
	}
	media := rs.ref(old.Slot, rs.slotHash.MediaKey(old.Key))
	if media.Stamp > stamp {
		return nil
	}
	return media.Key
}
