package raftfsm

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/raftfsm/internal/txns"
)

// The node that has committed a transaction runs the next one without waiting for Finish. It reads the prepared effects, with the versions
// that they would get if the part finished now.
//
// Such a version is never too high, because the versions of a slot only grow. If it is too low, the key never has it, and the compare of
// the next transaction fails. So a wrong guess costs another run, and nothing else.

// preview is a view in which a prepared part has finished. Only lookups and ReadPage show that.
type preview struct {
	*view
	part *txns.Record
}

func (p preview) Lookup(key []byte) (op.Record, bool) {
	head, found := p.Peek(key)
	return p.Load(head), found
}

func (p preview) Peek(key []byte) (op.Record, bool) {
	place, written := p.part.EffectOn(p.state.slotHash, key)
	if !written {
		return p.view.Peek(key)
	}
	rec := place.Effect.Record
	if place.Effect.Removes || past(rec.Deadline, p.now) {
		return op.Record{}, false
	}
	slot := p.state.slotHash.SlotOf(key)
	old := p.state.records.ref(slot, key)
	if !p.state.records.absent(key, &old.Item, p.now) {
		renewLock(&old, &rec)
	}
	rec.Version = p.state.records.versions[slot] + place.Stores
	return rec, true
}

func (p preview) ReadPage(_ uint16, key []byte) []byte {
	page, _ := p.Lookup(key)
	return page.Value
}

// canPreview reports whether a part is committed, and the version of key can be guessed.
func (f *FSM) canPreview(part *txns.Record, key []byte) bool {
	if op.KindOf(key) != op.ValueKind || !f.awaits(part, AcknowledgedHere) {
		return false
	}
	place, _ := part.EffectOn(f.state.slotHash, key)
	return place.Effect.Removes || !place.Uncertain
}
