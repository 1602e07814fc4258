package records

import (
	"bytes"
	"encoding/binary"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/flushmark"
)

// Records of op.TermKind belong to the group itself: its clock, its dictionaries, the mark of a flush, and the term of its leader.

func indexGroupRecord(t *Table, r lru.Ref, sign int64) {
	switch {
	case string(r.Key) == clockKey && sign > 0: // it is never removed
		_, _ = binary.Decode(r.Value, binary.BigEndian, &t.clock.stored) // Clock.Store has encoded it
	case groupop.IsDictionary(r.Key) && len(r.Value) > 0:
		t.dictionaries.index(r.Key, r.Value, sign)
	}
}

// putGroupRecord needs no room.
func putGroupRecord(t *Table, key, value []byte) {
	old := t.Ref(0, key)
	t.change(stored, &old, lru.Item{Value: value, Kind: uint8(op.TermKind), Protected: true})
}

// DescribesOthers reports whether a key is the mark of a flush, or a dictionary. These mean nothing without the other records.
func DescribesOthers(key []byte) bool {
	return string(key) == flushmark.Key || groupop.IsDictionary(key)
}

// GroupRecords returns copies of the records that each group has, whatever slots it serves. It leaves out those that describe others.
func GroupRecords(t *Table) (records []lru.Ref) {
	var keys [][]byte
	WalkSlot(t, 0, func(r lru.Ref) {
		if t.kindOf(r.Key).has(OfGroup) && !DescribesOthers(r.Key) {
			keys = append(keys, bytes.Clone(r.Key))
		}
	})
	sortWalked(t, keys)
	for _, key := range keys {
		r := t.Ref(0, key)
		r.Value = bytes.Clone(r.Value)
		records = append(records, r)
	}
	return records
}
