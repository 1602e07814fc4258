package cacheaside

import (
	"bytes"
	"hash/maphash"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// nearShards is how many parts a [Near] has, so that many threads can use it at once.
const nearShards = 64

// nearShard has the values of some keys.
type nearShard struct {
	mu     sync.RWMutex
	values map[string]*nearValue
	bytes  int
	most   int
	// ownWrites counts the client's writes of these keys. A read that overlaps one is not kept. It changes under mu.
	ownWrites atomic.Uint64
	_         [64]byte // so that threads do not share a line of the processor's cache
}

// nearValue is a value, or that there is none. Only its time of use changes.
type nearValue struct {
	bytes   []byte
	version uint64
	found   bool
	ends    int64 // when the record ends, by the monotonic clock of the Near; 0: never
	group   *nearGroup
	used    atomic.Int64 // when it was used, in steps of usedStep
}

const (
	// nearCost is the memory of a value without its key and bytes.
	nearCost = 160
	// usedStep is how exactly the time of use is known. Otherwise each read would write to the value.
	usedStep = int64(time.Second)
	// nearSample is how many values are compared when one must go. The one that was not used for longest goes.
	nearSample = 8
)

// newNearValue copies the bytes, which would otherwise keep the whole answer alive. The entry is from the time read.
func newNearValue(e Entry, read int64) *nearValue {
	x := &nearValue{bytes: bytes.Clone(e.Bytes), version: e.Version, found: e.Found}
	x.used.Store(read / usedStep)
	if e.TTL > 0 {
		x.ends = read + int64(e.TTL)
	}
	return x
}

func (n *Near) shardOf(key string) *nearShard {
	return &n.shards[maphash.String(n.seed, key)%nearShards]
}

// find returns the value of a key if it may be used at a time.
func (s *nearShard) find(key string, monotonic, wall int64) *nearValue {
	x := s.findUnexpired(key, monotonic)
	if x == nil || !x.group.until.isAfter(monotonic, wall) {
		return nil
	}
	if step := monotonic / usedStep; x.used.Load() != step {
		x.used.Store(step)
	}
	return x
}

func (s *nearShard) findUnexpired(key string, monotonic int64) *nearValue {
	s.mu.RLock()
	x := s.values[key]
	s.mu.RUnlock()
	if x == nil || x.ends != 0 && monotonic >= x.ends {
		return nil
	}
	return x
}

func (x *nearValue) entry(monotonic int64) Entry {
	v := Entry{Bytes: x.bytes[:len(x.bytes):len(x.bytes)], Version: x.version, Found: x.found}
	if x.ends != 0 {
		v.TTL = max(time.Duration(x.ends-monotonic).Truncate(time.Millisecond), time.Millisecond)
	}
	return v
}

func costOf(key string, x *nearValue) int { return nearCost + len(key) + cap(x.bytes) }

// put takes the count of own writes from before the read.
func (s *nearShard) put(key string, x *nearValue, ownWrites uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ownWrites.Load() != ownWrites {
		return
	}
	s.putLocked(key, x)
}

// revise replaces a value that may no longer be used, by one that may not be used either. With nil, it only removes it.
func (s *nearShard) revise(key string, next *nearValue, monotonic, wall int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	x := s.values[key]
	switch {
	case x == nil || x.group.until.isAfter(monotonic, wall):
	case next == nil:
		s.removeLocked(key)
	default:
		next.group = &nearGroup{feed: x.group.feed}
		s.putLocked(key, next)
	}
}

func (s *nearShard) putLocked(key string, x *nearValue) {
	s.removeLocked(key)
	cost := costOf(key, x)
	if cost > s.most {
		return
	}
	for s.bytes+cost > s.most {
		s.evictLocked()
	}
	if s.values == nil {
		s.values = map[string]*nearValue{}
	}
	s.values[strings.Clone(key)] = x // the key may be a part of a larger string
	s.bytes += cost
}

// evictLocked compares a few values, since ranges over maps begin somewhere.
func (s *nearShard) evictLocked() {
	oldest, looked := "", 0
	for key, x := range s.values {
		if looked == 0 || x.used.Load() < s.values[oldest].used.Load() {
			oldest = key
		}
		looked++
		if looked == nearSample {
			break
		}
	}
	s.removeLocked(oldest)
}

// change removes the value of a key that has changed. One that was read after the change stays. The version is 0 if the record has gone by itself.
func (s *nearShard) change(key string, version uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if x := s.values[key]; x != nil && (version == 0 || x.version < version) {
		s.removeLocked(key)
	}
}

func (s *nearShard) noteOwnWrite(key string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ownWrites.Add(1)
	s.removeLocked(key)
}

func (s *nearShard) noteOwnClear(prefix string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ownWrites.Add(1)
	for key := range s.values {
		if strings.HasPrefix(key, prefix) {
			s.removeLocked(key)
		}
	}
}

func (s *nearShard) removeAll() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.values, s.bytes = nil, 0
}

func (s *nearShard) removeLocked(key string) {
	if x := s.values[key]; x != nil {
		delete(s.values, key)
		s.bytes -= costOf(key, x)
	}
}

// Size returns how many bytes the entries take.
func (n *Near) Size() (sum int) {
	for i := range n.shards {
		s := &n.shards[i]
		s.mu.RLock()
		sum += s.bytes
		s.mu.RUnlock()
	}
	return sum
}
