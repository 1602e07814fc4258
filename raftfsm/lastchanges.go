package raftfsm

import (
	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/lru"
)

// changeCells is the size of lastChanges. After a hundred changes, one of 400 other keys seems changed too.
const changeCells = 4096

// lastChanges knows for each key, present or not, an index after which it has not changed. Like the feed, it is in no snapshot and no
// digest. A key has two cells, which it shares with other keys.
type lastChanges struct {
	cells [changeCells]uint64
	ofAll uint64 // the index of the last flush or replacement of the state
}

func (c *lastChanges) note(keyHash, index uint64) {
	first, second := c.cellsOf(keyHash)
	*first = index
	*second = index
}

func (c *lastChanges) of(keyHash uint64) (index uint64) {
	first, second := c.cellsOf(keyHash)
	return max(min(*first, *second), c.ofAll)
}

// ofAbsent returns an index after which none of the absent keys has changed. These have no version that would tell.
func (c *lastChanges) ofAbsent(items []op.Item) (index uint64) {
	for i := range items {
		if items[i].Version == 0 {
			index = max(index, c.of(xxhash.Sum64(items[i].Key)))
		}
	}
	return index
}

// cellsOf uses the middle of the hash, because its end may choose the slot.
func (c *lastChanges) cellsOf(keyHash uint64) (first, second *uint64) {
	return &c.cells[(keyHash>>16)%changeCells], &c.cells[(keyHash>>32)%changeCells]
}

// stabilityLocked describes the key of a search at the time now.
func (f *FSM) stabilityLocked(search *lru.Search, key []byte, now int64) op.Stability {
	applied := f.applied.Load()
	it, stored := search.Item()
	if stored && past(it.Deadline, now) { // it has gone without an entry
		return op.Stability{First: applied + 1, Last: applied}
	}
	return op.Stability{First: f.state.records.feed.changes.of(xxhash.Sum64(key)), Last: applied}
}
