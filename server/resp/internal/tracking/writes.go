package tracking

import (
	"maps"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/op"
)

// A client is told of its own writes right behind their answers, and with NOLOOP not at all. A library answers the program's next read
// from its cache, so that message cannot wait until the node hears of the change. If the node hears of it before the answer is there,
// it holds the message. The version of a change says who has made it.

// ownWrite is what a client has written at a key.
type ownWrite struct {
	open     int      // commands without an answer
	held     []uint64 // versions of the changes that came meanwhile
	versions []uint64 // of the last writes with an answer that need no further message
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

// Wrote is called when the answer is on its way. keys are those of [Table.Writing]. written has all keys that may have changed, with their
// new versions as far as they are known. If there are more than MaxOwnWrites, it may lack some.
func (x *Table) Wrote(t *Client, keys [][]byte, written []Read) {
	x.mu.Lock()
	if _, on := x.clients[t]; !on {
		x.mu.Unlock()
		return
	}
	told := invalidations{}
	for _, change := range written {
		x.invalidateWritten(t, change, told)
	}
	for _, key := range keys {
		w := t.writes[string(key)]
		w.open--
		w.held = slices.DeleteFunc(w.held, func(version uint64) bool { return slices.Contains(w.versions, version) })
		if w.open > 0 || len(w.held) == 0 {
			continue
		}
		w.held = nil
		told[t] = append(told[t], nameOf(key))
		x.forget(t, string(key))
	}
	if len(written) > MaxOwnWrites && !t.NoLoop {
		x.drop(t)
		told[t] = nil
	}
	x.tell(told)
}

// invalidateWritten adds the messages about a change to told. They also go to the node's other clients that keep the key, because a
// program may write on one connection of its pool, and read on another.
func (x *Table) invalidateWritten(writer *Client, change Read, told invalidations) {
	key := string(change.Key)
	name := nameOf(change.Key)
	before := len(told[writer])
	for _, t := range slices.Clone(x.keepers[key]) {
		current := change.Version != 0 && t.keys[key].Version >= change.Version
		if current || t == writer && t.NoLoop {
			continue
		}
		x.forget(t, key)
		told[t] = append(told[t], name)
	}
	if !writer.NoLoop && writer.listensTo(name) && writer.user.Reads(change.Key) {
		told[writer] = append(told[writer], name)
	}
	w := writer.writes[key]
	if w == nil {
		return
	}
	if len(told[writer]) > before {
		w.held = nil
	}
	if change.Version != 0 && (writer.NoLoop || writer.Broadcast) {
		w.versions = append(w.versions[max(0, len(w.versions)-maxOwnVersions+1):], change.Version)
	}
}

// listensTo reports whether a name has one of the client's prefixes.
func (t *Client) listensTo(name []byte) bool {
	return slices.ContainsFunc(t.Prefixes, func(prefix string) bool { return strings.HasPrefix(string(name), prefix) })
}

// noteRead lets the client be told of its own writes again if it has read a value from before them, as a weak read level allows.
func (t *Client) noteRead(read Read) {
	if w := t.writes[string(read.Key)]; w != nil && !t.NoLoop {
		w.versions = slices.DeleteFunc(w.versions, func(version uint64) bool { return version > read.Version })
	}
}
