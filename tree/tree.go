package tree

import (
	"bytes"
	"encoding/binary"
)

// Pages keeps the pages of a tree but for the root. What Page returns must stay as it is for as long as the tree is used,
// also when the page has another content later, or is removed.
type Pages interface {
	Page(number uint64) []byte
	SetPage(number uint64, page []byte)
	RemovePage(number uint64)
}

// Tree is a sorted map. Its keys may have any bytes, its values too.
type Tree struct {
	head
	root  page
	pages Pages
	grown int // by how many pairs the present change makes the tree larger

	uncounted bool // count is unknown: most reads do not need it
}

// Len returns the number of pairs.
func (t *Tree) Len() int {
	if t.uncounted {
		t.count, t.uncounted = t.root.count(t.levels), false
	}
	return t.count
}

// First returns the least key, nil if there are no pairs.
func (t *Tree) First() []byte {
	p := t.root
	for range t.levels {
		p = t.pages.Page(readChild(p.read(0)).number)
	}
	return p.read(0).key
}

// Get returns the value at key.
func (t *Tree) Get(key []byte) (value []byte, found bool) {
	p := t.root
	for range t.levels {
		p = t.pages.Page(readChild(p.under(key)).number)
	}
	r, _, found := p.seek(key)
	if !found {
		return nil, false
	}
	return r.value, true
}

// Put stores a value at key, and returns the old one.
func (t *Tree) Put(key, value []byte) (old []byte, replaced bool) {
	t.change(key, func(p page) (next page, changed int) {
		r, _, found := p.seek(key)
		if replaced = found; !found {
			r.to, r.value = r.from, nil
			t.grown = 1
		}
		old = r.value
		return p.replace(r.from, r.to, appendPair(nil, key, value)), r.from
	})
	return old, replaced
}

// Delete removes the pair at key, and returns its value.
func (t *Tree) Delete(key []byte) (old []byte, existed bool) {
	if old, existed = t.Get(key); !existed {
		return nil, false
	}
	t.change(key, func(p page) (page, int) {
		r, _, _ := p.seek(key)
		t.grown = -1
		return p.replace(r.from, r.to, nil), -1
	})
	return old, true
}

// leastChildren is the least number of pages below an inner one after it was divided, even if their keys are long: with one,
// a level would have as many pages as the one below.
const leastChildren = 2

// child is what an inner page tells of a page below it.
type child struct {
	pair
	number uint64
	count  int // of pairs in the leaves below
}

func readChild(r pair) child {
	number, n := binary.Uvarint(r.value)
	count, _ := binary.Uvarint(r.value[max(n, 0):])
	return child{r, number, int(count)}
}

func appendChild(p page, key []byte, number uint64, count int) page {
	var value [2 * binary.MaxVarintLen64]byte
	return appendPair(p, key, binary.AppendUvarint(binary.AppendUvarint(value[:0], number), uint64(count)))
}

// child returns the page below that has key, or would have it, and the number of pairs in the leaves in front of it.
func (p page) child(key []byte) (c child, before int) {
	for r := range p.pairs() {
		if r.from > 0 {
			if bytes.Compare(r.key, key) > 0 {
				break
			}
			before += c.count
		}
		c = readChild(r)
	}
	return c, before
}

// under returns the pair that tells of the same page. It is faster, since it does not count.
func (p page) under(key []byte) (r pair) {
	r = p.read(0)
	for r.to < len(p) {
		next := p.read(r.to)
		if bytes.Compare(next.key, key) > 0 {
			break
		}
		r = next
	}
	return r
}

// count returns the number of pairs in the leaves of a page at a level; that of leaves is 0.
func (p page) count(level int) (n int) {
	if level == 0 {
		return p.len()
	}
	for r := range p.pairs() {
		n += readChild(r).count
	}
	return n
}

// change edits the leaf that has key, or would have it, and whatever stands above it. edit sets grown.
func (t *Tree) change(key []byte, edit func(page) (next page, changed int)) {
	t.changeLeaf(key, func(p page, _ []byte) []page {
		next, changed := edit(p)
		if len(next) == 0 {
			return nil
		}
		return next.split(t.bound(), changed, 1)
	})
}

// changeLeaf does the same. edit also gets the first key of the next leaf, nil if there is none. It returns the pages that take the
// place of the leaf.
func (t *Tree) changeLeaf(key []byte, edit func(p page, end []byte) []page) {
	t.grown = 0
	before := t.Len()
	parts := t.edit(t.root, t.levels, key, nil, edit)
	for len(parts) > 1 { // a new root above them
		t.root = nil
		for _, p := range parts {
			t.root = appendChild(t.root, p.read(0).key, t.add(p), p.count(t.levels))
		}
		t.levels++
		parts = t.root.split(t.bound(), -1, leastChildren)
	}
	t.root = nil
	if len(parts) == 1 {
		t.root = parts[0]
	}
	t.lower()
	t.count = before + t.grown
}

// lower takes levels away that have a single page, and nothing above it.
func (t *Tree) lower() {
	if len(t.root) == 0 {
		t.levels = 0
	}
	for t.levels > 0 && t.root.read(0).to == len(t.root) {
		only := readChild(t.root.read(0))
		t.root = t.pages.Page(only.number)
		t.pages.RemovePage(only.number)
		t.levels--
	}
}

func (t *Tree) add(p page) (number uint64) {
	t.next++
	t.pages.SetPage(t.next, p)
	return t.next
}

// edit changes a leaf below a page, or the page itself if it is one. It returns the pages that take its place: none if
// nothing is left, several if it has grown too large.
func (t *Tree) edit(p page, level int, key, end []byte, leaf func(p page, end []byte) []page) []page {
	if level == 0 {
		return leaf(p, end)
	}
	c := readChild(p.under(key))
	if c.to < len(p) {
		end = p.read(c.to).key
	}
	var by page
	before := page(t.pages.Page(c.number))
	parts := t.edit(before, level-1, key, end, leaf)
	for i, part := range parts {
		number, first, count := c.number, c.key, c.count+t.grown
		if len(parts) > 1 {
			count = part.count(level - 1)
		}
		if i == 0 {
			t.pages.SetPage(number, part)
		} else {
			number, first = t.add(part), part.read(0).key
		}
		by = appendChild(by, first, number, count)
	}
	if len(by) == 0 {
		t.pages.RemovePage(c.number)
	}
	p = p.replace(c.from, c.to, by)
	if len(p) == 0 {
		return nil
	}
	if len(parts) == 1 && len(parts[0]) < min(len(before), t.bound()/4) {
		p = t.join(p, level, c.from)
	}
	return p.split(t.bound(), c.from, leastChildren)
}

// join puts the page of which p tells at from, which has become small, and a neighbour into one page if they fit.
func (t *Tree) join(p page, level, from int) page {
	small := readChild(p.read(from))
	left, right := small, small
	if small.to < len(p) {
		right = readChild(p.read(small.to))
	} else {
		for r := range p.pairs() {
			if r.to == small.from {
				left = readChild(r)
			}
		}
	}
	if left.number == right.number {
		return p
	}
	first, second := page(t.pages.Page(left.number)), page(t.pages.Page(right.number))
	if level > 1 { // the first key of an inner page counts for nothing there, but does in the middle of one
		c := readChild(second.read(0))
		second = second.replace(c.from, c.to, appendChild(nil, right.key, c.number, c.count))
	}
	if len(first)+len(second) > t.bound()/4*3 {
		return p
	}
	joined := first.replace(len(first), len(first), second)
	t.pages.SetPage(left.number, joined)
	t.pages.RemovePage(right.number)
	return p.replace(left.from, right.to, appendChild(nil, left.key, left.number, left.count+right.count))
}

// HasPages reports whether there are pages beside the root.
func (t *Tree) HasPages() bool { return t.levels > 0 }

// DropFirst removes all pairs of the first leaf.
func (t *Tree) DropFirst() {
	t.change(nil, func(p page) (page, int) {
		t.grown = -p.len()
		return nil, -1
	})
}
