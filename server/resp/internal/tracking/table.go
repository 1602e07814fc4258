// Package tracking tells Redis clients with a cache which keys have changed.
//
// The rule: a client may keep a value as long as this node has heard of no change of the key after the log index that the value shows.
// The table checks that as soon as the answer is on its way. If the key has changed meanwhile, the client is told so behind the answer.
// Otherwise the table remembers the key, and the client is told of its next change. See docs/decisions/0045-feed.md.
package tracking

import (
	"bytes"
	"cmp"
	"context"
	"iter"
	"slices"
	"sync"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/transport/caller"
)

// Table has the keys that the clients of a node may keep, see CLIENT TRACKING.
type Table struct {
	ctx       context.Context // ends the followers
	cluster   *caller.Caller
	replicas  Replicas
	followers sync.WaitGroup

	mu        sync.Mutex
	clients   map[*Client]struct{}
	keepers   map[string][]*Client            // by key
	prefixes  map[string]map[*Client]struct{} // clients that are told of all keys with a prefix
	lengths   map[int]int                     // how many of the prefixes have a length
	listening *listening                      // nil without clients

	keysInSlot [op.Slots]int32 // of keepers
}

// Replicas are those of this node. shard.Replicas documents the method.
type Replicas interface{ Applied(group uint64) uint64 }

// NewTable returns a table without clients.
func NewTable(ctx context.Context, cluster *caller.Caller, replicas Replicas) *Table {
	return &Table{ctx: ctx, cluster: cluster, replicas: replicas}
}

// nameOf returns how clients name a key. As in Redis, that does not tell its database.
func nameOf(key []byte) []byte {
	_, name := database.Split(key)
	return name
}

// Wait waits for the table's goroutines, after its context has ended.
func (x *Table) Wait() { x.followers.Wait() }

// NewClient returns a client for [Table.Set].
func (x *Table) NewClient(user *access.User, memory *budget.Account) *Client {
	t := &Client{user: user, keys: map[string]State{}, writes: map[string]*ownWrite{}, served: map[uint64]bool{}, databases: map[int]bool{}}
	t.memory = memory.NewDiscardable(func() { x.discard(t) })
	return t
}

// Client is a client that has CLIENT TRACKING on.
type Client struct {
	user    *access.User // that it was when it began
	Caching bool         // CLIENT CACHING came before the next command. Only the reader uses it

	// The fields below are changed under the table's lock, and only by the reader.
	Options

	// Under the table's lock.
	keys   map[string]State // that the table remembers, and what the client has seen of them
	memory budget.Discardable
	bytes  int                  // of keys, prefixes and writes
	writes map[string]*ownWrite // by key
	served map[uint64]bool      // by group: the last answers of Serves

	databases map[int]bool // in which it has had keys
	confirmed bool         // see Table.Confirm; under the table's lock
}

const (
	// keptCost is the memory of a key that a client keeps, in bytes, without the key.
	keptCost = 176
	// maxKept is how much memory a client's keys may need. With more, it is told to drop all that it has, and begins anew.
	maxKept = 32 << 20
)

// Read is what an answer has shown of a key.
type Read struct {
	Key []byte
	State
	Hash bool
}

// State is that of a record: its version, 0 if there is none, at a log index of its group. Index 0: nobody knows.
type State struct{ Index, Version uint64 }

// shows reports whether a change is a part of the state.
func (s State) shows(e *op.Event) bool {
	switch {
	case e.At.Index != s.Index:
		return e.At.Index < s.Index
	case s.Version == 0:
		return e.Why.Removes()
	}
	return e.Version != 0 && e.Version <= s.Version
}

// Answered is called when the client gets an answer that has shown keys. It keeps none of their memory.
func (x *Table) Answered(t *Client, seen []Read) {
	if len(seen) == 0 {
		return
	}
	slices.SortFunc(seen, func(a, b Read) int { return cmp.Compare(a.Index, b.Index) }) // a new feed begins at the oldest read
	x.mu.Lock()
	if _, on := x.clients[t]; !on {
		x.mu.Unlock()
		return
	}
	told := invalidations{}
	groups := x.cluster.Map()
	for _, s := range seen {
		if t.bytes > maxKept {
			break
		}
		t.noteRead(s)
		slot := groups.SlotOf(s.Key)
		switch {
		case !x.listening.coversLocked(t, groups.GroupOf(slot), s):
			told[t] = append(told[t], nameOf(bytes.Clone(s.Key)))
		case !t.Broadcast:
			x.keep(t, slot, s)
		}
	}
	if t.bytes > maxKept {
		x.drop(t)
		told[t] = nil
	}
	x.tell(told)
}

func (x *Table) keep(t *Client, slot uint16, s Read) {
	if _, known := t.keys[string(s.Key)]; known { // the client may have kept another part of an older state
		return
	}
	name := string(s.Key)
	t.keys[name] = s.State
	db, _ := database.Split(s.Key)
	t.databases[db] = true
	keepers := x.keepers[name]
	if len(keepers) == 0 {
		x.keysInSlot[slot]++
	}
	x.keepers[name] = append(keepers, t)
	t.hold(keptCost + len(name))
}

func (t *Client) hold(bytes int) {
	t.bytes += bytes
	t.memory.Set(t.bytes)
}

// forget removes a key of a client, if it is there.
func (x *Table) forget(t *Client, key string) {
	if _, known := t.keys[key]; !known {
		return
	}
	delete(t.keys, key)
	t.hold(-keptCost - len(key))
	left := slices.DeleteFunc(x.keepers[key], func(other *Client) bool { return other == t })
	if x.keepers[key] = left; len(left) == 0 {
		delete(x.keepers, key)
		x.keysInSlot[x.cluster.Map().SlotOf([]byte(key))]--
	}
}

// drop removes all keys of a client.
func (x *Table) drop(t *Client) {
	for key := range t.keys {
		x.forget(t, key)
	}
	t.keys = map[string]State{} // a map does not shrink
}

// discard frees the memory of a client's keys, and tells it to drop all that it has.
func (x *Table) discard(t *Client) {
	x.mu.Lock()
	told := invalidations{}
	if len(t.keys) > 0 {
		x.drop(t)
		told[t] = nil
	}
	x.tell(told)
}

// listeners ranges over the clients that are told of all keys with a prefix of name.
func (x *Table) listeners(name []byte) iter.Seq[*Client] {
	return func(yield func(*Client) bool) {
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

// invalidations are the messages for clients: the names of changed keys, or nil for all that the client has.
type invalidations map[*Client][][]byte

// tell sends messages, and unlocks the table before.
func (x *Table) tell(told invalidations) {
	type message struct {
		to   Receiver
		keys [][]byte
	}
	var list []message
	for t, keys := range told {
		list = append(list, message{t.To, keys})
	}
	x.mu.Unlock()
	for _, m := range list {
		m.to.Invalidate(m.keys)
	}
}

// Set begins the tracking of a client, or changes its options.
func (x *Table) Set(t *Client, o Options) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.listening == nil {
		x.listening = x.listen()
		x.clients, x.keepers = map[*Client]struct{}{}, map[string][]*Client{}
		x.prefixes, x.lengths = map[string]map[*Client]struct{}{}, map[int]int{}
	}
	x.clients[t] = struct{}{}
	o.Prefixes = slices.Concat(t.Prefixes, o.Prefixes)
	for _, prefix := range o.Prefixes[len(t.Prefixes):] {
		if x.prefixes[prefix] == nil {
			x.prefixes[prefix] = map[*Client]struct{}{}
			x.lengths[len(prefix)]++
		}
		x.prefixes[prefix][t] = struct{}{}
		t.hold(keptCost + len(prefix))
	}
	t.Options = o
	if !t.confirmed { // later, a review must notice the change
		x.listening.updateServedLocked(t)
	}
	x.listening.adjustFeedsLocked(x.cluster.Map())
}

// Leave ends the tracking of a client.
func (x *Table) Leave(t *Client) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.drop(t)
	for _, prefix := range t.Prefixes {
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

// Size returns how many clients have CLIENT TRACKING on.
func (x *Table) Size() int {
	x.mu.Lock()
	defer x.mu.Unlock()
	return len(x.clients)
}
