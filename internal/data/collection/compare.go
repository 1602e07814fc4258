package collection

import (
	"bytes"
	"iter"
	"strconv"
)

// This file finds what differs between two states of a collection. It reads only the pages that have changed.

// The parts of a collection that a [Change] can concern, with their rows.
const (
	OfElement  = "element"  // [field, value], [member], [member, score], [element], or [id, field, value, …]
	OfDeadline = "deadline" // [field, deadline in ms since the Unix epoch]
	OfGroup    = "group"    // [consumer group, last delivered id]
	OfPending  = "pending"  // [consumer group, id, deliveries]
)

// Change is something that was added, removed or changed. The row of a state that lacks it is nil.
type Change struct {
	Of       string
	Index    int // of a list's element: in the new state, unless it was removed
	Old, New [][]byte
}

// Difference has the changes between two states of a collection.
type Difference struct {
	Changes []Change // the first ones
	Total   int      // of all changes
	Len     int      // of the new state, in elements
}

// A [Difference] lists changes until it has listedChanges or listedBytes.
const (
	listedChanges = 1000
	listedBytes   = 1 << 20
)

// Compare returns the difference between two collections of one type. pages has the numbers of all pages that differ, each once.
func Compare(before, after *Call, pages []uint64) Difference {
	c := comparison{before: comparedState{before, before.inlined()}, after: comparedState{after, after.inlined()}, pages: pages}
	before.readExpanded(func() { after.readExpanded(c.run) })
	return c.found
}

type comparison struct {
	before, after comparedState
	pages         []uint64

	found Difference
	bytes int // of found
}

type comparedState struct {
	*Call
	expanded bool // so its pages are not the stored ones
}

func (s comparedState) pairsIn(pages []uint64) iter.Seq2[[]byte, []byte] {
	if s.expanded {
		return s.Range(0, s.Len())
	}
	return s.PairsIn(pages)
}

func (c *comparison) run() {
	c.found.Len = c.after.elements()
	for key, old := range c.before.pairsIn(c.pages) {
		value, stays := c.after.Get(key)
		if !stays || !bytes.Equal(old, value) {
			c.add(key)
		}
	}
	for key := range c.after.pairsIn(c.pages) {
		_, existed := c.before.Get(key)
		if !existed {
			c.add(key)
		}
	}
}

// add counts a pair that differs, unless another pair tells the same.
func (c *comparison) add(key []byte) {
	change := Change{Of: c.after.partOf(key)}
	if change.Of == "" || change.Of == OfDeadline && !c.after.hash().hasFieldOf(key) {
		return
	}
	c.found.Total++
	if len(c.found.Changes) == listedChanges || c.bytes >= listedBytes {
		return
	}
	change.Old = c.keep(c.before.rowAt(key))
	change.New = c.keep(c.after.rowAt(key))
	switch {
	case c.after.Type != List:
	case change.New != nil:
		change.Index, _ = c.after.Rank(key)
	default:
		change.Index, _ = c.before.Rank(key)
	}
	c.found.Changes = append(c.found.Changes, change)
}

// keep replaces the strings of a row by copies.
func (c *comparison) keep(row [][]byte) [][]byte {
	for i, text := range row {
		row[i] = append([]byte{}, text...)
		c.bytes += len(text)
	}
	return row
}

func (c *Call) elements() int {
	switch c.Type {
	case Hash:
		return c.hash().fields()
	case Sorted:
		return c.sortedSet().members()
	case Stream:
		return c.stream().entries()
	}
	return c.Len()
}

// partOf returns what a pair stands for. It returns "" for indexes and counts.
func (c *Call) partOf(key []byte) string {
	if len(key) == 0 {
		return ""
	}
	switch letter := key[0]; {
	case letter == 'f', letter == 'm', letter == 'e', letter == 's' && c.Type == Stream:
		return OfElement
	case letter == 't':
		return OfDeadline
	case letter == 'g':
		return OfGroup
	case letter == 'p':
		return OfPending
	}
	return ""
}

func nameIn(key []byte) []byte { return key[min(elementHead, len(key)):] }

// rowAt returns nil if there is no such pair.
func (c *Call) rowAt(key []byte) [][]byte {
	value, found := c.Get(key)
	if !found {
		return nil
	}
	switch c.partOf(key) {
	case OfDeadline:
		return [][]byte{nameIn(key), strconv.AppendInt(nil, int64(wordAt(value, 0))+c.WallOffset, 10)}
	case OfGroup:
		return [][]byte{key[1:], groupOf(key[1:], value).last.text()}
	case OfPending:
		p := pendingOf(pendingID(key), value)
		return [][]byte{c.stream().nameOfGroup(wordAt(key, 1)), p.id.text(), strconv.AppendInt(nil, p.times, 10)}
	}
	return c.elementRow(key, value)
}

func (c *Call) elementRow(key, value []byte) [][]byte {
	switch c.Type {
	case Hash:
		return [][]byte{nameIn(key), value}
	case Set:
		return [][]byte{nameIn(key)}
	case Sorted:
		return [][]byte{nameIn(key), appendScore(scoreOf(value))}
	case List:
		return [][]byte{value}
	}
	row := [][]byte{idAt(key[1:]).text()}
	fields, _ := Lists(c.stream().appendFields(nil, value)).([]any)
	for _, field := range fields {
		text, _ := field.([]byte)
		row = append(row, text)
	}
	return row
}
