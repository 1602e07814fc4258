package collection

import "github.com/ringraft/ringraft/internal/redis/number"

var errNewestOfGroup = refusal("The $ ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by specifying a proper ID, or use the > ID to get new messages. The $ ID would just return an empty result set.")

// parseReadGroup is for XREADGROUP on one stream: group, consumer, the last id that the consumer has, or >, how many entries
// it wants, and "noack".
func parseReadGroup(args [][]byte) (do[stream], error) {
	isNew := string(args[2]) == ">"
	var after entryID
	var wrong error // a missing group is told first
	switch {
	case isNew:
	case string(args[2]) == "$":
		wrong = errNewestOfGroup
	default:
		after, wrong = parseID(args[2], 0)
	}
	count, err := int64(0), error(nil)
	if len(args) > 3 {
		count, err = parseInteger(args[3])
	}
	if len(args) > 4 && lower(args[4]) != "noack" {
		err = ErrSyntax
	}
	return func(s stream) {
		g, found := s.group(args[0])
		switch {
		case !found:
			s.fail(s.errNotRead(args[0]))
		case wrong != nil:
			s.fail(wrong)
		case isNew:
			s.readNew(g, args[1], count, len(args) > 4)
		default:
			s.readAgain(g, args[1], after, count)
		}
	}, err
}

// countUnread answers with how many entries XREADGROUP has for a group.
func countUnread(s stream, args [][]byte) {
	g, ok := s.groupOr(args[0], s.errNotRead)
	if !ok {
		return
	}
	n := 0
	if from, ok := g.last.next(); ok {
		_, n = s.entriesBetween(from, lastID, unknown, false)
	}
	s.number(n)
}

func (s stream) errNotRead(group []byte) error {
	return refusalf("%v in XREADGROUP with GROUP option", s.errNoKeyOrGroup(group))
}

// readNew hands entries on that no consumer of the group has got.
func (s stream) readNew(g group, name []byte, count int64, noAck bool) {
	x, _ := s.consumer(g, name)
	var ids []entryID
	var out nested
	if from, ok := g.last.next(); ok {
		out, _ = s.read(from, count, func(id entryID) { ids = append(ids, id) })
	}
	meta := s.about()
	for _, id := range ids {
		s.advance(meta, &g, id)
		if noAck {
			continue
		}
		old, _ := s.pending(g, id) // after XGROUP SETID
		s.setPending(g, pending{id, x.number, s.Now, 1}, old.consumer)
		x.active = s.Now
	}
	if len(ids) > 0 {
		s.setGroup(g)
	}
	s.setConsumer(x)
	s.Answer = Answer{Shape: Nested}
	if len(ids) > 0 {
		s.nested(out)
	}
}

// readAgain returns entries that the consumer has not acknowledged. Those that are deleted have no fields.
func (s stream) readAgain(g group, name []byte, after entryID, count int64) {
	x, _ := s.consumer(g, name)
	s.setConsumer(x)
	var again []pending
	var out nested
	if next, ok := after.next(); ok {
		for key := range s.Range(s.pendingFrom('o', x.number, next)) {
			if s.endsAnswer(out) || count > 0 && int64(len(again)) == count {
				break
			}
			p, _ := s.pending(g, pendingID(key))
			if fields, found := s.entry(p.id); found {
				s.appendEntry(&out, p.id, fields)
				p.since = s.Now
				p.times++
			} else {
				out.list(2)
				out.id(p.id)
				out.noList()
			}
			again = append(again, p)
		}
	}
	for _, p := range again {
		s.setPending(g, p, x.number)
	}
	s.nested(listOf(len(again), out))
}

// pendingRoom is how many bytes a collection grows by at most if an entry is pending, also in pages that are half full.
const pendingRoom = 256

// fewUnread is for how many entries XREADGROUP asks for room without looking how many of them fit into its answer.
const fewUnread = 1024

// Grows returns how many bytes a command may add to a collection besides those that its arguments stand for.
func (v *Verb) Grows(c *Call, args [][]byte) int {
	if c.Tree != nil && c.inlined() {
		return c.expansionRoom(v.Type)
	}
	switch v.Name {
	case "xclaim":
		return len(args) * pendingRoom
	case "xreadgroup":
		if string(args[2]) != ">" && !c.Uncorrected {
			return 0 // its entries are pending already
		}
		g, _ := c.stream().group(args[0])
		_, n := c.stream().entriesBetween(g.last, lastID, unknown, false)
		if len(args) > 3 {
			if count, _ := number.ParseInteger(args[3]); count > 0 {
				n = int(min(int64(n), count))
			}
		}
		if n > fewUnread && !c.Uncorrected {
			from, _ := g.last.next()
			_, n = c.stream().read(from, int64(n), nil)
		}
		return n * pendingRoom
	}
	return 0
}
