package collection

import (
	"encoding/binary"
	"slices"

	"github.com/ringraft/ringraft/tree"
)

// An inline list has a varint, and a cell for each position. The varint is the distance of the first position from the middle. An element
// keeps its position, because that is the cursor of any|page. So LREM leaves gaps. The first and the last cell are no gaps.

// inlineListStart returns the position and the offset of the first cell.
func (c *Call) inlineListStart() (position uint64, at int) {
	distance, n := binary.Varint(c.Inline())
	return middle + uint64(distance), max(n, 0)
}

func appendListStart(b []byte, position uint64) []byte {
	return binary.AppendVarint(b, int64(position-middle))
}

// seekInlineList returns the position and the offset of the element at a rank.
func (c *Call) seekInlineList(rank int) (position uint64, at int) {
	cells := c.Inline()
	for position, at = c.inlineListStart(); at < len(cells); at += cellSize(cells[at]) {
		if cells[at] != gapTag {
			if rank == 0 {
				return position, at
			}
			rank--
		}
		position++
	}
	return position, len(cells)
}

// eachInlineValue yields the elements from rank from up to rank to.
func (c *Call) eachInlineValue(from, to int, backward bool, yield func(element []byte) bool) {
	cells := c.Inline()
	offsets := make([]uint16, 0, maxInlineList)
	for _, at := c.seekInlineList(from); at < len(cells) && len(offsets) < to-from; at += cellSize(cells[at]) {
		if cells[at] != gapTag {
			offsets = append(offsets, uint16(at))
		}
	}
	if backward {
		slices.Reverse(offsets)
	}
	for _, at := range offsets {
		if !yield(c.textOf(cellAt(cells, int(at)))) {
			return
		}
	}
}

// pushInline changes nothing unless the element fits.
func (c *Call) pushInline(element []byte, left bool) (fits bool) {
	size := len(c.Inline())
	if isLong(element) || c.Len() >= maxInlineList || size+len(element) >= maxInlineListBytes {
		return false
	}
	cells := make([]byte, 0, binary.MaxVarintLen64+maxCell)
	switch {
	case c.Len() == 0:
		c.splice(0, 0, appendTextCell(appendListStart(cells, middle), element), 1)
	case left:
		first, at := c.inlineListStart()
		c.splice(0, at, appendTextCell(appendListStart(cells, first-1), element), 1)
	default:
		c.splice(size, size, appendTextCell(cells, element), 1)
	}
	return true
}

// setInlineValue changes nothing unless the element fits.
func (c *Call) setInlineValue(rank int, element []byte) (fits bool) {
	_, from := c.seekInlineList(rank)
	to := skipCell(c.Inline(), from)
	if isLong(element) || len(c.Inline())-(to-from)+len(element) >= maxInlineListBytes {
		return false
	}
	c.splice(from, to, appendTextCell(make([]byte, 0, maxCell), element), 0)
	return true
}

// keepInline removes all elements but those from rank from up to rank to, and the gaps around these.
func (c *Call) keepInline(from, to int) {
	if from == to {
		c.splice(0, len(c.Inline()), nil, -c.Len())
		return
	}
	first, start := c.seekInlineList(from)
	_, last := c.seekInlineList(to - 1)
	c.splice(skipCell(c.Inline(), last), len(c.Inline()), nil, to-c.Len())
	c.splice(0, start, appendListStart(make([]byte, 0, binary.MaxVarintLen64), first), -from)
}

// removeInlineValues removes up to most elements that equal one, and returns their number.
func (c *Call) removeInlineValues(element []byte, most uint64, backward bool) int {
	if isLong(element) {
		return 0
	}
	cells := c.Inline()
	wanted := appendTextCell(make([]byte, 0, maxCell), element)
	matches := make([]int, 0, 8)
	for _, at := c.inlineListStart(); at < len(cells); at += cellSize(cells[at]) {
		if string(cellAt(cells, at)) == string(wanted) {
			matches = append(matches, at)
		}
	}
	n := int(min(uint64(min(len(matches), c.Len())), most))
	if n == 0 {
		return 0
	}
	if backward {
		matches = matches[len(matches)-n:]
	}
	for _, at := range slices.Backward(matches[:n]) { // a change moves the cells behind it
		c.splice(at, at+len(wanted), []byte{gapTag}, -1)
	}
	c.keepInline(0, c.Len())
	return n
}

func (c *Call) inlineListPairs() []tree.Change {
	cells := c.Inline()
	pairs := make([]tree.Change, 0, c.Len())
	for position, at := c.inlineListStart(); at < len(cells); at += cellSize(cells[at]) {
		if cells[at] != gapTag {
			pairs = append(pairs, tree.Change{Key: c.positionKey(position), Value: c.textOf(cellAt(cells, at))})
		}
		position++
	}
	return pairs
}
