package resp

import (
	"iter"
	"slices"
	"sync"

	"github.com/ringraft/ringraft/access"
	"github.com/ringraft/ringraft/internal/budget"
	"github.com/ringraft/ringraft/op"
)

// trackingTable has the keys that the clients of a node may keep, see CLIENT TRACKING. The zero value has none.
//
// The rule: a client may keep a value as long as this node has heard of no change of the key after the log index that the value shows.
// The table checks that as soon as the answer is on its way. If the key has changed meanwhile, the client is told so behind the answer.
// Otherwise the table remembers the key, and the client is told of its next change. See docs/decisions/0067-client-tracking.md.
type trackingTable struct {
	followers sync.WaitGroup

	mu        sync.Mutex
	clients   map[*tracking]struct{}
	keepers   map[string][]*tracking            // by key
	prefixes  map[string]map[*tracking]struct{} // clients that are told of all keys with a prefix
	lengths   map[int]int                       // how many of the prefixes have a length
	listening *listening                        // nil without clients
}

// tracking is a client that has CLIENT TRACKING on.
type tracking struct {
	conn    *conn
	user    *access.User // that it was when it began
	caching bool         // CLIENT CACHING came before the next command. Only the reader uses it

	// The fields below are changed under the table's lock, and only by the reader.
	trackingOptions

	// Under the table's lock.
	keys   map[string]state // that the table remembers, and what the client has seen of them
	memory budget.Part
	bytes  int                  // of keys, prefixes and writes
	writes map[string]*ownWrite // by key
}

const (
	// keptCost is the memory of a key that a client keeps, in bytes, without the key.
	keptCost = 176
	// maxKept is how much memory a client's keys may need. With more, it is told to drop all that it has, and begins anew.
	maxKept = 32 << 20
)

// sight is what an answer has shown of a key.
type sight struct {
	key []byte
	state
	hash bool
}

// state is that of a record: its version, 0 if there is none, at a log index of its group. Index 0: nobody knows.
type state struct{ index, version uint64 }

// shows reports whether a change is a part of the state.
func (s state) shows(e *op.Event) bool {
	switch {
	case e.At.Index != s.index:
		return e.At.Index < s.index
	case s.version == 0:
		return e.Why.Removes()
	}
	return e.Version != 0 && e.Version <= s.version
}

// answered is called when the client gets an answer that has shown keys.
func (x *trackingTable) answered(t *tracking, seen []sight) {
	if len(seen) == 0 {
		return
	}
	x.mu.Lock()
	if _, on := x.clients[t]; !on {
		x.mu.Unlock()
		return
	}
	var changed [][]byte
	groups := t.conn.server.cfg.Cluster.Map()
	for _, s := range seen {
		if t.bytes > maxKept {
			break
		}
		switch {
		case !x.listening.heard[groups.GroupOf(op.SlotOf(s.key))].Current(s.key, s.index, s.version):
			changed = append(changed, namesOf(s.key)...)
		case !t.broadcast:
			x.keep(t, s)
		}
	}
	if t.bytes > maxKept {
		x.drop(t)
		changed = [][]byte{}
	}
	m := t.message(changed)
	x.mu.Unlock()
	m.send()
}

func (x *trackingTable) keep(t *tracking, s sight) {
	if _, known := t.keys[string(s.key)]; known { // the client may have kept another part of an older state
		return
	}
	name := string(s.key)
	t.keys[name] = s.state
	x.keepers[name] = append(x.keepers[name], t)
	t.hold(keptCost + len(name))
}

func (t *tracking) hold(bytes int) {
	t.bytes += bytes
	t.memory.Set(t.bytes)
}

// forget removes a key of a client, if it is there.
func (x *trackingTable) forget(t *tracking, key string) {
	if _, known := t.keys[key]; !known {
		return
	}
	delete(t.keys, key)
	t.hold(-keptCost - len(key))
	left := slices.DeleteFunc(x.keepers[key], func(other *tracking) bool { return other == t })
	if x.keepers[key] = left; len(left) == 0 {
		delete(x.keepers, key)
	}
}

// drop removes all keys of a client.
func (x *trackingTable) drop(t *tracking) {
	for key := range t.keys {
		x.forget(t, key)
	}
}

// listeners ranges over the clients that are told of all keys with a prefix of name.
func (x *trackingTable) listeners(name []byte) iter.Seq[*tracking] {
	return func(yield func(*tracking) bool) {
		for length := range x.lengths {
			if length > len(name) {
				continue
			}
			for t := range x.prefixes[string(name[:length])] {
				if !yield(t) {
					return
				}
			}
		}
	}
}

// tell sends messages, and unlocks the table before.
func (x *trackingTable) tell(told map[*tracking][][]byte) {
	var list []invalidation
	for t, keys := range told {
		list = append(list, t.message(keys))
	}
	x.mu.Unlock()
	for _, m := range list {
		m.send()
	}
}

// set begins the tracking of a client, or changes its options.
func (x *trackingTable) set(t *tracking, o trackingOptions) (begun <-chan struct{}) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.listening == nil {
		x.listening = t.conn.server.listen(x)
		x.clients, x.keepers = map[*tracking]struct{}{}, map[string][]*tracking{}
		x.prefixes, x.lengths = map[string]map[*tracking]struct{}{}, map[int]int{}
	}
	x.clients[t] = struct{}{}
	o.prefixes = slices.Concat(t.prefixes, o.prefixes)
	for _, prefix := range o.prefixes[len(t.prefixes):] {
		if x.prefixes[prefix] == nil {
			x.prefixes[prefix] = map[*tracking]struct{}{}
			x.lengths[len(prefix)]++
		}
		x.prefixes[prefix][t] = struct{}{}
		t.hold(keptCost + len(prefix))
	}
	t.trackingOptions = o
	return x.listening.begun
}

// leave ends the tracking of a client.
func (x *trackingTable) leave(t *tracking) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.drop(t)
	for _, prefix := range t.prefixes {
		if delete(x.prefixes[prefix], t); len(x.prefixes[prefix]) > 0 {
			continue
		}
		delete(x.prefixes, prefix)
		if x.lengths[len(prefix)]--; x.lengths[len(prefix)] == 0 {
			delete(x.lengths, len(prefix))
		}
	}
	t.memory.Set(0)
	if delete(x.clients, t); len(x.clients) == 0 {
		x.listening.stop()
		x.listening = nil
	}
}

// size returns how many clients have CLIENT TRACKING on.
func (x *trackingTable) size() int {
	x.mu.Lock()
	defer x.mu.Unlock()
	return len(x.clients)
}

// namesOf returns how clients name a key. One of another database than 0 has two names.
func namesOf(key []byte) [][]byte {
	if db, name := databaseOf(key); db != 0 {
		return [][]byte{name, key}
	}
	return [][]byte{key}
}
