// Package lockturns gives writers a turn between two prefix locks. It runs at a group's leader.
//
// A write under a lock is refused, and its sender tries again after a pause. The next lock would usually come first. So the leader notes
// the prefixes that writers want, and refuses new locks on them for a while after the last one has ended. That turn lasts as long as the
// lock did, and at most until each writer has tried again.
//
// Invariants:
//
//   - Turns give progress, never safety. They are in memory, and a new leader begins without any.
//   - No write waits here, so none is applied after its client has given up.
//   - A turn delays only locks that overlap a wanted prefix.
//
// See docs/decisions/0119-invalidation.md.
package lockturns

import (
	"bytes"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/data/prefixlock"
)

// longestPause is after how long a refused writer has tried again. Nodes pause for up to 200 ms, and the Go client for 250.
const longestPause = 300 * time.Millisecond

// Turns has the wanted prefixes of a group. The zero value has none. Any goroutine may use it.
type Turns struct {
	mu      sync.Mutex
	demands map[string]*demand // by prefix
}

// demand is the interest of writers in one locked prefix.
type demand struct {
	refused time.Time // the last write
	locked  time.Time // the start of the last lock, or the first write under it
	freed   time.Time // when that lock was found to have ended; zero until then
}

// NoteWrite notes a write of some keys, while the locks are held.
func (t *Turns) NoteWrite(keys [][]byte, held []prefixlock.Lock, now time.Time) {
	for _, key := range keys {
		for _, lock := range held {
			if i := lock.Prefixes.Index(key); i >= 0 {
				t.noteDemand(lock.Prefixes[i], now)
				return
			}
		}
	}
}

func (t *Turns) noteDemand(prefix []byte, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.forgetLocked(now)
	d := t.demands[string(prefix)]
	if d == nil {
		d = &demand{locked: now}
		if t.demands == nil {
			t.demands = map[string]*demand{}
		}
		t.demands[string(prefix)] = d
	}
	d.refused = now
	d.freed = time.Time{}
}

// forgetLocked drops the demands whose writers have all had their turn, or are gone.
func (t *Turns) forgetLocked(now time.Time) {
	maps.DeleteFunc(t.demands, func(_ string, d *demand) bool { return now.Sub(d.refused) > longestPause })
}

// Allows reports whether a lock could get more prefixes now.
func (t *Turns) Allows(wanted prefixlock.Lock, held []prefixlock.Lock, now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return haveHadTurn(t.demandsOnLocked(wanted, held, now), isTaken(wanted, held), now)
}

// Admit is Allows for a request that goes to the log if it may. The next turn is measured from here.
func (t *Turns) Admit(wanted prefixlock.Lock, held []prefixlock.Lock, now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	demands := t.demandsOnLocked(wanted, held, now)
	if !haveHadTurn(demands, isTaken(wanted, held), now) {
		return false
	}
	for _, d := range demands {
		d.locked = now
		d.freed = time.Time{}
	}
	return true
}

// demandsOnLocked leaves out the writers that wait for the wanted lock itself.
func (t *Turns) demandsOnLocked(wanted prefixlock.Lock, held []prefixlock.Lock, now time.Time) (demands []*demand) {
	t.forgetLocked(now)
	var own prefixlock.Prefixes
	for _, lock := range held {
		if bytes.Equal(lock.Key, wanted.Key) {
			own = lock.Prefixes
		}
	}
	for prefix, d := range t.demands {
		demanded := prefixlock.Prefixes{[]byte(prefix)}
		if wanted.Prefixes.Overlap(demanded) && !own.Overlap(demanded) {
			demands = append(demands, d)
		}
	}
	return demands
}

// isTaken reports whether another lock is in the way. Its commit may be on its way to the log, and a request behind it would succeed.
func isTaken(wanted prefixlock.Lock, held []prefixlock.Lock) bool {
	return slices.ContainsFunc(held, func(lock prefixlock.Lock) bool {
		return !bytes.Equal(lock.Key, wanted.Key) && lock.Prefixes.Overlap(wanted.Prefixes)
	})
}

// haveHadTurn begins the turns that are due, and reports whether all have ended.
func haveHadTurn(demands []*demand, taken bool, now time.Time) bool {
	ended := true
	for _, d := range demands {
		switch {
		case taken:
			d.freed = time.Time{}
		case d.freed.IsZero():
			d.freed = now
		}
		ended = ended && !taken && now.Sub(d.freed) >= d.freed.Sub(d.locked)
	}
	return ended
}
