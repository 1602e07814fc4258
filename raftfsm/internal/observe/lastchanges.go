package observe

import (
	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/internal/op"
)

// changeCells is the size of LastChanges. After a hundred changes, one of 400 other keys seems changed too.
const changeCells = 4096

// LastChanges knows for each key, present or not, an index after which it has not changed. Like the feed, it is in no snapshot and no
// digest. A key has two cells, which it shares with other keys.
type LastChanges struct {
	cells [changeCells]uint64
	ofAll uint64 // the index of the last flush or replacement of the state
}

func (c *LastChanges) Note(keyHash, index uint64) {
	first, second := c.cellsOf(keyHash)
	*first = index
	*second = index
}

// NoteAll notes that any key may have changed at an index.
func (c *LastChanges) NoteAll(index uint64) { c.ofAll = index }

func (c *LastChanges) Of(keyHash uint64) (index uint64) {
	first, second := c.cellsOf(keyHash)
	return max(min(*first, *second), c.ofAll)
}

// OfAbsent returns an index after which none of the absent keys has changed. These have no version that would tell.
func (c *LastChanges) OfAbsent(items []op.Item) (index uint64) {
	for i := range items {
		if items[i].Version == 0 {
			index = max(index, c.Of(xxhash.Sum64(items[i].Key)))
		}
	}
	return index
}

// cellsOf uses the middle of the hash, because its end may choose the slot.
func (c *LastChanges) cellsOf(keyHash uint64) (first, second *uint64) {
	return &c.cells[(keyHash>>16)%changeCells], &c.cells[(keyHash>>32)%changeCells]
}
