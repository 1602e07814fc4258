package forecast

import "math"

// This file applies one event to the simulated caches.
//
// The writes of an application depend on its misses. If it refills the keys that it misses, a cache of another size gets other writes:
//
//   - A cache that misses a key which the real one has is refilled at once, with the key's last TTL.
//   - A cache that has a key which the real one misses ignores the refill, so its TTL is not renewed.

const (
	// refillTime is how long after a miss a write counts as its refill.
	refillTime = 5000
	// With its weight, a key takes at most 1/maxCostShare of its limit. Otherwise one large collection could empty a simulated cache.
	maxCostShare = 32
)

// key is a sampled key.
type key struct {
	items     [Sizes]item
	hash      uint64
	size      int64
	cost      int64 // the size with the weight
	ttl       int64 // the last one that was set; 0 is none
	usedAt    int64
	refillEnd int64 // writes before this time are a refill
	rule      uint16
	database  uint16
	evictable bool
	stored    bool        // the model has seen a write, and the real cache still has the key
	hit       [Sizes]bool // at the last real miss
}

func (m *Model) replay(e *Event) {
	if e.Kind == flushDB {
		for _, k := range m.keys[e.Database] {
			m.forget(k)
		}
		return
	}
	if int(e.Rule) >= len(m.rules) || !m.rules[e.Rule].samples(e.Hash) {
		return
	}
	m.rules[e.Rule].events++
	for size := range m.caches {
		m.caches[size].expire(e.Time)
	}
	k := m.keys[e.Database][e.Hash]
	switch {
	case e.isRead():
		m.read(k, e)
	case e.Kind == Write || e.Kind == Update:
		m.write(k, e)
	case e.Kind == Evict:
		m.countEviction(k, e)
		m.removed(k)
	case e.Kind == Expire:
		m.removed(k)
	case e.Kind == Delete && k != nil:
		m.forget(k)
	}
	for size := range m.caches {
		m.caches[size].evict(int(e.Rule))
	}
}

func (m *Model) read(k *key, e *Event) {
	r := &m.rules[e.Rule]
	var hit, unsure [Sizes]bool
	for size := range Sizes {
		if k == nil {
			hit[size], unsure[size] = m.guess(e, size)
		} else {
			hit[size] = k.items[size].key != nil
		}
	}
	if e.Kind != Use {
		r.counts.addRead(r.weight(), e.Found, hit, unsure)
	}
	if e.Kind == Peek || k == nil && !e.Found {
		return
	}
	if k == nil {
		k = m.newKey(e)
	}
	if e.Found {
		k.usedAt = e.Time
		k.refillEnd = 0
		m.resize(k, e.Size)
	} else if e.Kind == Read && e.Time >= k.refillEnd {
		k.hit = hit
		k.refillEnd = e.Time + refillTime
		r.misses++
	}
	for size := range Sizes {
		switch {
		case k.items[size].key != nil:
			m.caches[size].use(&k.items[size])
		case hit[size], e.Found && r.isRefilled() && k.ttl == 0:
			m.insert(k, size, e.Deadline)
		case e.Found && r.isRefilled():
			m.insert(k, size, e.Time+k.ttl)
		}
	}
}

// isRefilled reports whether the application writes the keys that it misses. Without evidence, it does.
func (r *ruleSample) isRefilled() bool { return r.misses < 50 || r.refills > r.misses/2 }

// guess says whether a cache has a key that the model does not know. If that is unsure, it is as in the real cache.
func (m *Model) guess(e *Event, size int) (hit, unsure bool) {
	r := &m.rules[e.Rule]
	hasOldKeys := !r.evicts[size]
	switch {
	case !e.Found:
		expired := r.longestTTL != 0 && e.Time-r.since > r.longestTTL
		return false, size > Current && r.partial[size] && hasOldKeys && !expired
	case size >= Current || !e.Evictable:
		return true, false
	case m.isSpared(e.Rule, e.Deadline):
		hasOldKeys = hasOldKeys || m.caches[size].rules[e.Rule].unseen > 0
	}
	return hasOldKeys, hasOldKeys && r.partial[size]
}

func (m *Model) write(k *key, e *Event) {
	r := &m.rules[e.Rule]
	if k == nil {
		k = m.newKey(e)
	}
	refill := e.Time < k.refillEnd
	if refill && !e.Found {
		r.refills++
	}
	if e.Kind == Write {
		k.ttl = max(e.Deadline-e.Time, 0)
	}
	if e.Deadline != 0 { // a collection gets its elements first, and its TTL last
		k.refillEnd = 0
		r.longestTTL = max(r.longestTTL, k.ttl)
	} else if e.Evictable {
		r.longestTTL = math.MaxInt64
	}
	var deadlines [Sizes]int64
	for size := range Sizes {
		it := &k.items[size]
		keepsDeadline := e.Kind == Update || refill && k.hit[size] && r.isRefilled()
		deadlines[size] = e.Deadline
		if it.key != nil && keepsDeadline {
			deadlines[size] = it.deadline
		}
		m.caches[size].remove(it)
	}
	k.usedAt = e.Time
	k.evictable = e.Evictable
	k.stored = true
	m.resize(k, e.Size)
	for size, deadline := range deadlines {
		m.insert(k, size, deadline)
	}
}

func (m *Model) countEviction(k *key, e *Event) {
	r := &m.rules[e.Rule]
	usedAt := r.since
	switch {
	case k != nil:
		usedAt = k.usedAt
	case r.evicts[Sizes-1]: // the model may have forgotten a later use
		return
	default:
		r.counts.EvictedUnseen += r.weight()
	}
	r.counts.EvictedSamples++
	r.counts.Evicted += r.weight()
	r.counts.EvictedAge += r.weight() * float64(max(e.Time-usedAt, 0))
}

func (m *Model) isSpared(rule uint16, deadline int64) bool {
	return deadline == 0 && m.real.Rules[rule].VolatileFirst
}

func (m *Model) insert(k *key, size int, deadline int64) {
	m.caches[size].insert(&k.items[size], k, deadline, k.evictable && m.isSpared(k.rule, deadline))
}

// newKey adds a key. The caller must insert it into a cache.
func (m *Model) newKey(e *Event) *key {
	k := &key{hash: e.Hash, rule: e.Rule, database: e.Database, evictable: e.Evictable}
	if m.keys[k.database] == nil {
		m.keys[k.database] = map[uint64]*key{}
	}
	m.keys[k.database][k.hash] = k
	m.length++
	m.rules[k.rule].keys++
	m.resize(k, e.Size)
	if e.Found && e.Evictable && m.isSpared(e.Rule, e.Deadline) {
		for size := range m.caches {
			m.caches[size].growUnseen(int(k.rule), -k.cost)
		}
	}
	return k
}

func (m *Model) resize(k *key, bytes int64) {
	limit := m.real.Limit
	if quota := m.real.Rules[k.rule].Limit; quota != 0 {
		limit = min(limit, quota)
	}
	weighted := min(float64(bytes)*m.rules[k.rule].weight(), float64(limit/maxCostShare))
	cost := max(min(bytes, limit), int64(weighted), 0)
	k.size = bytes
	if cost == k.cost {
		return
	}
	for size := range m.caches {
		m.caches[size].grow(&k.items[size], cost-k.cost)
	}
	k.cost = cost
}

// removed notes that the real cache has lost a key. k may be nil.
func (m *Model) removed(k *key) {
	if k != nil {
		k.stored = false
		m.forgetIfAbsent(k)
	}
}

// dropped notes that a simulated cache has lost a key.
func (m *Model) dropped(k *key, size int, evicted bool) {
	r := &m.rules[k.rule]
	r.evicts[size] = r.evicts[size] || evicted
	m.forgetIfAbsent(k)
}

func (m *Model) forgetIfAbsent(k *key) {
	if k.stored {
		return
	}
	for i := range k.items {
		if k.items[i].key != nil {
			return
		}
	}
	m.forget(k)
}

func (m *Model) forget(k *key) {
	for size := range m.caches {
		m.caches[size].remove(&k.items[size])
	}
	delete(m.keys[k.database], k.hash)
	if len(m.keys[k.database]) == 0 {
		delete(m.keys, k.database)
	}
	m.length--
	m.rules[k.rule].keys--
}
