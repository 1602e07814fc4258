package collection

import (
	"bytes"
	"slices"

	"github.com/ringraft/ringraft/internal/data/tree"
	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// A command on a queue changes several pairs of each job, and many jobs. Most of the pairs are neighbours. So their changes are kept in
// Call.later, and each page is written once. Get sees them. Whoever reads a range calls save first.

// mostLater is from how many changes on they are saved. To keep more of them in order takes too long.
const mostLater = 512

// putLater puts a pair, and removeLater removes one.
func (c *Call) putLater(key, value []byte) { c.keep(tree.Change{Key: key, Value: value}) }
func (c *Call) removeLater(key []byte)     { c.keep(tree.Change{Key: key, Remove: true}) }

func (c *Call) keep(change tree.Change) {
	i, again := c.findLater(change.Key)
	if again {
		c.later[i] = change
		return
	}
	if c.later = slices.Insert(c.later, i, change); len(c.later) >= mostLater {
		c.save()
	}
}

func (c *Call) findLater(key []byte) (i int, found bool) {
	return slices.BinarySearchFunc(c.later, key, func(change tree.Change, key []byte) int { return bytes.Compare(change.Key, key) })
}

// save makes the changes in the tree.
func (c *Call) save() {
	if len(c.later) > 0 {
		c.changed = true
		c.Apply(c.later)
		c.later = reuse.Empty(c.later)
	}
}

// Get returns the value at key, also if it is not saved yet.
func (c *Call) Get(key []byte) (value []byte, found bool) {
	if i, changed := c.findLater(key); changed {
		return c.later[i].Value, !c.later[i].Remove
	}
	if change := c.bulk.find(key); change != nil {
		return change.Value, !change.Remove
	}
	return c.Tree.Get(key)
}
