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

func (s stream) findConsumer(g group, name []byte) (x consumer, found bool) {
	x = consumer{name: name, group: g.number, seen: s.Now, active: unknown}
	v, found := s.Get(x.key())
	if found {
		x = consumerOf(g.number, name, v)
	}
	return x, found
}

// consumer returns a member of a group, which it makes if there is none. It was seen now: setConsumer notes that.
func (s stream) consumer(g group, name []byte) (x consumer, existed bool) {
	x, existed = s.findConsumer(g, name)
	if !existed {
		x.number = s.nextMade()
		s.setConsumer(x)
	}
	x.seen = s.Now
	return x, existed
}

func (s stream) setConsumer(x consumer) {
	s.put(x.key(), appendWords(make([]byte, 0, consumerSize), x.number, uint64(x.seen), uint64(x.active)))
}

// consumers returns the members of a group in the order of their names.
func (s stream) consumers(g group) (all []consumer) {
	for key, v := range s.Range(s.under('c', g.number)) {
		all = append(all, consumerOf(g.number, key[1+8:], v))
	}
	return all
}

func deleteConsumer(s stream, args [][]byte) {
	g, ok := s.mustHaveGroup(args[0])
	if !ok {
		return
	}
	x, found := s.findConsumer(g, args[1])
	if !found {
		s.number(0)
		return
	}
	from, to := s.under('o', x.number)
	ids := s.pendingIDs(from, to)
	s.cut(from, to)
	for _, id := range ids {
		s.remove(pendingKey(g.number, id))
	}
	s.remove(x.key())
	s.number(len(ids))
}

func (s stream) shiftConsumers(by int64) {
	for _, key := range s.keysUnder('c', 'p') {
		value, _ := s.Get(key)
		s.putLater(key, shiftStreamPair(key, value, by))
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
