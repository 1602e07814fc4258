package feed

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/lockop"
	"github.com/ringraft/ringraft/internal/op/outboxop"
	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// Waits are the reads that wait for a change. Without any, a change costs one comparison.
type Waits struct {
	number atomic.Int64

	mu       sync.Mutex
	byKey    map[waited][]*Wait
	byPrefix map[string][]*Wait
	lengths  []int   // of the prefixes, each once
	woken    []*Wait // by the entry that is being applied
}

// prefixBytes is how much of a prefix is looked at. So a change costs at most so many comparisons, whatever clients wait for. Reads with
// longer prefixes look once more than they need to, now and then.
const prefixBytes = 64

func watchedPrefix(c op.Change) string {
	if string(c.Key) == op.NamedChanges {
		return ""
	}
	return string(c.Key[:min(len(c.Key), prefixBytes)])
}

// waited is a key, by its hash, or a token of the lock with that key. Two of them may be equal. Then a read looks
// once more than it needs to.
type waited struct{ hash, token uint64 }

// Wait is one read that waits.
type Wait struct {
	change op.Change
	wake   func()
	at     int // position among those that wait for the same
}

func waitedOf(c op.Change) waited { return waited{xxhash.Sum64(c.Key), c.Token} }

// Add calls wake, once, after the next entry that makes the change. wake must not block. The caller holds
// the read lock, since it has read the state before.
func (s *Waits) Add(c op.Change, wake func()) *Wait {
	w := &Wait{change: c, wake: wake}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.number.Add(1)
	if s.byKey == nil {
		s.byKey, s.byPrefix = map[waited][]*Wait{}, map[string][]*Wait{}
	}
	if !c.Prefix {
		addTo(s.byKey, waitedOf(c), w)
		return w
	}
	prefix := watchedPrefix(c)
	addTo(s.byPrefix, prefix, w)
	if !slices.Contains(s.lengths, len(prefix)) {
		s.lengths = append(s.lengths, len(prefix))
	}
	return w
}

// AddWoken is Add for a change that the entry being applied has made already.
func (s *Waits) AddWoken(wake func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.woken = append(s.woken, &Wait{wake: wake})
}

// Len returns how many reads wait.
func (s *Waits) Len() int64 { return s.number.Load() }

// Remove ends a wait.
func (s *Waits) Remove(w *Wait) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if w.change.Prefix {
		removeFrom(s, s.byPrefix, watchedPrefix(w.change), w)
	} else {
		removeFrom(s, s.byKey, waitedOf(w.change), w)
	}
}

func addTo[K comparable](all map[K][]*Wait, at K, w *Wait) {
	w.at = len(all[at])
	all[at] = append(all[at], w)
}

// removeFrom puts the last one in the place of w, since many may wait for the same.
func removeFrom[K comparable](s *Waits, all map[K][]*Wait, at K, w *Wait) {
	same := all[at]
	if w.at >= len(same) || same[w.at] != w {
		return // it was woken
	}
	s.number.Add(-1)
	last := len(same) - 1
	same[w.at], same[last].at, same[last] = same[last], w.at, nil
	if all[at] = same[:last]; last == 0 {
		delete(all, at)
	}
}

// Changed notes a change of a client's record. hash is that of its key.
func (s *Waits) Changed(key []byte, hash uint64) {
	if s.number.Load() == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	takeFrom(s, s.byKey, waited{hash: hash})
	for _, n := range s.lengths {
		if n <= len(key) {
			takeFrom(s, s.byPrefix, string(key[:n]))
		}
	}
	if len(s.byPrefix) == 0 {
		s.lengths = reuse.Empty(s.lengths)
	}
}

// Passed notes that others hold a lock than before, among them those with a token.
func (s *Waits) Passed(hash uint64, old, next []byte) {
	if s.number.Load() == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if lockop.NewHolders(old, next, func(token uint64) { takeFrom(s, s.byKey, waited{hash, token}) }) {
		takeFrom(s, s.byKey, waited{hash: hash})
	}
}

// Emitted notes a change of the part of an outbox with a key.
func (s *Waits) Emitted(key []byte) {
	if s.number.Load() == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	takeFrom(s, s.byKey, waitedOf(op.Change{Key: outboxop.OutboxOf(key)}))
}

// ChangedAll notes that anything may have changed.
func (s *Waits) ChangedAll() {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := slices.AppendSeq(slices.Collect(maps.Values(s.byKey)), maps.Values(s.byPrefix))
	s.woken = append(s.woken, slices.Concat(all...)...)
	clear(s.byKey)
	clear(s.byPrefix)
	s.lengths = reuse.Empty(s.lengths)
	s.number.Store(0)
}

func takeFrom[K comparable](s *Waits, all map[K][]*Wait, at K) {
	if found := all[at]; len(found) > 0 {
		s.woken = append(s.woken, found...)
		s.number.Add(-int64(len(found)))
		delete(all, at)
	}
}

// wake wakes those for which there was a change.
func (s *Waits) wake() {
	if len(s.woken) == 0 { // the caller holds the write lock, so nobody appends to it
		return
	}
	woken := s.woken
	s.woken = nil
	go func() {
		for _, w := range woken {
			w.wake()
		}
	}()
}
