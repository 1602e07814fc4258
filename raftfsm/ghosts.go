package raftfsm

import (
	"bytes"

	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/op"
)

// When a collection goes, a ghost stays as long as it has pages. Its deadline is long past, so whatever removes
// expired records comes to it, and takes some pages each time: nobody waits for a million elements to be removed.
//
// A ghost with a later deadline is a draft, see [op.DraftString].

// ghostPages is how many pages go at a time.
const ghostPages = 16

// leavePages makes a ghost of a collection that has pages, nil if it has none.
func (rs *records) leavePages(slot uint16, ghost []byte) {
	if ghost != nil {
		rs.setGhost(slot, op.GhostKey(slot, ghost), ghost)
	}
}

// removePages removes some pages of a ghost, and the ghost with the last of them.
func (rm *room) removePages(ghost lru.Ref) {
	key := bytes.Clone(ghost.Key)
	// Inner pages shrink. To make room for them would come back to this ghost, without end. Older levels must still replay as they did.
	rm.command.freeing = rm.settings.LikeRedis
	left := op.RemovePages(rm.pages, ghost.Slot, bytes.Clone(ghost.Value), ghostPages)
	rm.command.freeing = false
	rm.records.setGhost(ghost.Slot, key, left)
}

// setGhost stores a ghost. nil removes it.
func (rs *records) setGhost(slot uint16, key, ghost []byte) {
	old := rs.ref(slot, key)
	if ghost == nil {
		rs.change(expired, &old, lru.Item{})
		return
	}
	rs.change(stored, &old, lru.Item{Value: ghost, Deadline: op.GhostDeadline, Kind: uint8(op.GhostKind), Protected: true})
}

func isDraft(it *lru.Item) bool {
	_, draft := op.DraftBytes(record(*it))
	return draft && it.Kind == uint8(op.GhostKind)
}
