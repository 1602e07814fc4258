package lru

import (
	"container/list"
	"encoding/binary"
	"math"
	"math/rand/v2"
	"sort"
	"testing"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/integration/testkit/short"
)

// zipf draws ranks from 0 on, rank k with a probability in proportion to
// 1/(k+1)^exponent, for exponents that math/rand/v2 does not know.
type zipf struct {
	random *rand.Rand
	sums   []float64
}

func newZipf(exponent float64, ranks int) *zipf {
	z := &zipf{random: rand.New(rand.NewPCG(1, 2)), sums: make([]float64, ranks)}
	sum := 0.0
	for k := range ranks {
		sum += math.Pow(float64(k+1), -exponent)
		z.sums[k] = sum
	}
	return z
}

func (z *zipf) draw() int {
	return sort.SearchFloat64s(z.sums, z.random.Float64()*z.sums[len(z.sums)-1])
}

// exactLRU moves a key with every read.
type exactLRU struct {
	capacity int
	keys     map[int]*list.Element
	order    *list.List
}

func (e *exactLRU) read(key int) (hit bool) {
	if at, ok := e.keys[key]; ok {
		e.order.MoveToBack(at)
		return true
	}
	if e.order.Len() == e.capacity {
		delete(e.keys, e.order.Remove(e.order.Front()).(int))
	}
	e.keys[key] = e.order.PushBack(key)
	return false
}

// hintedLRU moves keys by touches, which it applies some reads after their hints.
type hintedLRU struct {
	capacity int
	policy   Policy
	delay    int // reads from one flush of the hints to the next
	cache    *Cache
	reads    int
	hints    [][]byte
	touches  int
	evicted  map[uint32][]byte // see Trace
}

func (h *hintedLRU) read(n int) (hit bool) {
	key := binary.BigEndian.AppendUint64(nil, uint64(n))
	h.reads++
	if _, hit = h.cache.Get(0, key); !hit {
		trace := h.cache.Trace(0, xxhash.Sum64(key))
		h.cache.Put(0, key, Item{Used: trace.In(h.evicted[trace.List])})
		if h.cache.Len() > h.capacity {
			victim, _ := h.cache.Oldest(h.policy, h.cache.Stamp()-1)
			if trace = h.cache.Trace(0, xxhash.Sum64(victim.Key)); h.policy == S3FIFO && !victim.Used {
				h.evicted[trace.List] = trace.AddTo(h.evicted[trace.List])
			}
			h.cache.Remove(0, victim.Key)
		}
	} else if h.cache.Hint(0, key, uint32(h.reads/100_000)) {
		h.hints = append(h.hints, key)
		h.touches++
	}
	if h.reads%h.delay == 0 {
		for _, hint := range h.hints {
			h.cache.Touch(0, hint, h.policy == S3FIFO)
		}
		h.hints = h.hints[:0]
	}
	return hit
}

func TestHintsComeCloseToExactLRU(t *testing.T) {
	t.Parallel()
	const (
		keys     = 40_000
		capacity = keys / 20
		warmUp   = 40_000
		reads    = 240_000
	)
	z := newZipf(0.99, keys)
	exact := &exactLRU{capacity: capacity, keys: map[int]*list.Element{}, order: list.New()}
	hinted := &hintedLRU{capacity: capacity, delay: 50, cache: New()}
	var exactHits, hintedHits int
	for i := range warmUp + reads {
		if i == warmUp {
			exactHits, hintedHits, hinted.touches = 0, 0, 0
		}
		key := z.draw()
		if exact.read(key) {
			exactHits++
		}
		if hinted.read(key) {
			hintedHits++
		}
	}
	loss := 100 * float64(exactHits-hintedHits) / reads
	touches := float64(hinted.touches) / reads
	t.Logf("hit ratio of exact LRU %.2f %%, loss %.3f points, %.3f touches per read", 100*float64(exactHits)/reads, loss, touches)
	if loss >= 0.25 {
		t.Errorf("the hit ratio is %.3f points under that of exact LRU, want under 0.25", loss)
	}
	if touches >= 0.2 {
		t.Errorf("%.3f touches per read, want under 0.2", touches)
	}
	if exactHits < reads/3 {
		t.Errorf("%d hits of %d reads: too few to compare", exactHits, reads)
	}
}

// TestS3FIFOHitsMoreOften compares the policies, with hints that come late. See docs/decisions/0095-eviction-rules.md.
func TestS3FIFOHitsMoreOften(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	const keys, warmUp, reads = 40_000, 40_000, 120_000
	even, flat, steep := newZipf(0.7, keys), newZipf(0.9, keys), newZipf(1.1, keys)
	for _, load := range []struct {
		name   string
		next   func(i int) int
		points float64 // that S3-FIFO gains at least, with room for a tenth of the keys
	}{
		{"zipf 0.7", func(int) int { return even.draw() }, 2},
		{"zipf 0.9", func(int) int { return flat.draw() }, 2},
		{"zipf 1.1", func(int) int { return steep.draw() }, 2},
		{"zipf 0.9, and 30 % of the reads are of keys that nobody asks for again", func(i int) int {
			if i%10 < 3 {
				return keys + i
			}
			return flat.draw()
		}, 2},
		{"zipf 0.9, and every tenth of the time all keys are read in their order", func(i int) int {
			if i%(10*keys) < keys {
				return i % keys
			}
			return flat.draw()
		}, 2},
		{"zipf 0.9, and every 100 reads all keys change places", func(i int) int { return (flat.draw()*7919 + i/100*7919) % keys }, 2},
	} {
		for _, part := range []int{100, 10} {
			var hits [2]int
			caches := [2]*hintedLRU{}
			for p := range caches {
				caches[p] = &hintedLRU{capacity: keys / part, delay: 50, policy: Policy(p), cache: New(), evicted: map[uint32][]byte{}}
			}
			for i := range warmUp + reads {
				key := load.next(i)
				for p, c := range caches {
					if c.read(key) && i >= warmUp {
						hits[p]++
					}
				}
			}
			lru, fifo := 100*float64(hits[LRU])/reads, 100*float64(hits[S3FIFO])/reads
			t.Logf("%-75s %3d %%: LRU %.1f, S3-FIFO %.1f; touches per read %.3f, %.3f", load.name, 100/part, lru, fifo,
				float64(caches[LRU].touches)/reads, float64(caches[S3FIFO].touches)/reads)
			if fifo < lru+load.points && part == 10 {
				t.Errorf("%s: %.1f %% hits with S3-FIFO, %.1f with LRU, want %.0f points more", load.name, fifo, lru, load.points)
			}
		}
	}
}

func TestKeysOfASlotAreRarelyMistakenForEvictedOnes(t *testing.T) {
	t.Parallel()
	c, random := New(), rand.New(rand.NewPCG(1, 2))
	for i := range listKeys - 1 {
		c.Put(0, []byte{byte(i)}, Item{})
	}
	var list []byte
	mistaken := 0
	for range 10_000 {
		trace := c.Trace(0, random.Uint64()>>12)
		if trace.In(list) {
			mistaken++
		}
		list = trace.AddTo(list)
	}
	if mistaken > 50 || len(list) != 2*c.Len() {
		t.Errorf("%d of 10,000 new keys are in a list of %d bytes", mistaken, len(list))
	}
}
