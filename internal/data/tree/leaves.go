package tree

import (
	"bytes"
	"iter"
	"slices"
)

// PairsIn returns the pairs in some pages, in the order of their keys. It passes over pages that are no leaves of the tree. A tree
// without pages returns all its pairs. The numbers must differ.
func (t *Tree) PairsIn(numbers []uint64) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		for _, l := range t.leavesAmong(numbers) {
			more := t.walkFrom(l.page, nil, 0, l.first, yield)
			if !more {
				return
			}
		}
	}
}

// keyedLeaf is a leaf with its first key.
type keyedLeaf struct {
	first []byte
	page  page
}

func (t *Tree) leavesAmong(numbers []uint64) (leaves []keyedLeaf) {
	if t.levels == 0 {
		return []keyedLeaf{{nil, t.root}}
	}
	for _, number := range numbers {
		p := page(t.pages.Page(number))
		if len(p) == 0 {
			continue
		}
		first := t.scratch.firstKey(p)
		if t.leafOf(first) == number {
			leaves = append(leaves, keyedLeaf{first, p})
		}
	}
	slices.SortFunc(leaves, func(a, b keyedLeaf) int { return bytes.Compare(a.first, b.first) })
	return leaves
}

// leafOf returns the number of the leaf that would have a key.
func (t *Tree) leafOf(key []byte) (number uint64) {
	p := t.root
	for range t.levels {
		_, number = p.under(key)
		p = t.pages.Page(number)
	}
	return number
}
