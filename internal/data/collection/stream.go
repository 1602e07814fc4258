package collection

import "encoding/binary"

// A stream has these pairs:
//
//	a                   what is known of the whole stream, see about
//	c group, name       a consumer, see consumer.go
//	g name              a consumer group, see group.go
//	o consumer, id      an entry that is pending at a consumer
//	p group, id         the same: at whom, and since when, see pending.go
//	s id                an entry: its fields and values, see fieldnames.go
//
// Groups and consumers have numbers. Entries come last, since what grows at the end of a tree leaves full pages behind.
func streamVerbs() []verb[stream] {
	return append([]verb[stream]{
		{"xadd", writes, 3, -1, keepReferences.parseAddEntry},
		{"xlen", reads, 0, 0, always(func(s stream, _ [][]byte) { s.number(s.entries()) })},
		{"xrange", reads, 2, -1, parseEntries(false)},
		{"xrevrange", reads, 2, -1, parseEntries(true)},
		{"xdel", removes, 1, -1, parseDeleteEntries},
		{"xtrim", removes, 2, -1, keepReferences.parseTrimStream},
		{"xsetid", writes, 1, 5, parseSetID},
		{"xread", reads, 1, 2, parseReadStream},
		{"xinfo|stream", reads, 0, 3, parseStreamInfo},
		// Those that begin with stream are for fronts: for clients that wait, and for copies.
		{"stream|last", reads, 0, 0, always(func(s stream, _ [][]byte) { s.value(s.about().last.text(), true) })},
		{"stream|unread", reads, 1, 1, always(countUnread)},
		{"stream|pairs", reads, 0, 0, always(allPairs)},
		{"stream|copy", writes, 2, -1, parsePairs},
	}, groupVerbs()...)
}

// about is what is known of a whole stream, also when all its entries are gone.
type about struct {
	last    entryID // that an entry has got: the next one is greater
	deleted entryID // the greatest one that XDEL has removed
	added   int64   // entries that there ever were
	made    uint64  // groups and consumers that there ever were: each has a number of its own
}

const aboutSize = 4*8 + 8 + 8

func (s stream) about() (a about) {
	if v, _ := s.Get([]byte("a")); len(v) == aboutSize {
		a.last, a.deleted = idAt(v), idAt(v[16:])
		a.added, a.made = int64(binary.BigEndian.Uint64(v[32:])), binary.BigEndian.Uint64(v[40:])
	}
	return a
}

func (s stream) setAbout(a about) {
	v := a.deleted.appendTo(a.last.appendTo(s.Scratch(aboutSize)))
	s.put(append(s.Scratch(1), 'a'), binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(v, uint64(a.added)), a.made))
}

// nextMade returns the number of a new group or consumer.
func (s stream) nextMade() uint64 {
	meta := s.about()
	meta.made++
	s.setAbout(meta)
	return meta.made
}

// idAt reads an id. Of a damaged pair it returns what there is.
func idAt(b []byte) entryID { return entryID{wordAt(b, 0), wordAt(b, 8)} }

func wordAt(b []byte, at int) uint64 {
	if len(b) < at+8 {
		return 0
	}
	return binary.BigEndian.Uint64(b[at:])
}

const entryHead = 1 + 16

func entryKey(id entryID) []byte { return id.appendTo(append(make([]byte, 0, entryHead), 's')) }

// entryOf encodes names and values, which take turns.
func entryOf(fields [][]byte) nested {
	value := make(nested, 0, entryBound(fields))
	value.list(len(fields))
	for _, field := range fields {
		value.text(field)
	}
	return value
}

// entryBound returns how many bytes the result of entryOf has at most.
func entryBound(fields [][]byte) int {
	size := binary.MaxVarintLen32
	for _, field := range fields {
		size += len(field) + binary.MaxVarintLen32
	}
	return size
}

// entriesFrom returns the rank of the first entry whose id is not less than id.
func (s stream) entriesFrom(id entryID) int {
	rank, _ := s.Rank(entryKey(id))
	return rank
}

func (s stream) entries() int { return s.Len() - s.entriesFrom(entryID{}) }

// entry returns the fields of an entry.
func (s stream) entry(id entryID) (fields storedFields, found bool) { return s.Get(entryKey(id)) }

// idOf returns the id of the entry at a rank, 0-0 if there is none.
func (s stream) idOf(rank int) (id entryID) {
	if rank >= s.entriesFrom(entryID{}) {
		key, _ := s.at(rank)
		id = idAt(key[min(1, len(key)):])
	}
	return id
}

func (s stream) firstID() entryID { return s.idOf(s.entriesFrom(entryID{})) }
func (s stream) topID() entryID   { return s.idOf(s.Len() - 1) }

func parseDeleteEntries(args [][]byte) (do[stream], error) {
	ids, err := parseIDs(args)
	return func(s stream) {
		n, meta := 0, s.about()
		for _, id := range ids {
			if _, found := s.remove(entryKey(id)); found {
				n++
				if id.compare(meta.deleted) > 0 {
					meta.deleted = id
				}
			}
		}
		if n > 0 {
			s.setAbout(meta)
		}
		s.number(n)
	}, err
}

const (
	errSetSmallID   = refusal("The ID specified in XSETID is smaller than the target stream top item")
	errSetDeletedID = refusal("The ID specified in XSETID is smaller than current max_deleted_entry_id")
	errSetDeleted   = refusal("The ID specified in XSETID is smaller than the provided max_deleted_entry_id")
	errSetAdded     = refusal("The entries_added specified in XSETID is smaller than the target stream length")
	errNegative     = refusal("entries_added must be positive")
)

func parseSetID(args [][]byte) (do[stream], error) {
	id, err := parseID(args[0], 0)
	if err != nil {
		return nil, err
	}
	added, deleted := int64(-1), entryID{}
	for args = args[1:]; len(args) > 0; args = args[2:] {
		option := lower(args[0])
		switch {
		case len(args) > 1 && option == "entriesadded":
			if added, err = parseAtLeast(args[1], 0, errNegative); err != nil {
				return nil, err
			}
		case len(args) > 1 && option == "maxdeletedid":
			switch deleted, err = parseID(args[1], 0); {
			case err != nil:
				return nil, err
			case id.compare(deleted) < 0:
				return nil, errSetDeleted
			}
		default:
			return nil, ErrSyntax
		}
	}
	return func(s stream) {
		meta := s.about()
		switch {
		case s.Len() == 0:
			s.fail(ErrNoSuchKey)
			return
		case id.compare(meta.deleted) < 0:
			s.fail(errSetDeletedID)
			return
		case id.compare(s.topID()) < 0:
			s.fail(errSetSmallID)
			return
		case added >= 0 && added < int64(s.entries()):
			s.fail(errSetAdded)
			return
		}
		meta.last = id
		if added >= 0 {
			meta.added = added
		}
		if !deleted.isZero() {
			meta.deleted = deleted
		}
		s.setAbout(meta)
		s.done()
	}, nil
}

// LastID returns the last id that a stream has given out: its time and its sequence number.
func (c *Call) LastID() [2]uint64 {
	last := c.stream().about().last
	return [2]uint64{last.ms, last.seq}
}

// RaiseLastID makes the last id of a stream at least floor, and reports whether it was lower.
func (c *Call) RaiseLastID(floor [2]uint64) bool {
	s := c.stream().about()
	id := entryID{floor[0], floor[1]}
	if s.last.compare(id) >= 0 {
		return false
	}
	s.last = id
	c.stream().setAbout(s)
	return true
}
