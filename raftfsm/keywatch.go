package raftfsm

import (
	"context"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/raftfsm/internal/observe"
)

// keyWatch is the watch of an absent key at this replica.
type keyWatch struct {
	*observe.KeyWatch
	fsm *FSM
	key []byte
}

// WatchKey notices the writes of a key from now on. It keeps the key's memory.
func (f *Reads) WatchKey(key []byte) op.KeyWatch {
	f.mu.RLock()
	defer f.mu.RUnlock()
	t := f.state.Records()
	return &keyWatch{KeyWatch: t.Observers().Watches().Add(t.Hash().WatchKey(key)), fsm: (*FSM)(f), key: key}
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
	if w.fsm.Reads().hidesKey(w.key, AllPrepared) {
		return 0, 0, false, w.fsm.released
	}
	s := w.fsm.state
	slot := s.Records().Hash().SlotOf(w.key)
	written, missed := w.Written()
	return written, s.LastVersion(slot) + 1, !missed && s.Records().Owned().Serves(slot), nil
}
