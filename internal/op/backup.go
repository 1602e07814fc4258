package op

import (
	"encoding/binary"

	"github.com/ringraft/ringraft/internal/data/collection"
)

// Adopted is a record of a backup.
type Adopted struct {
	Key []byte
	Record
	// Continued says that the next record of the slot has the rest of the value, and all else. It is only for a groupop.Refill, and needs the
	// feature level Transfers.
	Continued bool

	// A record that was read from a snapshot has its plain value. If the group had it compressed, Stored is that form, and Dictionary is
	// what it needs, or nil. Dictionary never changes, and may be kept. No operation sends either, see AsStored and groupop.DictionaryRecord.
	Stored, Dictionary []byte
}

// AsStored returns the record in the form that takes as much memory as it did in its group. That is only for a groupop.Refill, and needs the
// feature level Compression.
func (r Adopted) AsStored() Adopted {
	if r.Stored != nil {
		r.Value = r.Stored
		r.Compressed = true
		r.Stored = nil
	}
	return r
}

// After a restore or a recovery, a group has forgotten numbers that it gave out, but others still know them. So all of its counters skip
// to a floor above them. See docs/decisions/0047-backups.md.

// FloorKey is the key of a record that each group has after its first restore or recovery, whatever slots it owns.
var FloorKey = AttachedKey(0, TermKind, []byte("floor"))

// FloorOf returns the last floor of a group, or 0.
func FloorOf(s State) uint64 {
	if rec, _ := s.Peek(FloorKey); len(rec.Value) == 8 {
		return binary.BigEndian.Uint64(rec.Value)
	}
	return 0
}

// SkipIDs makes the next ids of the stream or queue at key new, see [collection.Call.SkipIDs].
func SkipIDs(s State, key []byte, now int64, floor uint64) {
	rec, _ := s.Peek(key)
	t, ok := openTree(rec, &pages{lookup: s.Peek, slot: s.SlotHash().SlotOf(key)})
	if !ok {
		return
	}
	call := withClock(&collection.Call{Tree: t.Tree, Type: t.kind, Now: now}, s)
	skipped := call.SkipIDs(floor)
	if !skipped {
		return
	}
	rec.Value = t.encode()   // saving may move what the tree refers to
	_ = s.Surely(0, func() { // a counter keeps its size
		t.pages.save(s)
		_, _, _ = s.Store(key, rec)
	})
}
