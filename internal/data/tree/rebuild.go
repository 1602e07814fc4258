package tree

// RebuildInnerPages replaces the root and all other inner pages. Each new page is within the bound, or has only one key. Writes can
// leave three keys of any length in an inner page. The leaves do not change.
func (t *Tree) RebuildInnerPages() {
	if t.levels == 0 {
		return
	}
	children := t.detachLeaves(nil, t.root, nil, t.levels)
	for t.levels = 1; ; t.levels++ {
		root, taken := t.innerPage(children)
		if taken == len(children) {
			t.root = root
			return
		}
		children = t.addParents(children)
	}
}

// detachLeaves removes the inner pages below p, and appends the leaves below p to leaves. No key below p is less than lowerBound.
func (t *Tree) detachLeaves(leaves []child, p page, lowerBound []byte, level int) []child {
	for r := range p.pairs() {
		c := readChild(r)
		if r.from == 0 {
			c.key = lowerBound
		}
		if level == 1 {
			leaves = append(leaves, c)
			continue
		}
		below := t.pages.Page(c.number)
		t.pages.RemovePage(c.number)
		leaves = t.detachLeaves(leaves, below, c.key, level-1)
	}
	return leaves
}

// addParents stores one level of inner pages above children.
func (t *Tree) addParents(children []child) (parents []child) {
	for len(children) > 0 {
		p, taken := t.innerPage(children)
		parents = append(parents, child{pair: pair{key: children[0].key}, number: t.add(p), count: p.count(t.levels)})
		children = children[taken:]
	}
	return parents
}

// innerPage returns a page for the first children. It omits the first key, which no search reads.
func (t *Tree) innerPage(children []child) (p page, taken int) {
	for i, c := range children {
		if i == 0 {
			c.key = nil
		}
		longer := appendChild(p, c.key, c.number, c.count)
		if i >= leastChildren && len(longer) > t.bound() {
			return p, i
		}
		p = longer
	}
	return p, len(children)
}
