package lru

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"math/bits"
	"slices"
)

// Restore builds the cache that had this stamp and these items, which come in any
// order and keep their stamps: list, old items, deadlines and counts are what they
// were. It copies keys and values. It fails on the first error among the items, on a
// key that comes twice in a slot or has, or whose value has, more bytes than a cache
// takes, and on a stamp that is zero, given twice or over the cache's. That is [MaxStamp] at most.
func Restore(stamp uint64, items iter.Seq2[Ref, error]) (*Cache, error) {
	return RestoreClassified(stamp, undivided{}, Stamps{}, items)
}

// RestoreClassified is Restore for a cache that had a classifier. See [Cache.Unclassified].
func RestoreClassified(stamp uint64, by Classifier, unclassified Stamps, items iter.Seq2[Ref, error]) (*Cache, error) {
	return RestoreIn(nil, stamp, by, unclassified, items)
}

// RestoreIn is RestoreClassified into a [Memory].
func RestoreIn(m Memory, stamp uint64, by Classifier, unclassified Stamps, items iter.Seq2[Ref, error]) (*Cache, error) {
	if stamp > MaxStamp {
		return nil, fmt.Errorf("restore: stamp %d is over %d", stamp, uint64(MaxStamp))
	}
	c := NewIn(m)
	c.stamp, c.backlog.Stamps = stamp, unclassified
	c.divide(by)
	for r, err := range items {
		if err != nil {
			return nil, fmt.Errorf("restore item %d: %w", c.length, err)
		}
		if err := c.restore(r); err != nil {
			return nil, fmt.Errorf("restore item %d, key %q of slot %d: %w", c.length, r.Key, r.Slot, err)
		}
	}
	waiting := order{nodes: &c.nodes, unmarked: true}
	var previous uint32
	for _, key := range c.nodesByStamp() {
		i := uint32(key)
		n := c.nodes.at(i)
		if previous != 0 && n.moved() == c.nodes.at(previous).moved() {
			a, b := c.ref(previous), c.ref(i)
			return nil, fmt.Errorf("restore: keys %q of slot %d and %q of slot %d both have stamp %d", a.Key, a.Slot, b.Key, b.Slot, n.moved())
		}
		previous = i
		if c.backlog.has(n) {
			c.count(n, 1)
			waiting.add(i, true)
		} else {
			c.attach(i)
		}
	}
	if unclassified.Through > stamp || waiting.length == 0 && unclassified != (Stamps{}) {
		return nil, fmt.Errorf("restore: the unclassified stamps %v do not fit the items", unclassified)
	}
	c.backlog.take(waiting.oldest)
	return c, nil
}

// nodesByStamp returns a word for each node of a cache that has never removed one, in the order of the stamps. The lower half of a word is
// the node, and the upper half the first 32 bits of its stamp. So sorting needs only eight bytes per item.
func (c *Cache) nodesByStamp() []uint64 {
	dropped := max(bits.Len64(c.stamp)-32, 0)
	words := make([]uint64, c.length)
	for i := range words {
		node := uint32(i + 1)
		words[i] = c.nodes.at(node).moved()>>dropped<<32 | uint64(node)
	}
	slices.Sort(words)
	if dropped == 0 {
		return words
	}
	byStamp := func(a, b uint64) int {
		return cmp.Compare(c.nodes.at(uint32(a)).moved(), c.nodes.at(uint32(b)).moved())
	}
	for rest := words; len(rest) > 0; {
		tied := 1
		for tied < len(rest) && rest[tied]>>32 == rest[0]>>32 {
			tied++
		}
		slices.SortFunc(rest[:tied], byStamp)
		rest = rest[tied:]
	}
	return words
}

// restore makes a node of r and puts it everywhere but in the list.
func (c *Cache) restore(r Ref) error {
	if r.Stamp == 0 || r.Stamp > c.stamp {
		return fmt.Errorf("stamp %d is not within 1 and %d", r.Stamp, c.stamp)
	}
	if err := check(r.Slot, r.Key, r.Value); err != nil {
		return err
	}
	if c.find(r.Slot, r.Key) != 0 {
		return errors.New("the key comes twice")
	}
	i := c.create(r.Slot, r.Key, r.Value)
	c.setDeadline(i, r.Deadline)
	c.setVersion(i, r.Version)
	n := c.nodes.at(i)
	n.setMoved(r.Stamp)
	n.set(flagProtected, r.Protected)
	n.describe(&r.Item)
	return nil
}
