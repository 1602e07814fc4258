// Package reserve orders those who want to change the same keys of a group. It runs at the group's leader.
//
// A node computes a transaction outside the log, and commits it if the versions that it has read are unchanged. On a busy key it would
// lose each time. So it reserves the keys first. Other reservations and writes of these keys wait, in the order of their arrival.
//
// Invariants:
//
//   - Reservations give progress, never safety. They are in memory, and may be lost or expire at any time.
//   - A request joins the queues of all its keys at once. So requests in one table cannot wait for each other in a circle.
//   - Every reservation has a lease, so every wait is bounded.
//
// See docs/decisions/0089-executor.md.
package reserve

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"
)

// maxRequests is how many reservations and writes a table holds.
const maxRequests = 1 << 14

// Key is the hash of a key. Two keys with the same hash only wait for each other in vain.
type Key = uint64

// KeyOf returns the hash of a key.
func KeyOf(key []byte) Key { return xxhash.Sum64(key) }

// Table has the reservations of a group. The zero value has none.
type Table struct {
	size atomic.Int64 // requests; changed under mu

	mu     sync.Mutex
	queues map[Key][]*request // the first one has the key, or waits for another key
	byID   map[uint64]*request
}

// request is a reservation, or a write that waits.
type request struct {
	id      uint64 // 0 for a write
	keys    []Key
	blocked int    // number of keys at which it is not the first
	granted func() // called without mu
	lease   time.Duration
	expiry  *time.Timer // nil until a reservation is granted
}

// Empty reports whether nothing is reserved. It takes no lock.
func (t *Table) Empty() bool { return t.size.Load() == 0 }

// Reserve calls granted once id has all keys. They are released after lease at the latest. waits reports whether others came first. If ok
// is false, the table is full or has the id already. granted must not block.
func (t *Table) Reserve(id uint64, keys []Key, lease time.Duration, granted func()) (waits, ok bool) {
	t.mu.Lock()
	if t.size.Load() >= maxRequests || id == 0 || t.byID[id] != nil {
		t.mu.Unlock()
		return false, false
	}
	r := &request{id: id, lease: lease, granted: granted}
	t.addLocked(r, keys)
	if waits = r.blocked > 0; !waits {
		t.leaseLocked(r)
	}
	t.mu.Unlock()
	if !waits {
		granted()
	}
	return waits, true
}

// Reserved reports whether somebody has one of the keys, or waits for it.
func (t *Table) Reserved(keys []Key) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.reservedLocked(keys)
}

func (t *Table) reservedLocked(keys []Key) bool {
	return slices.ContainsFunc(keys, func(k Key) bool { return len(t.queues[k]) > 0 })
}

// Queue calls write when all earlier requests for its keys have ended, or at once if the table is full. write must not block.
func (t *Table) Queue(keys []Key, write func()) {
	t.mu.Lock()
	waits := t.size.Load() < maxRequests && t.reservedLocked(keys)
	if waits { // only at keys that have a queue, so that it holds nobody up at the others
		t.addLocked(&request{granted: write}, slices.DeleteFunc(keys, func(k Key) bool { return len(t.queues[k]) == 0 }))
	}
	t.mu.Unlock()
	if !waits {
		write()
	}
}

// Admits reports whether the transaction of a reservation may go to the log now. If id holds nothing, all keys must be free. A holder may
// also use keys for which others only wait.
func (t *Table) Admits(id uint64, keys []Key) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	own := t.byID[id]
	if own == nil || own.blocked > 0 {
		return !t.reservedLocked(keys)
	}
	return !slices.ContainsFunc(keys, func(k Key) bool {
		q := t.queues[k]
		return len(q) > 0 && q[0] != own && q[0].blocked == 0
	})
}

// Extend gives id those of the keys that are free, and a new lease.
func (t *Table) Extend(id uint64, keys []Key, lease time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.byID[id]
	if r == nil {
		r = &request{id: id, lease: lease}
		t.addLocked(r, nil)
		t.leaseLocked(r)
	}
	if r.blocked > 0 {
		return
	}
	r.expiry.Reset(lease)
	alone := []*request{r} // queues share it: it has no room to append, and removeLocked does not change it
	r.keys = slices.Grow(r.keys, len(keys))
	for _, k := range keys {
		if len(t.queues[k]) == 0 {
			t.queues[k], r.keys = alone, append(r.keys, k)
		}
	}
}

// Release ends a reservation, granted or not.
func (t *Table) Release(id uint64) {
	t.mu.Lock()
	var next []*request
	if r := t.byID[id]; r != nil {
		next = t.removeLocked(r, nil)
	}
	for i := 0; i < len(next); i++ {
		if r := next[i]; r.id == 0 {
			next = t.removeLocked(r, next)
		} else {
			t.leaseLocked(r)
		}
	}
	t.mu.Unlock()
	for _, r := range next {
		r.granted()
	}
}

// ReleaseFunc ends the reservations whose ids match.
func (t *Table) ReleaseFunc(match func(id uint64) bool) {
	t.mu.Lock()
	ids := slices.Collect(maps.Keys(t.byID))
	t.mu.Unlock()
	for _, id := range ids {
		if match(id) {
			t.Release(id)
		}
	}
}

func (t *Table) leaseLocked(r *request) {
	r.expiry = time.AfterFunc(r.lease, func() { t.Release(r.id) })
}

func (t *Table) addLocked(r *request, keys []Key) {
	if t.queues == nil {
		t.queues, t.byID = map[Key][]*request{}, map[uint64]*request{}
	}
	if t.size.Add(1); r.id != 0 {
		t.byID[r.id] = r
	}
	for _, k := range keys {
		q := t.queues[k]
		if len(q) > 0 && q[len(q)-1] == r { // it names the key twice
			continue
		}
		if len(q) > 0 {
			r.blocked++
		}
		t.queues[k], r.keys = append(q, r), append(r.keys, k)
	}
}

// removeLocked appends the requests that have all their keys now to next.
func (t *Table) removeLocked(r *request, next []*request) []*request {
	if r.expiry != nil {
		r.expiry.Stop()
	}
	delete(t.byID, r.id)
	for _, k := range r.keys {
		switch q := t.queues[k]; {
		case len(q) == 1:
			delete(t.queues, k)
		case q[0] == r:
			t.queues[k] = q[1:]
			if q[1].blocked--; q[1].blocked == 0 {
				next = append(next, q[1])
			}
		default:
			t.queues[k] = slices.DeleteFunc(q, func(other *request) bool { return other == r })
		}
	}
	if t.size.Add(-1) == 0 && len(r.keys) > maxRequests {
		t.queues = nil // a map keeps the memory of its largest size
	}
	return next
}
