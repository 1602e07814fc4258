package raftfsm

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/op"
)

// This file tells which records are flushed, and counts them. flush.go marks and removes them.

// Records are flushed by class. Each database is a class. Media types are another, because their keys do not tell their database.
const (
	mediaClass   = database.Count
	flushClasses = database.Count + 1
)

// classOf returns the class of a record. ok is false if no flush removes it.
func classOf(key []byte, kind uint8) (class int, ok bool) {
	if kind > lru.OwnKinds {
		return mediaClass, kind == uint8(op.MediaKind)
	}
	db, _ := database.Split(key)
	return db, true
}

// flushMark is the replicated part of a flush. It is the value of the record at flushKey.
type flushMark struct {
	Index  uint64               // of the entry with the last flush
	Stamps [flushClasses]uint64 // records with stamps up to these are flushed
}

// flushKey is of TermKind, so both groups keep the record after a split. It is in slot 0, which comes first in a snapshot.
const flushKey = "\x00ringraft\x00\x00\x00mflush"

// An encoded mark is a markHead, and a highStamp for each high database that was flushed after the last flush of all. Only a flush of all
// includes the media types, so the other high databases have their stamp.
type markHead struct {
	Index uint64
	Low   [database.LowCount]uint64
	Media uint64
}

type highStamp struct {
	Database uint16
	Stamp    uint64
}

func (m *flushMark) encode() []byte {
	head := markHead{Index: m.Index, Low: [database.LowCount]uint64(m.Stamps[:]), Media: m.Stamps[mediaClass]}
	b, _ := binary.Append(nil, binary.BigEndian, head) // never fails
	for db := database.LowCount; db < database.Count; db++ {
		if m.Stamps[db] != head.Media {
			b, _ = binary.Append(b, binary.BigEndian, highStamp{uint16(db), m.Stamps[db]})
		}
	}
	return b
}

// flushedRecords are the records that a flush has hidden, and that still take memory. nil has none. All but the mark follows from the records.
type flushedRecords struct {
	flushMark

	databases databases
	media     slotCounts
}

type rankedKey struct {
	rank uint64
	key  []byte
}

// decodeFlushed returns the records of an encoded mark, without counts.
func decodeFlushed(mark []byte) (*flushedRecords, error) {
	var head markHead
	n, err := binary.Decode(mark, binary.BigEndian, &head)
	if err != nil {
		return nil, fmt.Errorf("the mark of a flush has %d bytes, want %d", len(mark), binary.Size(head))
	}
	f := new(flushedRecords)
	f.Index = head.Index
	for class := range f.Stamps {
		f.Stamps[class] = head.Media
	}
	copy(f.Stamps[:], head.Low[:])
	for encoded := range slices.Chunk(mark[n:], binary.Size(highStamp{})) {
		var high highStamp
		_, err := binary.Decode(encoded, binary.BigEndian, &high)
		if err != nil || high.Database < database.LowCount || high.Database >= database.Count {
			return nil, fmt.Errorf("the mark of a flush has %x in the place of a database and its stamp", encoded)
		}
		f.Stamps[high.Database] = high.Stamp
	}
	return f, nil
}

// has reports whether a record is flushed. It is inlined, so a state without a flush pays one comparison.
func (f *flushedRecords) has(key []byte, it *lru.Item) bool { return f != nil && f.marks(key, it) }

func (f *flushedRecords) marks(key []byte, it *lru.Item) bool {
	class, ok := classOf(key, it.Kind)
	return ok && it.Stamp != 0 && it.Stamp <= f.Stamps[class]
}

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
	if class == mediaClass {
		for slot := range rs.fronts.media.used {
			f.media.add(slot, rs.fronts.media.of(slot)-f.media.of(slot))
		}
	} else if stored := rs.databases.of(class); stored != nil {
		for slot := range stored.keys.used {
			f.databases.addTo(class, slot, rs.countInSlot(class, slot))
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
	if f == nil || f.Stamps[mediaClass] != 0 {
		return nil
	}
	for db := range database.Count {
		if f.Stamps[db] != 0 {
			marked = append(marked, db)
		}
	}
	return marked
}

// flushFilter removes what is flushed from the slots of a snapshot. It needs them in ascending order.
type flushFilter struct{ flushed *flushedRecords }

// apply removes the mark from the records of a slot, the flushed records, and the pages of flushed collections.
func (x *flushFilter) apply(records []lru.Ref) (_ []lru.Ref, err error) {
	isMark := func(r lru.Ref) bool { return string(r.Key) == flushKey }
	if i := slices.IndexFunc(records, isMark); i >= 0 {
		x.flushed, err = decodeFlushed(records[i].Value)
	}
	if x.flushed == nil {
		return records, err
	}
	collections := map[uint64]bool{}
	for i := range records {
		r := &records[i]
		if r.Kind != uint8(op.TreeKind) || !x.flushed.has(r.Key, &r.Item) {
			continue
		}
		if id, paged := op.PagedID(r.Value); paged {
			collections[id] = true
		}
	}
	return slices.DeleteFunc(records, func(r lru.Ref) bool {
		if r.Kind == uint8(op.PageKind) {
			return collections[op.PageOwner(r.Key)]
		}
		return isMark(r) || x.flushed.has(r.Key, &r.Item)
	}), nil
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
	class, _ := classOf(old.Key, old.Kind)
	stamp := rs.flushed.Stamps[class]
	if rs.attached.media == 0 || stamp <= rs.flushed.Stamps[mediaClass] {
		return nil
	}
	media := rs.ref(old.Slot, rs.slotHash.MediaKey(old.Key))
	if media.Stamp > stamp {
		return nil
	}
	return media.Key
}
