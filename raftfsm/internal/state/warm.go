package state

import (
	"bytes"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/prefetch"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/records"
)

// warmer fetches the memory of records before they are changed, so that their cache misses overlap. It keeps its slices for their memory.
type warmer struct {
	keys   [][]byte
	places []lru.Place
}

// warmKeys is how many keys are fetched together.
const warmKeys = 32

// commands fetches the records that the first commands name. It returns how many commands these are.
func (w *warmer) commands(t *records.Table, commands []op.Command) (n int) {
	keys := reuse.Empty(w.keys)
	for ; n < len(commands) && len(keys) < warmKeys; n++ {
		keys = t.Hash().AppendKeys(keys, commands[n].Op)
	}
	w.fetch(t, keys)
	clear(keys) // they alias the log's data
	w.keys = keys
	return n
}

// ahead is for a loop that is about to change the i-th of some keys.
func (w *warmer) ahead(t *records.Table, keys [][]byte, i int) {
	if i%warmKeys == 0 && i < len(keys) {
		w.fetch(t, keys[i:min(i+warmKeys, len(keys))])
	}
}

func (w *warmer) fetch(t *records.Table, keys [][]byte) {
	w.places = reuse.Empty(w.places)
	for i, key := range keys {
		if i == 0 || !bytes.Equal(key, keys[i-1]) {
			slot := t.Hash().SlotOf(key)
			prefetch.Value(&t.Versions()[slot])
			w.places = append(w.places, lru.Place{Slot: slot, Key: key})
		}
	}
	t.Cache().Warm(w.places)
	clear(w.places)
}
