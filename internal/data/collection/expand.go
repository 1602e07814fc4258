package collection

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/ringraft/ringraft/internal/data/tree"
)

// This file turns an inline collection into pairs. They are the pairs that it would have if it had never been inline, so the cursors of
// scans stay valid.

// expand makes sure that the collection has pairs, and gets pairs. It changes no element.
func (c *Call) expand() {
	c.beginsInline = false
	if !c.inlined() {
		return
	}
	arrived := c.inlinePairs()
	c.SetInline(nil, 0)
	if c.Type == List {
		c.MakeDense()
	}
	sorted := slices.Clone(arrived)
	c.applyUnsorted(sorted)
	if c.Type == Hash || c.Type == Set && len(arrived) <= smallSet {
		c.SetNote(ranksOf(arrived, sorted))
	}
}

// expansionRoom returns more bytes than expand adds. An integer's text is up to 2.5 times as long as its cell.
func (c *Call) expansionRoom(kind Type) int {
	room := 3*len(c.Inline()) + 16*c.Len()
	if kind == Sorted {
		return 2 * room
	}
	return room
}

func (c *Call) inlinePairs() []tree.Change {
	if c.Type == List {
		return c.list().inlineListPairs()
	}
	pairs := make([]tree.Change, 0, c.Len())
	for e := range c.inlineElements() {
		name, value := c.textOf(e.name), c.pairValue(e)
		switch c.Type {
		case Hash:
			pairs = append(pairs, tree.Change{Key: c.hash().fieldKey(name), Value: value})
		case Set:
			pairs = append(pairs, tree.Change{Key: c.memberKey(name)})
		case Sorted:
			pairs = append(pairs, tree.Change{Key: c.memberKey(name), Value: value}, tree.Change{Key: c.sortedSet().scoredKey(value, name)})
		}
	}
	return pairs
}

// ranksOf returns the note of order.go for pairs in the order of their arrival.
func ranksOf(arrived, sorted []tree.Change) []byte {
	note := make([]byte, 0, len(arrived)*rankSize)
	for _, pair := range arrived {
		rank, _ := slices.BinarySearchFunc(sorted, pair.Key, func(other tree.Change, key []byte) int { return bytes.Compare(other.Key, key) })
		note = binary.BigEndian.AppendUint16(note, uint16(rank))
	}
	return note
}

// readExpanded calls read, which needs pairs. It gives it an expanded copy of an inline collection.
func (c *Call) readExpanded(read func()) {
	if !c.inlined() {
		read()
		return
	}
	original := c.Tree
	c.Tree = tree.New(pageMap{})
	c.SetInline(original.Inline(), original.Len())
	c.expand()
	read()
	c.Tree = original
}

// pageMap keeps the pages of a tree in memory.
type pageMap map[uint64][]byte

func (m pageMap) Page(number uint64) []byte          { return m[number] }
func (m pageMap) SetPage(number uint64, page []byte) { m[number] = page }
func (m pageMap) RemovePage(number uint64)           { delete(m, number) }
