package collection

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sort"
)

// This file has the steps of commands on an inline sorted set. See inline.go.

// seekInline returns the rank and offset of the first element that is not less than a score and a member. See orderedBits for score.
func (c *Call) seekInline(score uint64, member []byte) (rank, at int) {
	offsets := c.inlineOffsets(make([]uint16, 0, smallSet), c.Len())
	rank = sort.Search(len(offsets), func(i int) bool {
		e := c.inlineElementAt(int(offsets[i]))
		other := orderedBits(e.value.score())
		return other > score || other == score && bytes.Compare(c.textOf(e.name), member) >= 0
	})
	if rank == len(offsets) {
		return rank, len(c.Inline())
	}
	return rank, int(offsets[rank])
}

// inlineRankOf is rankOf for an inline sorted set.
func (c *Call) inlineRankOf(key []byte) int {
	rank, _ := c.seekInline(binary.BigEndian.Uint64(key[1:]), key[scoredHead:])
	return rank
}

// setInlineScore changes nothing unless the member fits.
func (c *Call) setInlineScore(member []byte, score float64) (fits bool) {
	if isLong(member) {
		return false
	}
	old, found := c.findInline(member)
	if !found && c.Len() >= smallSet {
		return false
	}
	if found {
		c.splice(old.from, old.to, nil, -1)
	}
	_, at := c.seekInline(orderedBits(score), member)
	c.splice(at, at, appendScoreCell(appendTextCell(make([]byte, 0, 2*maxCell), member), score), 1)
	return true
}

// inlineScoredAt is scoredAt for an inline sorted set.
func (c *Call) inlineScoredAt(rank int) (key []byte) {
	offsets := c.inlineOffsets(make([]uint16, 0, smallSet), rank+1)
	e := c.inlineElementAt(int(offsets[rank]))
	return c.scoredKey(c.pairValue(e), c.textOf(e.name))
}

// addInlineScored adds the members from rank from up to rank to to the answer.
func (c *Call) addInlineScored(from, to int, reverse, scores bool) {
	offsets := c.inlineOffsets(make([]uint16, 0, smallSet), to)[from:]
	if reverse {
		slices.Reverse(offsets)
	}
	for _, at := range offsets {
		e := c.inlineElementAt(int(at))
		c.add(c.textOf(e.name))
		if scores {
			c.add(appendScore(e.value.score()))
		}
	}
}
