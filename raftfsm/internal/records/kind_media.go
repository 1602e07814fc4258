package records

import (
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/flushmark"
)

// A media type is attached to the key of its value. Under rules, it is not evicted alone.

// mediaOf returns the key of the media type that must go with a record, or nil.
func mediaOf(t *Table, why cause, old lru.Ref) []byte {
	if why != moved && t.Flushed(old.Key, &old.Item) {
		return flushedMediaOf(t, &old)
	}
	if !t.partitions.Ruled() || old.Kind > lru.OwnKinds || why != evicted && why != removed {
		return nil
	}
	return t.hash.MediaKey(old.Key)
}

// flushedMediaOf spares a media type that is newer than the flush. That one belongs to the next value.
func flushedMediaOf(t *Table, old *lru.Ref) []byte {
	class, _ := flushmark.ClassOf(old.Key, old.Kind)
	stamps := &t.flushes.mark.Stamps
	if stamps[class] <= stamps[flushmark.MediaClass] {
		return nil
	}
	media := t.Ref(old.Slot, t.hash.MediaKey(old.Key))
	if media.Stamp > stamps[class] {
		return nil
	}
	return media.Key
}
