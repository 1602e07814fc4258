// Package cachetrace has seeded traces of a cache-aside client, and an exact LRU to compare a cache with.
package cachetrace

import (
	"container/list"
	"math"
	"math/rand/v2"
	"slices"
	"sort"
)

// Trace is a named sequence of keys. The client reads each, and stores it after a miss.
type Trace struct {
	Name  string
	Reads []int
}

// All returns traces of the given length, for a cache that holds about capacity keys.
func All(seed uint64, capacity, length int) []Trace {
	random := rand.New(rand.NewPCG(seed, 0))
	keys := 10 * capacity
	popular := zipf(random, keys)
	trace := func(name string, read func(i, phase int) int) Trace {
		t := Trace{Name: name, Reads: make([]int, length)}
		for i := range t.Reads {
			t.Reads[i] = read(i, i/(2*capacity))
		}
		return t
	}
	return []Trace{
		trace("zipf", func(int, int) int { return popular() }),
		trace("scan", func(i, phase int) int {
			if phase%2 == 1 && i%2 == 0 {
				return keys + i
			}
			return popular()
		}),
		trace("shift", func(_, phase int) int { return phase*capacity/2 + random.IntN(capacity*3/4) }),
		trace("reads", func(i, phase int) int { // new keys come only while the hot ones are not read
			switch {
			case phase == 0:
				return i % (capacity * 9 / 10)
			case i%(2*capacity) >= capacity*8/5:
				return keys + i
			}
			return random.IntN(capacity * 2 / 5)
		}),
	}
}

// zipf draws ranks with the exponent 0.99, which math/rand/v2 does not take.
func zipf(random *rand.Rand, ranks int) func() int {
	sums := make([]float64, ranks)
	sum := 0.0
	for rank := range sums {
		sum += math.Pow(float64(rank+1), -0.99)
		sums[rank] = sum
	}
	return func() int { return sort.SearchFloat64s(sums, random.Float64()*sum) }
}

// Cache is what a trace is replayed on. Each call is one pipeline.
type Cache interface {
	Get(keys []int) (hits []bool)
	Set(keys []int)
}

// Replay returns the hit rate in percent.
func (t Trace) Replay(c Cache, pipeline int) float64 {
	hits := 0
	for keys := range slices.Chunk(t.Reads, pipeline) {
		var missed []int
		for i, hit := range c.Get(keys) {
			if hit {
				hits++
			} else {
				missed = append(missed, keys[i])
			}
		}
		if len(missed) > 0 {
			c.Set(missed)
		}
	}
	return 100 * float64(hits) / float64(len(t.Reads))
}

type exactLRU struct {
	capacity int
	elements map[int]*list.Element
	order    list.List
}

// ExactLRU returns a cache that moves a key at each use.
func ExactLRU(capacity int) Cache {
	return &exactLRU{capacity: capacity, elements: map[int]*list.Element{}}
}

func (c *exactLRU) Get(keys []int) (hits []bool) {
	for _, key := range keys {
		element, hit := c.elements[key]
		if hit {
			c.order.MoveToBack(element)
		}
		hits = append(hits, hit)
	}
	return hits
}

func (c *exactLRU) Set(keys []int) {
	for _, key := range keys {
		if element, stored := c.elements[key]; stored {
			c.order.Remove(element)
		}
		c.elements[key] = c.order.PushBack(key)
		if c.order.Len() > c.capacity {
			victim := c.order.Remove(c.order.Front())
			delete(c.elements, victim.(int))
		}
	}
}
