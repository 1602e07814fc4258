package records

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/lru"
)

// The marker of a watch goes when something is created at its key, see [op.Hash.WatchKey].

// endWatch leaves a marker past its deadline to the sweep, which may have been here before.
func endWatch(t *Table, key []byte) {
	marker := t.Ref(t.hash.SlotOf(key), t.hash.WatchKey(key))
	if marker.Stamp != 0 && !Past(marker.Deadline, t.Now()) {
		t.change(unwatched, &marker, lru.Item{})
	}
}

// consumeTransient applies an [op.Hash.Transient].
func consumeTransient(t *Table, marker []byte, r op.Record, _ bool) bool {
	if !op.IsTransient(r) {
		return false
	}
	t.Remove(marker)
	t.nextVersion(t.hash.SlotOf(marker))
	t.observers.Watches().NoteWrite(marker, t.feed.Index())
	return true
}
