package collection

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/internal/data/tree"
)

// A large command that creates a set or sorted set sorts the positions of its members, and appends their pairs to the tree in batches.
// That takes 8 bytes per member, where a bulk (bulk.go) takes some hundred. It needs [Call.AnyLayout] too.

const (
	// loadLeast is from how many members on a new collection is loaded. It is too large to keep their order of arrival.
	loadLeast = 1024
	// A batch is full with loadPairs, or with loadBytes of keys.
	loadPairs = 1024
	loadBytes = 256 << 10
)

// loads reports whether a command with so many members creates its collection by a load.
func (c *Call) loads(members int) bool {
	return members >= loadLeast && c.Len() == 0 && c.bulky(members)
}

// position is that of a member among the members of a command.
type position struct {
	hash  uint32 // see elementKey
	index uint32
}

// distinctPositions returns the last position of each of n members, in the order of their keys.
func distinctPositions(n int, member func(index uint32) []byte) []position {
	all := make([]position, n)
	for i := range uint32(n) {
		all[i] = position{uint32(xxhash.Sum64(member(i)) >> 32), i}
	}
	slices.SortFunc(all, func(a, b position) int {
		if a.hash != b.hash {
			return cmp.Compare(a.hash, b.hash)
		}
		return cmp.Or(bytes.Compare(member(a.index), member(b.index)), cmp.Compare(b.index, a.index))
	})
	return slices.CompactFunc(all, func(a, b position) bool { return a.hash == b.hash && bytes.Equal(member(a.index), member(b.index)) })
}

// appendPairs puts a pair for each position. Their keys must ascend.
func (c *Call) appendPairs(all []position, pair func(index uint32) tree.Change) {
	c.changed = true
	batch := make([]tree.Change, 0, loadPairs)
	for len(all) > 0 {
		size := 0
		for len(all) > 0 && len(batch) < loadPairs && size < loadBytes {
			change := pair(all[0].index)
			batch = append(batch, change)
			size += len(change.Key)
			all = all[1:]
		}
		c.Apply(batch)
		batch = batch[:0] // not overwritten: its keys stay valid
	}
}

// load is SADD for an empty set.
func (s set) load(members [][]byte) {
	all := distinctPositions(len(members), func(i uint32) []byte { return members[i] })
	s.appendPairs(all, func(i uint32) tree.Change { return tree.Change{Key: s.memberKey(members[i])} })
	s.number(len(all))
}

// load is ZADD without options for an empty sorted set. args has a score before each member.
func (z sortedSet) load(scores []float64, args [][]byte) {
	member := func(i uint32) []byte { return args[2*i+1] }
	ordered := func(i uint32) []byte { return appendOrdered(z.Scratch(8), scores[i]) }
	all := distinctPositions(len(scores), member)
	z.appendPairs(all, func(i uint32) tree.Change { return tree.Change{Key: z.memberKey(member(i)), Value: ordered(i)} })
	slices.SortFunc(all, func(a, b position) int {
		order := cmp.Compare(orderedBits(scores[a.index]), orderedBits(scores[b.index]))
		if order != 0 {
			return order
		}
		return bytes.Compare(member(a.index), member(b.index))
	})
	z.appendPairs(all, func(i uint32) tree.Change { return tree.Change{Key: z.scoredKey(ordered(i), member(i))} })
	z.number(len(all))
}
