package tree

import "encoding/binary"

// A tree can hold a few elements inline: as bytes in its user's format, instead of pairs. It is then encoded as inlineMark, the number of
// elements, and the bytes. It has no pages, note, flag or label.

// inlineMark is the first byte of such a tree. In any other tree, that byte has the size of the pages.
const inlineMark = 0

// Inline returns what SetInline has stored, or nil.
func (t *Tree) Inline() []byte { return t.inline }

// InlineOf is [Tree.Inline] for an encoded tree.
func InlineOf(encoded []byte) []byte {
	if len(encoded) < 2 || encoded[0] != inlineMark {
		return nil
	}
	count, n := binary.Uvarint(encoded[1:])
	if count == 0 {
		return nil
	}
	return encoded[1+n:]
}

// SetInline stores n elements in a tree without pairs. The tree keeps their memory, and does not look at them. With n = 0, the tree
// is empty again, and can take pairs.
func (t *Tree) SetInline(elements []byte, n int) {
	t.inline = elements
	t.count = n
	t.uncounted = false
	if n == 0 {
		t.inline = nil
	}
}

// openInline reads what follows inlineMark. An element has at least one byte, which bounds a damaged count.
func (t *Tree) openInline(encoded []byte) {
	count, n := binary.Uvarint(encoded)
	elements := encoded[max(n, 0):]
	t.SetInline(elements, int(min(count, uint64(len(elements)))))
}

func (t *Tree) appendInline(b []byte) []byte {
	b = binary.AppendUvarint(append(b, inlineMark), uint64(t.count))
	return append(b, t.inline...)
}
