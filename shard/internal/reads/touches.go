package reads

import (
	"bytes"
	"slices"
	"sync"
	"time"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/shard/internal/peercall"
)

const (
	// touchDelay is how long a follower collects touches before it sends them to the leader.
	touchDelay = 20 * time.Millisecond
	// maxTouches is the maximum number of touches in one entry, and in one message.
	maxTouches = op.MaxKeys
	// touchesPerEntry is how many touches an entry has. If it has more operations than that, it may
	// have as many touches as operations.
	touchesPerEntry = 64
	// touchBytes limits the touches of an entry or a message in bytes, because keys can be long.
	touchBytes = 256 << 10
	// touchQueue is how many touches may wait. Newer ones are dropped.
	touchQueue = 8192
	// longKeyQueue is that for a key of over op.MaxKey bytes. So these take no more memory than others can.
	longKeyQueue = touchQueue * op.MaxKey / op.MaxLongKey
)

// touches is a queue of keys that were read and would be evicted soon. A follower sends them to the
// leader. The next entries of the leader mark them as used. Each key is in the queue once. If some
// touches are lost, the order of eviction is slightly wrong. Nothing else depends on them.
type touches struct {
	old  func(key []byte) bool // reports whether the key would be evicted soon
	send func()                // called touchDelay after a key was added, and again only after finishSend

	mu    sync.Mutex
	queue [][]byte
	known map[string]bool // the keys in the queue
	due   bool            // send was called, or will be
}

func newTouches(old func([]byte) bool, send func()) *touches {
	return &touches{old: old, send: send, known: map[string]bool{}}
}

// add notes that a read used key. It copies the key. A reader may call it under the lock that old
// needs.
func (t *touches) add(key []byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case len(t.queue) >= touchQueue: // the key is dropped, but the queue must still be sent
	case len(key) > op.MaxKey && len(t.queue) >= longKeyQueue: // the same
	case len(key) > 2*op.MaxLongKey || t.known[string(key)]:
		return
	default:
		t.known[string(key)] = true
		t.queue = append(t.queue, bytes.Clone(key))
	}
	if !t.due {
		t.due = true
		time.AfterFunc(touchDelay, t.send)
	}
}

// finishSend lets the next key schedule a call of send.
func (t *touches) finishSend() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.due = false
}

// next removes up to limit keys from the queue, and returns them.
func (t *touches) next(limit int) [][]byte {
	t.mu.Lock()
	defer t.mu.Unlock()
	n := 0
	size := 0
	for ; n < min(limit, len(t.queue)) && size+len(t.queue[n]) <= touchBytes; n++ {
		size += len(t.queue[n])
		delete(t.known, string(t.queue[n]))
	}
	keys := t.queue[:n:n]
	t.queue = t.queue[n:]
	return keys
}

// take returns the touches for an entry with so many operations.
func (t *touches) take(ops int) [][]byte {
	keys := t.next(min(max(touchesPerEntry, ops), maxTouches))
	return slices.DeleteFunc(keys, func(key []byte) bool { return !t.old(key) })
}

// sendTouches sends the touches of this node's reads to the leader.
func (r *Replica) sendTouches() {
	r.group.Background.Start(func() {
		defer r.touches.finishSend()
		leader := r.group.Raft.Leader()
		if leader == "" || leader == r.group.Self {
			return
		}
		var none struct{}
		for keys := r.touches.next(maxTouches); len(keys) > 0; keys = r.touches.next(maxTouches) {
			if err := r.group.Peers.Ask(r.group.Context, leader, peercall.Touch, TouchRequest{Group: r.group.ID, Keys: keys}, &none); err != nil {
				r.group.Log.Debug("touches were lost", "keys", len(keys), "err", err)
				return
			}
		}
	})
}

// TouchRequest has the keys that a follower's clients have read.
type TouchRequest struct {
	Group uint64   `codec:"group"`
	Keys  [][]byte `codec:"keys"`
}

// HandleTouches queues touches from reads on another node.
func (rd *Reader) HandleTouches(t TouchRequest) struct{} {
	if r := rd.Replicas.Reads(t.Group); r != nil && r.group.Raft.Leads() {
		for _, key := range t.Keys {
			r.touches.add(key)
		}
	}
	return struct{}{}
}
