package collection

import (
	"cmp"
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
func (s stream) pendingFrom(letter byte, number uint64, first entryID) (from, to int) {
	from, _ = s.Rank(first.appendTo(numberKey(letter, number)))
	to, _ = s.Rank(numberKey(letter, number+1))
	return from, to
}

// pendingIDs returns the ids between two such ranks.
func (s stream) pendingIDs(from, to int) (ids []entryID) {
	for key := range s.Range(from, to) {
		ids = append(ids, pendingID(key))
	}
	return ids
}

func pendingOf(id entryID, v []byte) pending {
	return pending{id, wordAt(v, 0), int64(wordAt(v, 8)), int64(wordAt(v, 16))}
}

func (s stream) pending(g group, id entryID) (p pending, found bool) {
	v, found := s.Get(pendingKey(g.number, id))
	return pendingOf(id, v), found
}

// setPending writes an entry that was at a consumer before, or at 0.
func (s stream) setPending(g group, p pending, before uint64) {
	s.put(pendingKey(g.number, p.id), appendWords(make([]byte, 0, pendingSize), p.consumer, uint64(p.since), uint64(p.times)))
	if before != p.consumer {
		s.remove(ownedKey(before, p.id))
		s.put(ownedKey(p.consumer, p.id), nil)
	}
}

func (s stream) removePending(g group, id entryID) (existed bool) {
	v, existed := s.remove(pendingKey(g.number, id))
	if existed {
		s.remove(ownedKey(pendingOf(id, v).consumer, id))
	}
	return existed
}

func parseAcknowledge(args [][]byte) (do[stream], error) {
	ids, err := parseIDs(args[1:])
	return func(s stream) {
		g, found := s.group(args[0])
		s.number(0)
		if !found {
			return
		}
		if err != nil {
			s.fail(err)
			return
		}
		n := 0
		for _, id := range ids {
			if s.removePending(g, id) {
				n++
			}
		}
		s.number(n)
	}, nil
}

// pendingFilter says which pending entries XPENDING lists.
type pendingFilter struct {
	idle        int64
	first, last entryID
	count       int64
	consumer    []byte // nil: all
}

func parsePending(args [][]byte) (do[stream], error) {
	f, err := parsePendingFilter(args[1:])
	return func(s stream) {
		switch g, found := s.group(args[0]); {
		case !found:
			s.fail(s.errNoKeyOrGroup(args[0]))
		case len(args) == 1:
			s.sumPending(g)
		default:
			s.listPending(g, f)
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
func (s stream) sumPending(g group) {
	var out nested
	out.list(4)
	from, to := s.under('p', g.number)
	if out.integer(int64(to - from)); from == to {
		out.null()
		out.null()
		out.noList()
		s.nested(out)
		return
	}
	for _, rank := range []int{from, to - 1} {
		key, _ := s.at(rank)
		out.id(pendingID(key))
	}
	var each nested
	n := 0
	for _, x := range s.consumers(g) {
		if owned := s.count('o', x.number); owned > 0 {
			each.list(2)
			each.text(x.name)
			each.digits(owned)
			n++
		}
	}
	out.list(n)
	out.parts(each)
	s.nested(out)
}

// names returns the names of a group's consumers by their numbers.
func (s stream) names(g group) map[uint64][]byte {
	names := map[uint64][]byte{}
	for _, x := range s.consumers(g) {
		names[x.number] = x.name
	}
	return names
}

func (s stream) listPending(g group, f pendingFilter) {
	from, to := s.pendingFrom('p', g.number, f.first)
	var names map[uint64][]byte
	switch {
	case f.consumer != nil:
		x, _ := s.findConsumer(g, f.consumer)
		from, to = s.pendingFrom('o', x.number, f.first)
		names = map[uint64][]byte{x.number: x.name}
	case from < to:
		names = s.names(g)
	}
	var out nested
	n := int64(0)
	for key, v := range s.Range(from, to) {
		id := pendingID(key)
		if n == f.count || id.compare(f.last) > 0 {
			break
		}
		p := pendingOf(id, v)
		if f.consumer != nil {
			p, _ = s.pending(g, id)
		}
		if f.idle > 0 && s.Now-p.since < f.idle {
			continue
		}
		out.list(4)
		out.id(id)
		s.boundedText(&out, names[p.consumer])
		out.integer(max(s.Now-p.since, 0))
		out.integer(p.times)
		n++
	}
	s.nested(listOf(int(n), out))
}
