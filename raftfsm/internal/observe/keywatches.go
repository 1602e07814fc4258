package observe

import (
	"slices"
	"sync"
	"sync/atomic"
)

// KeyWatches are the watches of absent keys at this replica. Like the feed, they are in no snapshot and no digest.
type KeyWatches struct {
	count atomic.Int64 // every write reads it

	mu       sync.Mutex
	byMarker map[string][]*KeyWatch // by op.WatchKey
}

// KeyWatch notices the writes of one key.
type KeyWatch struct {
	all    *KeyWatches
	marker string

	// The lock of the state machine guards these.
	written uint64
	missed  bool
}

// Add begins a watch. marker is the op.WatchKey of its key.
func (all *KeyWatches) Add(marker []byte) *KeyWatch {
	w := &KeyWatch{all: all, marker: string(marker)}
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.byMarker == nil {
		all.byMarker = map[string][]*KeyWatch{}
	}
	all.byMarker[w.marker] = append(all.byMarker[w.marker], w)
	all.count.Add(1)
	return w
}

// Any reports whether there is a watch.
func (all *KeyWatches) Any() bool { return all.count.Load() > 0 }

// Written returns the index of the last write, or 0. missed says that a snapshot may have hidden one.
func (w *KeyWatch) Written() (index uint64, missed bool) { return w.written, w.missed }

func (w *KeyWatch) Close() {
	w.all.mu.Lock()
	defer w.all.mu.Unlock()
	rest := slices.DeleteFunc(w.all.byMarker[w.marker], func(other *KeyWatch) bool { return other == w })
	w.all.byMarker[w.marker] = rest
	if len(rest) == 0 {
		delete(w.all.byMarker, w.marker)
	}
	w.all.count.Add(-1)
}

func (all *KeyWatches) NoteWrite(marker []byte, index uint64) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, w := range all.byMarker[string(marker)] {
		w.written = index
	}
}

// noteGap is called when the state changes without entries.
func (all *KeyWatches) noteGap() {
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, watches := range all.byMarker { // any order: all get the same
		for _, w := range watches {
			w.missed = true
		}
	}
}
