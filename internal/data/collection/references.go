package collection

import (
	"slices"

	"github.com/ringraft/ringraft/internal/redis/number"
)

// Commands that remove entries of a stream with regard to its consumer groups, as in Redis 8.2. A group refers to an entry until it has
// read and acknowledged it.

func referenceVerbs() []verb[stream] {
	return []verb[stream]{
		{"xdelex", removes, 3, -1, parseDeleteReferenced},
		{"xackdel", removes, 4, -1, parseAcknowledgeAndDelete},
		// XADD and XTRIM with the option in front. Those verbs cannot take it: older replicas would refuse the entry.
		{"stream|add", writes, 1, -1, withReferences(references.parseAddEntry)},
		{"stream|trim", removes, 1, -1, withReferences(references.parseTrimStream)},
	}
}

// references says what happens if a group refers to an entry that is to be removed.
type references uint8

const (
	keepReferences   references = iota // the entry goes, and its id stays pending
	deleteReferences                   // both go
	onlyAcknowledged                   // both stay
)

func parseReferences(option []byte) (refs references, ok bool) {
	i := slices.Index([]string{"keepref", "delref", "acked"}, lower(option))
	return references(i), i >= 0
}

func withReferences(parse func(references, [][]byte) (do[stream], error)) parser[stream] {
	return func(args [][]byte) (do[stream], error) {
		refs, ok := parseReferences(args[0])
		if !ok {
			return nil, ErrSyntax
		}
		return parse(refs, args[1:])
	}
}

const (
	errIDNumber  = refusal("Number of IDs must be a positive integer")
	errIDsDiffer = refusal("The `numids` parameter must match the number of arguments")
)

// parseDeletion reads IDS with their number, and an option before or behind them.
func parseDeletion(args [][]byte) (refs references, ids []entryID, err error) {
	var named [][]byte
	for given := false; len(args) > 0; {
		if option, ok := parseReferences(args[0]); ok && !given {
			refs, given, args = option, true, args[1:]
			continue
		}
		if len(args) < 2 || lower(args[0]) != "ids" {
			return refs, nil, ErrSyntax
		}
		n, ok := number.ParseInteger(args[1])
		switch {
		case !ok || n < 1:
			return refs, nil, errIDNumber
		case n > int64(len(args)-2):
			return refs, nil, errIDsDiffer
		}
		named, args = args[2:2+n], args[2+n:]
	}
	ids, err = parseIDs(named)
	return refs, ids, err
}

// The answers for an id.
const (
	entryAbsent  = "-1"
	entryDeleted = "1"
	entryKept    = "2"
)

func parseDeleteReferenced(args [][]byte) (do[stream], error) {
	refs, ids, err := parseDeletion(args)
	return func(s stream) {
		groups := s.groupsFor(refs)
		s.values(Numbers, nil)
		for _, id := range ids {
			s.add([]byte(s.deleteEntry(id, refs, groups)))
		}
	}, err
}

func parseAcknowledgeAndDelete(args [][]byte) (do[stream], error) {
	refs, ids, err := parseDeletion(args[1:])
	return func(s stream) {
		groups := s.groupsFor(refs)
		g, found := s.group(args[0])
		s.values(Numbers, nil)
		for _, id := range ids {
			switch {
			case !found || !s.removePending(g, id):
				s.add([]byte(entryAbsent))
			case s.deleteEntry(id, refs, groups) == entryKept:
				s.add([]byte(entryKept))
			default: // also if only the id was left
				s.add([]byte(entryDeleted))
			}
		}
	}, err
}

// groupsFor returns the groups that a deletion must look at.
func (s stream) groupsFor(refs references) []group {
	if refs == onlyAcknowledged || refs == deleteReferences {
		return s.groups()
	}
	return nil
}

func (s stream) deleteEntry(id entryID, refs references, groups []group) (answer string) {
	switch {
	case refs == onlyAcknowledged && (isUnread(id, groups) || s.isPending(id, groups)):
		return entryKept
	case refs == deleteReferences:
		for _, g := range groups {
			s.removePending(g, id)
		}
	}
	if _, found := s.remove(entryKey(id)); !found {
		return entryAbsent
	}
	if meta := s.about(); id.compare(meta.deleted) > 0 {
		meta.deleted = id
		s.setAbout(meta)
	}
	return entryDeleted
}

func isUnread(id entryID, groups []group) bool {
	return slices.ContainsFunc(groups, func(g group) bool { return g.last.compare(id) < 0 })
}

func (s stream) isPending(id entryID, groups []group) bool {
	return slices.ContainsFunc(groups, func(g group) bool { _, found := s.pending(g, id); return found })
}

// cutAcknowledged removes up to most entries between two ranks to which no group refers. It returns how many.
func (s stream) cutAcknowledged(from, to, most int) (n int) {
	type run struct{ from, to int }
	groups, runs := s.groups(), []run{{from, from}}
	for key := range s.Range(from, to) {
		id, last := idAt(key[1:]), &runs[len(runs)-1]
		if n == most || isUnread(id, groups) {
			break
		}
		if s.isPending(id, groups) {
			runs = append(runs, run{last.to + 1, last.to + 1})
		} else {
			last.to++
			n++
		}
	}
	for _, r := range slices.Backward(runs) {
		s.cut(r.from, r.to)
	}
	return n
}

// removePendingUpTo acknowledges the entries up to an id in all groups. Ids whose entries are gone already stay pending.
func (s stream) removePendingUpTo(last entryID) {
	for _, g := range s.groups() {
		from, _ := s.pendingFrom('p', g.number, s.firstID())
		to, _ := s.pendingFrom('p', g.number, last)
		for _, id := range append(s.pendingIDs(from, to), last) {
			if _, found := s.entry(id); found {
				s.removePending(g, id)
			}
		}
	}
}
