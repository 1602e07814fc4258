package tree

// An inner page needs only so much of a key as tells two pages apart. Keys that begin with a hash need a few bytes. The inner pages of
// such a tree can have half the size, and still more children, so a change copies and hashes less. All releases can read these pages.
// Replicas must make the same ones, so any change of these rules needs a feature level.

// overlongKey is more bytes than a key can have below feature level 56. Each write would copy such a key if it were in the root.
const overlongKey = 17 << 20

// ShortenInnerPages lets the tree make short keys for inner pages, and divide these pages earlier, until [Tree.Reopen].
func (t *Tree) ShortenInnerPages() { t.shortInner = true }

// boundAt returns the bound of the pages at a level. Leaves have level 0.
func (t *Tree) boundAt(level int) int {
	if t.shortInner && level > 0 {
		return t.bound() / 2
	}
	return t.bound()
}

// separator returns the key in an inner page for parts[i], which are neighbouring pages at a level.
func (t *Tree) separator(parts []page, i, level int) []byte {
	first := t.scratch.firstKey(parts[i])
	if t.shortInner && i == 0 && len(first) > overlongKey {
		return nil // no search reads the first key of a page
	}
	if !t.shortInner || level > 0 || i == 0 {
		return first
	}
	before := parts[i-1][parts[i-1].start():]
	last := t.scratch.wholeKey(parts[i-1], before.read(before.last()).key)
	shared := 0
	for shared < len(last) && shared < len(first) && last[shared] == first[shared] {
		shared++
	}
	return first[:min(shared+1, len(first))]
}
