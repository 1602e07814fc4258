package archive

import (
	"bytes"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/op"
)

// mostEarlierBytes bounds the pages of a lastLook. A larger change is reported without its details.
const mostEarlierBytes = 16 << 20

// lastLook is a collection as a keyWatch saw it last. It has the root, and the pages that have changed since. The others are still in the
// replayed state. The zero value has no collection.
type lastLook struct {
	op.EarlierState
	prefix []byte // of the keys of all pages in its slot
	id     uint64
	paged  bool
	room   int64 // bytes, for more pages
}

// newLastLook begins at the present record of a key.
func newLastLook(slot uint16, rec op.Record, room int64) lastLook {
	if !rec.Tree || rec.IsPagedString() {
		return lastLook{}
	}
	l := lastLook{prefix: op.AttachedKey(slot, op.PageKind, nil), room: room}
	l.Root = bytes.Clone(rec.Value)
	l.Pages = map[string][]byte{}
	l.id, l.paged = op.PagedID(rec.Value)
	return l
}

// notePage is called before any page of the group changes.
func (l *lastLook) notePage(key, old []byte) {
	if !l.paged || op.PageOwner(key) != l.id || !bytes.HasPrefix(key, l.prefix) {
		return
	}
	if _, noted := l.Pages[string(key)]; noted {
		return
	}
	l.room -= int64(len(key) + len(old))
	if l.room < 0 {
		*l = lastLook{}
		return
	}
	l.Pages[string(key)] = bytes.Clone(old)
}

// difference returns nil unless the key was a collection, and still has that type.
func (l *lastLook) difference(v op.View, key []byte, wallOffset int64) *collection.Difference {
	d, ok := l.Difference(v, key, wallOffset)
	if !ok {
		return nil
	}
	return &d
}

// largestPage returns the bytes of the largest page that has changed.
func (l *lastLook) largestPage(v op.View) (size int) {
	for key, old := range l.Pages {
		page, _ := v.Lookup([]byte(key))
		size = max(size, len(old), len(page.Value))
	}
	return size
}
