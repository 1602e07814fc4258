package raftfsm

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/fieldindex"
	"github.com/ringraft/ringraft/lru"
)

func fieldsMayExpire(it *lru.Item) bool {
	return it.Kind == uint8(op.TreeKind) && op.FieldsMayExpire(it.Value)
}

// indexFields notes a record of which fieldsMayExpire holds.
func (rs *records) indexFields(slot uint16, key []byte) {
	if rs.fieldIndex == nil {
		rs.fieldIndex = new(fieldindex.Index)
	}
	rs.fieldIndex.Add(slot, key)
}

// FieldIndex implements fieldindex.View.
func (v *view) FieldIndex() *fieldindex.Index { return v.state.records.fieldIndex }
