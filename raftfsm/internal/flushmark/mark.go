package flushmark

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/lru"
)

// Records are flushed by class. Each database is a class. Media types are another, because their keys do not tell their database.
const (
	MediaClass = database.Count
	Classes    = database.Count + 1
)

// ClassOf returns the class of a record. ok is false if no flush removes it.
func ClassOf(key []byte, kind uint8) (class int, ok bool) {
	if kind > lru.OwnKinds {
		return MediaClass, kind == uint8(op.MediaKind)
	}
	db, _ := database.Split(key)
	return db, true
}

// Includes reports whether a flush of some databases concerns a class.
func Includes(databases database.Set, class int) bool {
	return databases == database.All() || class != MediaClass && databases.Has(class)
}

// Mark is the replicated part of a flush. It is the value of the record at Key.
type Mark struct {
	Index  uint64          // of the entry with the last flush
	Stamps [Classes]uint64 // records with stamps up to these are flushed
}

// Hides reports whether a record is flushed.
func (m *Mark) Hides(key []byte, it *lru.Item) bool {
	class, ok := ClassOf(key, it.Kind)
	return ok && it.Stamp != 0 && it.Stamp <= m.Stamps[class]
}

// Key is of TermKind, so both groups keep the record after a split. It is in slot 0, which comes first in a snapshot.
const Key = "\x00ringraft\x00\x00\x00mflush"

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

// Encode returns the value of the record at Key.
func (m *Mark) Encode() []byte {
	head := markHead{Index: m.Index, Low: [database.LowCount]uint64(m.Stamps[:]), Media: m.Stamps[MediaClass]}
	b, _ := binary.Append(nil, binary.BigEndian, head) // never fails
	for db := database.LowCount; db < database.Count; db++ {
		if m.Stamps[db] != head.Media {
			b, _ = binary.Append(b, binary.BigEndian, highStamp{uint16(db), m.Stamps[db]})
		}
	}
	return b
}

// Decode is the inverse of [Mark.Encode].
func Decode(mark []byte) (*Mark, error) {
	var head markHead
	n, err := binary.Decode(mark, binary.BigEndian, &head)
	if err != nil {
		return nil, fmt.Errorf("the mark of a flush has %d bytes, want %d", len(mark), binary.Size(head))
	}
	m := new(Mark)
	m.Index = head.Index
	for class := range m.Stamps {
		m.Stamps[class] = head.Media
	}
	copy(m.Stamps[:], head.Low[:])
	for encoded := range slices.Chunk(mark[n:], binary.Size(highStamp{})) {
		var high highStamp
		_, err := binary.Decode(encoded, binary.BigEndian, &high)
		if err != nil || high.Database < database.LowCount || high.Database >= database.Count {
			return nil, fmt.Errorf("the mark of a flush has %x in the place of a database and its stamp", encoded)
		}
		m.Stamps[high.Database] = high.Stamp
	}
	return m, nil
}

// Filter removes what is flushed from the slots of a snapshot. It needs them in ascending order.
type Filter struct{ mark *Mark }

// Apply removes the mark from the records of a slot, the flushed records, and the pages of flushed collections.
func (x *Filter) Apply(records []lru.Ref) (_ []lru.Ref, err error) {
	isMark := func(r lru.Ref) bool { return string(r.Key) == Key }
	if i := slices.IndexFunc(records, isMark); i >= 0 {
		x.mark, err = Decode(records[i].Value)
	}
	if x.mark == nil {
		return records, err
	}
	collections := map[uint64]bool{}
	for i := range records {
		r := &records[i]
		if r.Kind != uint8(op.TreeKind) || !x.mark.Hides(r.Key, &r.Item) {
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
		return isMark(r) || x.mark.Hides(r.Key, &r.Item)
	}), nil
}
