package collection

import (
	"bytes"
	"encoding/binary"
)

// consumer is a member of a group.
type consumer struct {
	name   []byte
	group  uint64
	number uint64
	seen   int64 // when it asked last, in ms
	active int64 // when it got an entry last; unknown if it never has
}

const consumerSize = 8 + 8 + 8

func (x consumer) key() []byte { return append(numberKey('c', x.group), x.name...) }

func consumerOf(group uint64, name, v []byte) consumer {
	return consumer{name, group, wordAt(v, 0), int64(wordAt(v, 8)), int64(wordAt(v, 16))}
}

func (c *Call) findConsumer(g group, name []byte) (x consumer, found bool) {
	x = consumer{name: name, group: g.number, seen: c.Now, active: unknown}
	v, found := c.Get(x.key())
	if found {
		x = consumerOf(g.number, name, v)
	}
	return x, found
}

// consumer returns a member of a group, which it makes if there is none. It was seen now: setConsumer notes that.
func (c *Call) consumer(g group, name []byte) (x consumer, existed bool) {
	if x, existed = c.findConsumer(g, name); !existed {
		x.number = c.nextMade()
		c.setConsumer(x)
	}
	x.seen = c.Now
	return x, existed
}

func (c *Call) setConsumer(x consumer) {
	v := binary.BigEndian.AppendUint64(make([]byte, 0, consumerSize), x.number)
	c.put(x.key(), binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(v, uint64(x.seen)), uint64(x.active)))
}

// consumers returns the members of a group in the order of their names.
func (c *Call) consumers(g group) (all []consumer) {
	for key, v := range c.Range(c.under('c', g.number)) {
		all = append(all, consumerOf(g.number, key[1+8:], v))
	}
	return all
}

func deleteConsumer(c *Call, args [][]byte) {
	g, ok := c.mustHaveGroup(args[0])
	if !ok {
		return
	}
	x, found := c.findConsumer(g, args[1])
	if !found {
		c.number(0)
		return
	}
	from, to := c.under('o', x.number)
	ids := c.pendingIDs(from, to)
	c.cut(from, to)
	for _, id := range ids {
		c.remove(pendingKey(g.number, id))
	}
	c.remove(x.key())
	c.number(len(ids))
}

func (c *Call) shiftConsumers(by int64) {
	for _, key := range c.keysUnder('c', 'p') {
		value, _ := c.Get(key)
		c.set(key, shiftStreamPair(key, value, by))
	}
}

// shiftStreamPair returns the value of a pair with later times. Only consumers and pending entries have any.
func shiftStreamPair(key, value []byte, by int64) []byte {
	isConsumer := key[0] == 'c' && len(value) == consumerSize
	isPending := key[0] == 'p' && len(value) == pendingSize
	if by == 0 || !isConsumer && !isPending {
		return value
	}
	value = bytes.Clone(value)
	binary.BigEndian.PutUint64(value[8:], wordAt(value, 8)+uint64(by))
	if isConsumer {
		binary.BigEndian.PutUint64(value[16:], uint64(shiftActive(int64(wordAt(value, 16)), by)))
	}
	return value
}

func shiftActive(active, by int64) int64 {
	if active == unknown {
		return unknown
	}
	return active + by
}
