package collection

import (
	"slices"

	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/internal/sys/reuse"
)

// Prefetcher finds the pages that the next commands on a collection are likely to change. It looks only at the first element of each
// command, and changes nothing. The zero value works.
type Prefetcher struct {
	elements [][]byte // keys of fields and members
	scored   [][]byte // keys in the order of scores
	numbers  []uint64
}

// maxPrefetchedName is in bytes. Copying a longer name costs more than a cache miss.
const maxPrefetchedName = 256

// Add notes a command. Its arguments need not be valid.
func (p *Prefetcher) Add(c *Call, name []byte, args [][]byte) {
	if len(args) == 0 || len(args[0]) > maxPrefetchedName {
		return
	}
	switch string(name) {
	case "hset", "hmset", "hsetnx", "hdel", "hincrby":
		p.elements = append(p.elements, c.hash().fieldKey(args[0]))
	case "sadd", "srem", "zrem":
		p.elements = append(p.elements, c.memberKey(args[0]))
	case "zadd", "zincrby":
		score, ok := number.ParseScore(args[0])
		if !ok || len(args) < 2 || len(args[1]) > maxPrefetchedName {
			return
		}
		p.elements = append(p.elements, c.memberKey(args[1]))
		if string(name) == "zadd" {
			p.scored = append(p.scored, c.sortedSet().scoredKey(appendOrdered(c.Scratch(8), score), args[1]))
		}
	}
}

// Load calls load with the numbers of the noted commands' pages, and forgets the commands. The tree of c must have pages.
func (p *Prefetcher) Load(c *Call, load func(numbers []uint64)) {
	p.descend(c, p.elements, load)
	if c.Type == Sorted {
		p.addOldScores(c)
		p.descend(c, p.scored, load)
	}
	p.elements = reuse.Empty(p.elements)
	p.scored = reuse.Empty(p.scored)
}

func (p *Prefetcher) descend(c *Call, keys [][]byte, load func(numbers []uint64)) {
	p.numbers = slices.Grow(reuse.Empty(p.numbers), len(keys))[:len(keys)]
	c.Prefetch(keys, p.numbers, load)
}

// addOldScores notes the places that the members will leave.
func (p *Prefetcher) addOldScores(c *Call) {
	for i, key := range p.elements {
		score := c.GetPrefetched(p.numbers[i], key)
		if score != nil {
			p.scored = append(p.scored, c.sortedSet().scoredKey(score, key[elementHead:]))
		}
	}
}
