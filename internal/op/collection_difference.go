package op

import (
	"encoding/binary"
	"maps"
	"slices"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/redis/datatype"
)

// EarlierState is what a collection had before some changes.
type EarlierState struct {
	Root  []byte            // the value of its record
	Pages map[string][]byte // those that have changed since, by their keys. A later page has nil
}

// Difference compares the collection at key with an earlier state. ok is false unless both are collections of one type. wallOffset is the
// wall time less the group time.
func (e EarlierState) Difference(v View, key []byte, wallOffset int64) (d collection.Difference, ok bool) {
	slot := v.SlotHash().SlotOf(key)
	rec, _ := v.Lookup(key)
	after, exists := openTree(rec, &pages{slot: slot, lookup: v.Lookup})
	before, existed := openTree(Record{Value: e.Root, Tree: true}, &pages{slot: slot, lookup: e.over(v)})
	if !exists || !existed || before.kind != after.kind || !datatype.ByTag(byte(after.kind)).IsCollection() {
		return d, false
	}
	numbers := e.pageNumbers()
	if before.pages.id != after.pages.id || !before.HasPages() {
		add := func(number uint64, _ []byte) { numbers = append(numbers, number) }
		before.EachPage(add)
		after.EachPage(add)
	}
	slices.Sort(numbers)
	call := func(t treeRecord) *collection.Call {
		return &collection.Call{Tree: t.Tree, Type: t.kind, Now: v.Now(), WallOffset: wallOffset}
	}
	return collection.Compare(call(before), call(after), slices.Compact(numbers)), true
}

// over returns a lookup of the earlier pages.
func (e EarlierState) over(v View) func(key []byte) (Record, bool) {
	return func(key []byte) (Record, bool) {
		page, changed := e.Pages[string(key)]
		if changed {
			return Record{Value: page}, page != nil
		}
		return v.Lookup(key)
	}
}

func (e EarlierState) pageNumbers() (numbers []uint64) {
	for _, key := range slices.Sorted(maps.Keys(e.Pages)) {
		number, _ := binary.Uvarint([]byte(key[min(AttachedHead+8, len(key)):]))
		numbers = append(numbers, number)
	}
	return numbers
}
