package collection

import (
	"cmp"
	"encoding/binary"
)

// pending is an entry that a consumer has got and has not acknowledged. Two pairs tell of it: one is for the group, the other
// one for the consumer.
type pending struct {
	id       entryID
	consumer uint64
	since    int64 // in ms
	times    int64 // that it was delivered
}

const pendingSize = 8 + 8 + 8

func pendingKey(group uint64, id entryID) []byte { return id.appendTo(numberKey('p', group)) }
func ownedKey(consumer uint64, id entryID) []byte {
	return id.appendTo(numberKey('o', consumer))
}

// pendingID returns the id in a pendingKey or an ownedKey. A key that is too short causes no panic.
func pendingID(key []byte) entryID { return entryID{wordAt(key, 1+8), wordAt(key, 1+8+8)} }

// pendingFrom returns the ranks of the pending entries from an id on: with 'p' those of a group, with 'o' those of a consumer.
func (c *Call) pendingFrom(letter byte, number uint64, first entryID) (from, to int) {
	from, _ = c.Rank(first.appendTo(numberKey(letter, number)))
	to, _ = c.Rank(numberKey(letter, number+1))
	return from, to
}

// pendingIDs returns the ids between two such ranks.
func (c *Call) pendingIDs(from, to int) (ids []entryID) {
	for key := range c.Range(from, to) {
		ids = append(ids, pendingID(key))
	}
	return ids
}

func pendingOf(id entryID, v []byte) pending {
	return pending{id, wordAt(v, 0), int64(wordAt(v, 8)), int64(wordAt(v, 16))}
}

func (c *Call) pending(g group, id entryID) (p pending, found bool) {
	v, found := c.Get(pendingKey(g.number, id))
	return pendingOf(id, v), found
}

// setPending writes an entry that was at a consumer before, or at 0.
func (c *Call) setPending(g group, p pending, before uint64) {
	v := binary.BigEndian.AppendUint64(make([]byte, 0, pendingSize), p.consumer)
	v = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(v, uint64(p.since)), uint64(p.times))
	c.put(pendingKey(g.number, p.id), v)
	if before != p.consumer {
		c.remove(ownedKey(before, p.id))
		c.put(ownedKey(p.consumer, p.id), nil)
	}
}

func (c *Call) removePending(g group, id entryID) (existed bool) {
	v, existed := c.remove(pendingKey(g.number, id))
	if existed {
		c.remove(ownedKey(pendingOf(id, v).consumer, id))
	}
	return existed
}

func parseAcknowledge(args [][]byte) (do, error) {
	ids, err := parseIDs(args[1:])
	return func(c *Call) {
		g, found := c.group(args[0])
		if c.number(0); !found {
			return
		}
		if err != nil {
			c.fail(err)
			return
		}
		n := 0
		for _, id := range ids {
			if c.removePending(g, id) {
				n++
			}
		}
		c.number(n)
	}, nil
}

// pendingFilter says which pending entries XPENDING lists.
type pendingFilter struct {
	idle        int64
	first, last entryID
	count       int64
	consumer    []byte // nil: all
}

func parsePending(args [][]byte) (do, error) {
	f, err := parsePendingFilter(args[1:])
	return func(c *Call) {
		switch g, found := c.group(args[0]); {
		case !found:
			c.fail(c.errNoKeyOrGroup(args[0]))
		case len(args) == 1:
			c.sumPending(g)
		default:
			c.listPending(g, f)
		}
	}, err
}

func parsePendingFilter(args [][]byte) (f pendingFilter, err error) {
	if len(args) == 0 {
		return f, nil
	}
	if len(args) >= 3 && lower(args[0]) == "idle" {
		if f.idle, err = parseInteger(args[1]); err != nil {
			return f, err
		}
		args = args[2:]
	}
	if len(args) < 3 {
		return f, ErrSyntax
	}
	if len(args) > 3 {
		f.consumer = args[3]
	}
	count, badCount := parseInteger(args[2])
	f.count = max(count, 0)
	f.first, f.last, err = parseIDRange(args[0], args[1])
	return f, cmp.Or(badCount, err)
}

// sumPending answers with how many entries are pending, the first and the last one, and at whom.
func (c *Call) sumPending(g group) {
	var out nested
	out.list(4)
	from, to := c.under('p', g.number)
	if out.integer(int64(to - from)); from == to {
		out.null()
		out.null()
		out.noList()
		c.nested(out)
		return
	}
	for _, rank := range []int{from, to - 1} {
		key, _ := c.at(rank)
		out.id(pendingID(key))
	}
	var each nested
	n := 0
	for _, x := range c.consumers(g) {
		if owned := c.count('o', x.number); owned > 0 {
			each.list(2)
			each.text(x.name)
			each.digits(owned)
			n++
		}
	}
	out.list(n)
	out.parts(each)
	c.nested(out)
}

// names returns the names of a group's consumers by their numbers.
func (c *Call) names(g group) map[uint64][]byte {
	names := map[uint64][]byte{}
	for _, x := range c.consumers(g) {
		names[x.number] = x.name
	}
	return names
}

func (c *Call) listPending(g group, f pendingFilter) {
	from, to := c.pendingFrom('p', g.number, f.first)
	var names map[uint64][]byte
	switch {
	case f.consumer != nil:
		x, _ := c.findConsumer(g, f.consumer)
		from, to = c.pendingFrom('o', x.number, f.first)
		names = map[uint64][]byte{x.number: x.name}
	case from < to:
		names = c.names(g)
	}
	var out nested
	n := int64(0)
	for key, v := range c.Range(from, to) {
		id := pendingID(key)
		if n == f.count || id.compare(f.last) > 0 {
			break
		}
		p := pendingOf(id, v)
		if f.consumer != nil {
			p, _ = c.pending(g, id)
		}
		if f.idle > 0 && c.Now-p.since < f.idle {
			continue
		}
		out.list(4)
		out.id(id)
		c.boundedText(&out, names[p.consumer])
		out.integer(max(c.Now-p.since, 0))
		out.integer(p.times)
		n++
	}
	c.nested(listOf(int(n), out))
}
