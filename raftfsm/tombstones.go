package raftfsm

import (
	"bytes"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/lru"
)

// When a collection goes, a tombstone stays as long as it has pages. Its deadline is long past, so whatever removes
// expired records comes to it, and takes some pages each time: nobody waits for a million elements to be removed.
//
// A tombstone with a later deadline is a draft, see [op.DraftString].

// tombstonePages is how many pages go at a time.
const tombstonePages = 16

// leavePages makes a tombstone of a collection that has pages, nil if it has none.
func (rs *records) leavePages(slot uint16, tombstone []byte) {
	if tombstone != nil {
		rs.setTombstone(slot, op.GhostKey(slot, tombstone), tombstone)
	}
}

// removePages removes some pages of a tombstone, and the tombstone with the last of them.
func (ev *evictor) removePages(tombstone lru.Ref) {
	key := bytes.Clone(tombstone.Key)
	// Inner pages shrink. Their admission would come back to this tombstone, without end.
	ev.command.freeing = ev.behavior().FreesPagesUnchecked()
	left := op.RemovePages(ev.pages, tombstone.Slot, bytes.Clone(tombstone.Value), tombstonePages)
	ev.command.freeing = false
	ev.records.setTombstone(tombstone.Slot, key, left)
}

// setTombstone stores a tombstone. nil removes it.
func (rs *records) setTombstone(slot uint16, key, tombstone []byte) {
	old := rs.ref(slot, key)
	if tombstone == nil {
		rs.change(expired, &old, lru.Item{})
		return
	}
	rs.change(stored, &old, lru.Item{Value: tombstone, Deadline: op.GhostDeadline, Kind: uint8(op.GhostKind), Protected: true})
}

func isDraft(it *lru.Item) bool {
	_, draft := op.DraftBytes(record(*it))
	return draft && it.Kind == uint8(op.GhostKind)
}
