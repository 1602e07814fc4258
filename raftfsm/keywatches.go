package raftfsm

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/lru"
)

// keyWatches are the watches of absent keys at this replica. Like the feed, they are in no snapshot and no digest.
type keyWatches struct {
	count atomic.Int64 // every write reads it

	mu       sync.Mutex
	byMarker map[string][]*keyWatch // by op.WatchKey
}

type keyWatch struct {
	fsm    *FSM
	all    *keyWatches
	key    []byte
	marker string

	// The lock of the state machine guards these.
	written uint64
	missed  bool
}

// WatchKey notices the writes of a key from now on. It keeps the key's memory.
func (f *FSM) WatchKey(key []byte) op.KeyWatch {
	f.mu.RLock()
	defer f.mu.RUnlock()
	all := &f.state.records.feed.watches
	w := &keyWatch{fsm: f, all: all, key: key, marker: string(f.state.slotHash.WatchKey(key))}
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.byMarker == nil {
		all.byMarker = map[string][]*keyWatch{}
	}
	all.byMarker[w.marker] = append(all.byMarker[w.marker], w)
	all.count.Add(1)
	return w
}

func (w *keyWatch) Status(ctx context.Context, applied uint64) (written, nextVersion uint64, complete bool) {
	if err := w.fsm.Wait(ctx, applied); err != nil {
		return 0, 0, false
	}
	for {
		written, nextVersion, complete, released := w.tryStatus()
		if released == nil {
			return written, nextVersion, complete
		}
		select {
		case <-released:
		case <-ctx.Done():
			return 0, 0, false
		}
	}
}

// tryStatus returns the status, or a channel to wait on while a prepared transaction writes the key. Its client may have the reply already.
func (w *keyWatch) tryStatus() (written, nextVersion uint64, complete bool, released <-chan struct{}) {
	w.fsm.mu.RLock()
	defer w.fsm.mu.RUnlock()
	if w.fsm.hidesKey(w.key, AllPrepared) {
		return 0, 0, false, w.fsm.released
	}
	s := w.fsm.state
	slot := s.slotHash.SlotOf(w.key)
	return w.written, s.LastVersion(slot) + 1, !w.missed && s.records.owned.serves(slot), nil
}

func (w *keyWatch) Close() {
	w.all.mu.Lock()
	defer w.all.mu.Unlock()
	rest := slices.DeleteFunc(w.all.byMarker[w.marker], func(other *keyWatch) bool { return other == w })
	w.all.byMarker[w.marker] = rest
	if len(rest) == 0 {
		delete(w.all.byMarker, w.marker)
	}
	w.all.count.Add(-1)
}

func (all *keyWatches) noteWrite(marker []byte, index uint64) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, w := range all.byMarker[string(marker)] {
		w.written = index
	}
}

// noteGap is called when the state changes without entries.
func (all *keyWatches) noteGap() {
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, watches := range all.byMarker { // any order: all get the same
		for _, w := range watches {
			w.missed = true
		}
	}
}

// notifyWatches reports the creation or deletion of a key.
func (rs *records) notifyWatches(why cause, old *lru.Ref) {
	created := why == stored && old.Stamp == 0
	if (created || why == removed) && rs.feed.watches.count.Load() > 0 {
		rs.feed.watches.noteWrite(rs.slotHash.WatchKey(old.Key), rs.feed.Index())
	}
}

// applyTransient applies an op.Transient.
func (s *state) applyTransient(marker []byte) {
	s.Remove(marker)
	s.records.nextVersion(s.slotHash.SlotOf(marker))
	s.records.feed.watches.noteWrite(marker, s.records.feed.Index())
}
