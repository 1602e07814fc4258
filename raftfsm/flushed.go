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

func (m *flushMark) encode() []byte {
	b, _ := binary.Append(nil, binary.BigEndian, m) // never fails
	return b
}

// flushedRecords are the records that a flush has hidden, and that still take memory. nil has none. All but the mark follows from the records.
type flushedRecords struct {
	flushMark

	bySlot    [op.Slots]int32
	byClass   [flushClasses]slotCounts
	expiring  [database.Count]slotCounts
	databases op.DatabaseCounts
}

type rankedKey struct {
	rank uint64
	key  []byte
}

// decodeFlushed returns the records of an encoded mark, without counts.
func decodeFlushed(mark []byte) (*flushedRecords, error) {
	f := new(flushedRecords)
	n, err := binary.Decode(mark, binary.BigEndian, &f.flushMark)
	if err != nil || n != len(mark) {
		return nil, fmt.Errorf("the mark of a flush has %d bytes, want %d", len(mark), binary.Size(f.flushMark))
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
	class, _ := classOf(r.Key, r.Kind)
	f.bySlot[r.Slot] += int32(sign)
	f.byClass[class].add(r.Slot, sign)
	if class == mediaClass {
		return
	}
	f.databases[class].Keys += sign
	if r.Deadline != 0 {
		f.databases[class].Expiring += sign
		f.expiring[class].add(r.Slot, sign)
	}
}

// mark flushes all records of a class. They have stamps up to stamp, and bySlot counts them.
func (f *flushedRecords) mark(class int, stamp uint64, bySlot slotCounts) {
	for slot, n := range bySlot {
		f.bySlot[slot] += n - f.byClass[class].of(uint16(slot))
	}
	f.Stamps[class] = stamp
	f.byClass[class] = slices.Clone(bySlot)
}

// inSlot returns how many records of a class are flushed in a slot.
func (f *flushedRecords) inSlot(class int, slot uint16) int32 {
	if f == nil {
		return 0
	}
	return f.byClass[class].of(slot)
}

// index returns that of the entry with the last flush, or 0.
func (f *flushedRecords) index() uint64 {
	if f == nil {
		return 0
	}
	return f.Index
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
		if id, paged := pagesOf(r.Slot, &r.Item); paged && x.flushed.has(r.Key, &r.Item) {
			collections[id.id] = true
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
