package forecast

import (
	stdlist "container/list"
	"encoding/binary"
	"math/rand/v2"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/rule"
)

const (
	stepMillis  = 600
	opsPerMilli = 2
)

func testBudget() Budget { return Budget{Keys: 5700, Events: 4096} }

// exactCache is an LRU cache with all keys. It shares no code with the simulation. Rule 1 has the negative keys.
type exactCache struct {
	real     Group
	records  map[int]*exactRecord
	order    [2][2]stdlist.List // by rule, and by whether there is a TTL
	expiring map[int64][]*exactRecord
	now      int64
	stamp    uint64
	random   *rand.Rand
	seed     uint64

	evictions, ages int64

	// These are set while a model observes the cache. The first replica leads.
	model    *Model
	replicas [3]Sampler
	late     []Batch
	reported [2]Rule
	index    uint64
}

type exactRecord struct {
	id                     int
	size, deadline, usedAt int64
	stamp                  uint64
	element                *stdlist.Element
}

func newExact(limit, quota int64, policy rule.Policy, seed uint64) *exactCache {
	c := &exactCache{records: map[int]*exactRecord{}, expiring: map[int64][]*exactRecord{}, now: 1, seed: seed, random: rand.New(rand.NewPCG(seed, 1))}
	c.real.Limit = limit
	c.real.Rules = []Rule{{Policy: policy, VolatileFirst: policy == rule.StringsLRU}, {Prefix: "-", Policy: rule.AllKeysLRU, Memory: Memory{Limit: quota}}}
	return c
}

func (c *exactCache) observe() {
	c.model = NewModel(c.real, testBudget(), c.now)
	for i := range c.replicas {
		c.replicas[i].Configure(4096, i == 0)
		c.replicas[i].SetShifts(c.model.Shifts())
	}
}

func ruleOf(id int) int { return int(bit(id < 0)) }

func (c *exactCache) evictable(r *exactRecord) bool {
	return c.real.Rules[ruleOf(r.id)].Policy.Evicts(false, r.deadline != 0)
}

func (c *exactCache) emit(kind Kind, r *exactRecord, found bool) {
	if c.model == nil {
		return
	}
	var name [8]byte
	binary.BigEndian.PutUint64(name[:], uint64(r.id)+c.seed<<40)
	e := Event{Kind: kind, Hash: xxhash.Sum64(name[:]), Time: c.now, Rule: uint16(ruleOf(r.id)), Found: found, Size: r.size, Deadline: r.deadline, Evictable: c.evictable(r)}
	s := &c.replicas[0]
	if kind == Read {
		s = &c.replicas[c.stamp%3]
	}
	if s.Samples(int(e.Rule), e.Hash) {
		s.SetIndex(c.index)
		s.Add(e)
	}
	if kind != Read {
		c.index++
	}
}

func (c *exactCache) listOf(r *exactRecord) *stdlist.List {
	return &c.order[ruleOf(r.id)][bit(r.deadline != 0)]
}

func (c *exactCache) use(r *exactRecord) {
	c.stamp++
	r.stamp = c.stamp
	r.usedAt = c.now
	c.listOf(r).MoveToBack(r.element)
}

func (c *exactCache) count(r *exactRecord, bytes int64) {
	of := &c.real.Rules[ruleOf(r.id)]
	c.real.Bytes += bytes
	of.Bytes += bytes
	if !c.evictable(r) {
		c.real.Kept += bytes
		of.Kept += bytes
	} else if r.deadline != 0 {
		of.Volatile += bytes
	}
}

func (c *exactCache) remove(id int) (found bool) {
	r, found := c.records[id]
	if found {
		c.listOf(r).Remove(r.element)
		c.count(r, -r.size)
		delete(c.records, id)
	}
	return found
}

func (c *exactCache) get(id int) bool {
	r, found := c.records[id]
	if found {
		c.real.Rules[ruleOf(id)].Hits++
		c.use(r)
	} else {
		c.real.Rules[ruleOf(id)].Misses++
		r = &exactRecord{id: id}
	}
	c.emit(Read, r, found)
	return found
}

// set stores a record of 200 bytes on average.
func (c *exactCache) set(id int, ttl int64) {
	found := c.remove(id)
	r := &exactRecord{id: id, size: 100 + int64(uint(id)%201)}
	if ttl != 0 {
		r.deadline = c.now + ttl
		c.expiring[r.deadline] = append(c.expiring[r.deadline], r)
	}
	r.element = c.listOf(r).PushBack(r)
	c.records[id] = r
	c.use(r)
	c.count(r, r.size)
	c.emit(Write, r, found)
	for c.real.Rules[1].fullerThan(1) {
		c.evictOldest(&c.order[1][0], &c.order[1][1])
	}
	for c.real.fullerThan(1) {
		if first := c.real.Rules[0]; first.VolatileFirst && first.Volatile > c.real.Limit/4 {
			c.evictOldest(&c.order[0][1])
		} else {
			c.evictOldest(&c.order[0][0], &c.order[0][1], &c.order[1][0], &c.order[1][1])
		}
	}
}

func (c *exactCache) evictOldest(lists ...*stdlist.List) {
	var oldest *exactRecord
	for _, l := range lists {
		if l.Len() == 0 {
			continue
		}
		if r := l.Front().Value.(*exactRecord); c.evictable(r) && (oldest == nil || r.stamp < oldest.stamp) {
			oldest = r
		}
	}
	c.evictions++
	c.ages += c.now - oldest.usedAt
	c.emit(Evict, oldest, true)
	c.remove(oldest.id)
}

// fetch reads a key, and refills it after a miss.
func (c *exactCache) fetch(id int, ttl int64) {
	found := c.get(id)
	if !found {
		c.set(id, ttl)
	}
}

func (c *exactCache) delete(id int) {
	found := c.remove(id)
	c.emit(Delete, &exactRecord{id: id}, found)
}

func (c *exactCache) flush() {
	for id := range c.records {
		c.remove(id)
	}
	c.replicas[0].SetIndex(c.index)
	c.replicas[0].Flush(0, c.now)
	c.index++
}

// step delivers the batches of followers one step late.
func (c *exactCache) step() {
	if c.model == nil {
		return
	}
	c.model.Configure(c.real, testBudget())
	for _, b := range c.late {
		c.model.Add(b)
	}
	var batches []Batch
	for i := range c.replicas {
		c.replicas[i].SetIndex(c.index)
		b, _ := c.replicas[i].Drain()
		batches = append(batches, b)
	}
	for i, r := range c.real.Rules {
		batches[0].Totals = append(batches[0].Totals, Total{uint16(i), r.Hits - c.reported[i].Hits, r.Misses - c.reported[i].Misses})
		c.reported[i] = r
	}
	c.late = batches[1:]
	c.model.Add(batches[0])
	c.model.Step(c.index, c.now)
	for i := range c.replicas {
		c.replicas[i].SetShifts(c.model.Shifts())
	}
}

// run calls request n times, and lets the model finish. The cache's counts are of this run.
func (c *exactCache) run(n int, request func(c *exactCache, i int)) {
	c.reported = [2]Rule{}
	for i := range c.real.Rules {
		c.real.Rules[i].Hits = 0
		c.real.Rules[i].Misses = 0
	}
	for i := range n {
		request(c, i)
		if i%opsPerMilli == 0 {
			c.tick()
		}
	}
	for range delaySteps + 1 {
		c.step()
	}
}

func (c *exactCache) tick() {
	c.now++
	for _, r := range c.expiring[c.now] {
		if c.records[r.id] == r {
			c.emit(Expire, r, true)
			c.remove(r.id)
		}
	}
	delete(c.expiring, c.now)
	if c.now%stepMillis == 0 {
		c.step()
	}
}

func hitRate(rules ...Rule) float64 {
	var hits, reads uint64
	for _, r := range rules {
		hits += r.Hits
		reads += r.Hits + r.Misses
	}
	return float64(hits) / float64(reads)
}
