package view

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/raftfsm/internal/records"
	"github.com/ringraft/ringraft/raftfsm/internal/txns"
)

// The node that has committed a transaction runs the next one without waiting for Finish. It reads the prepared effects, with the versions
// that they would get if the part finished now.
//
// Such a version is never too high, because the versions of a slot only grow. If it is too low, the key never has it, and the compare of
// the next transaction fails. So a wrong guess costs another run, and nothing else.

// preview is a view in which a prepared part has finished. Only lookups and ReadPage show that.
type preview struct {
	*View
	part *txns.Record
}

// Preview returns an open view as if a prepared part had finished.
func Preview(v *View, part *txns.Record) op.GroupView { return preview{v, part} }

func (p preview) Lookup(key []byte) (op.Record, bool) {
	head, found := p.Peek(key)
	return p.Load(head), found
}

func (p preview) Peek(key []byte) (op.Record, bool) {
	place, written := p.part.EffectOn(p.records.Hash(), key)
	if !written {
		return p.View.Peek(key)
	}
	rec := place.Effect.Record
	if place.Effect.Removes || records.Past(rec.Deadline, p.now) {
		return op.Record{}, false
	}
	slot := p.records.Hash().SlotOf(key)
	old := p.records.Ref(slot, key)
	if !p.records.Absent(key, &old.Item, p.now) {
		records.RenewLock(&old, &rec)
	}
	rec.Version = p.records.Versions()[slot] + place.Stores
	return rec, true
}

func (p preview) ReadPage(_ uint16, key []byte) []byte {
	page, _ := p.Lookup(key)
	return page.Value
}
