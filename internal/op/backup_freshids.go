package op

import (
	"encoding/binary"

	"github.com/ringraft/ringraft/internal/data/collection"
)

// After a restore or a recovery, a group has forgotten numbers that it gave out, but others still know them. So all of its counters skip
// to a floor above them. See docs/decisions/0047-backups.md.

// floorKey is the key of a record that each group has after its first restore or recovery, whatever slots it owns.
var floorKey = AttachedKey(0, TermKind, []byte("floor"))

// FloorAbove returns a version that is higher than known, and than all that a forgotten state has given out before now, in ms since the
// Unix epoch. It is the time in µs, because no slot takes a million versions per second for long. If the clock is evidently wrong, it
// is the next era.
func FloorAbove(known uint64, now int64) uint64 {
	if clock := uint64(now) * 1000; now < (maxVersion-1<<48)/1000 && clock > known {
		return clock
	}
	return (known>>EraBits + 1) << EraBits
}

// SetFloor makes the numbers of new events higher than floor. No slot of the group may have a lower version.
func SetFloor(s State, floor uint64) {
	_ = s.Surely(0, func() { // it is not refused without growth
		_, _, _ = s.Store(floorKey, Record{Value: words(floor), Protected: true})
	})
}

// floorOf returns the last floor of a group, or 0.
func floorOf(s State) uint64 {
	if rec, _ := s.Peek(floorKey); len(rec.Value) == 8 {
		return binary.BigEndian.Uint64(rec.Value)
	}
	return 0
}

// CountsIDs reports whether the value of a collection's record is that of a stream or a queue.
func CountsIDs(value []byte) bool {
	return len(value) >= treeHead && (collection.Type(value[0]) == collection.Stream || collection.Type(value[0]) == collection.Queue)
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
