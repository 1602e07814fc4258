package tracking

import (
	"maps"
	"slices"

	"github.com/ringraft/ringraft/op"
)

// A client is told of its own writes behind their answers, and with NOLOOP not at all. The node often hears of a change before the answer
// is there. Then it holds the message. The version of a change says who has made it.

// ownWrite is what a client has written at a key.
type ownWrite struct {
	open     int      // commands without an answer
	held     []uint64 // versions of the changes that came meanwhile
	versions []uint64 // with NOLOOP: of the last writes with an answer
}

// If a client has more own writes than these, it is told earlier, and of some of them in spite of NOLOOP.
const (
	MaxOwnWrites   = 1024 // keys
	maxOwnVersions = 16   // of each
)

// holds reports whether the client must not be told of a change, or not yet.
func (t *Client) holds(e *op.Event) bool {
	w := t.writes[string(e.Key)]
	switch {
	case w == nil:
		return false
	case slices.Contains(w.versions, e.Version), slices.Contains(w.held, e.Version):
		return true
	case w.open > 0 && len(w.held) < maxOwnVersions:
		w.held = append(w.held, e.Version)
		return true
	}
	return false
}

// Writing is called before the client writes.
func (x *Table) Writing(t *Client, keys [][]byte) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if len(t.writes)+len(keys) > MaxOwnWrites {
		maps.DeleteFunc(t.writes, func(key string, w *ownWrite) bool {
			if w.open == 0 {
				t.hold(-keptCost - len(key))
			}
			return w.open == 0
		})
	}
	for _, key := range keys {
		if t.writes[string(key)] == nil {
			t.writes[string(key)] = new(ownWrite)
			t.hold(keptCost + len(key))
		}
		t.writes[string(key)].open++
	}
}

// Wrote is called when the answer is on its way. written has the versions of the writes, as far as they are known.
func (x *Table) Wrote(t *Client, keys [][]byte, written []Read) {
	x.mu.Lock()
	if _, on := x.clients[t]; !on {
		x.mu.Unlock()
		return
	}
	for _, s := range written {
		if w := t.writes[string(s.Key)]; w != nil && t.NoLoop && s.Version != 0 {
			w.versions = append(w.versions[max(0, len(w.versions)-maxOwnVersions+1):], s.Version)
		}
	}
	var changed [][]byte
	for _, key := range keys {
		w := t.writes[string(key)]
		w.open--
		w.held = slices.DeleteFunc(w.held, func(version uint64) bool { return slices.Contains(w.versions, version) })
		if w.open > 0 || len(w.held) == 0 {
			continue
		}
		w.held = nil
		changed = append(changed, x.namesOf(key)...)
		x.forget(t, string(key))
	}
	m := t.message(changed)
	x.mu.Unlock()
	m.send()
}
