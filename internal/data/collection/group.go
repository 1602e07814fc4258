package collection

import "encoding/binary"

func groupVerbs() []verb[stream] {
	return []verb[stream]{
		{"xgroup|create", writes, 2, 5, parseCreateGroup},
		{"xgroup|setid", writes, 2, 4, parseSetGroup},
		{"xgroup|destroy", removes, 1, 1, always(destroyGroup)},
		{"xgroup|createconsumer", writes, 2, 2, always(func(s stream, args [][]byte) {
			if g, ok := s.mustHaveGroup(args[0]); ok {
				_, existed := s.consumer(g, args[1])
				s.flag(!existed)
			}
		})},
		{"xgroup|delconsumer", removes, 2, 2, always(deleteConsumer)},
		{"xreadgroup", writes, 3, 5, parseReadGroup},
		{"xack", removes, 2, -1, parseAcknowledge},
		{"xpending", reads, 1, 7, parsePending},
		{"xclaim", writes, 4, -1, parseClaim},
		{"xautoclaim", writes, 4, 7, parseClaimAny},
		{"xinfo|groups", reads, 0, 0, always(groupsInfo)},
		{"xinfo|consumers", reads, 1, 1, always(consumersInfo)},
	}
}

const (
	errNoStream    = refusal("The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM option to create an empty stream automatically.")
	errGroupExists = refusal("-BUSYGROUP Consumer Group name already exists")
	errReadNumber  = refusal("value for ENTRIESREAD must be positive or -1")
)

// errSubcommand is Redis's refusal of arguments of a subcommand.
func errSubcommand(command, sub string) error {
	return refusalf("unknown subcommand or wrong number of arguments for '%s'. Try %s HELP.", sub, command)
}

func (s stream) errNoGroup(name []byte) error {
	return refusalf("-NOGROUP No such consumer group '%s' for key name '%s'", name, s.Key)
}

func (s stream) errNoKeyOrGroup(name []byte) error {
	return refusalf("-NOGROUP No such key '%s' or consumer group '%s'", s.Key, name)
}

// group is a consumer group.
type group struct {
	name   []byte
	number uint64
	last   entryID // that consumers have got
	read   int64   // entries up to last, also those that are gone; unknown if it is not known
}

const (
	groupSize = 8 + 16 + 8
	unknown   = -1
)

func groupKey(name []byte) []byte { return append([]byte{'g'}, name...) }

func groupOf(name, v []byte) group {
	return group{name, wordAt(v, 0), idAt(v[min(8, len(v)):]), int64(wordAt(v, 24))}
}

func (s stream) group(name []byte) (g group, found bool) {
	v, found := s.Get(groupKey(name))
	return groupOf(name, v), found
}

func (s stream) setGroup(g group) {
	s.put(groupKey(g.name), appendWords(make([]byte, 0, groupSize), g.number, g.last.ms, g.last.seq, uint64(g.read)))
}

// groups returns all groups in the order of their names.
func (s stream) groups() (all []group) {
	for key, v := range s.Range(s.ranksUnder('g')) {
		all = append(all, groupOf(key[1:], v))
	}
	return all
}

// groupOr returns a group. If there is none, the command fails with the error that missing returns.
func (s stream) groupOr(name []byte, missing func(name []byte) error) (g group, ok bool) {
	g, ok = s.group(name)
	if !ok {
		s.fail(missing(name))
	}
	return g, ok
}

// mustHaveGroup returns a group. Without it, it answers as XGROUP does.
func (s stream) mustHaveGroup(name []byte) (g group, ok bool) {
	if s.Len() == 0 {
		s.fail(errNoStream)
		return g, false
	}
	return s.groupOr(name, s.errNoGroup)
}

// numberKey returns the key, or the beginning of one, that has a letter and a number.
func numberKey(letter byte, number uint64) []byte {
	return binary.BigEndian.AppendUint64(append(make([]byte, 0, 1+8+16), letter), number)
}

// under returns the ranks of the pairs with a letter and a number.
func (s stream) under(letter byte, number uint64) (from, to int) {
	from, _ = s.Rank(numberKey(letter, number))
	to, _ = s.Rank(numberKey(letter, number+1))
	return from, to
}

func (s stream) count(letter byte, number uint64) int {
	from, to := s.under(letter, number)
	return to - from
}

// groupPlace is what XGROUP CREATE and SETID say of where a group begins.
type groupPlace struct {
	newest bool
	id     entryID
	wrong  error // of the id: a missing group is told first
	read   int64
	create bool // the stream, if there is none
}

func (p groupPlace) of(s stream) entryID {
	if p.newest {
		return s.about().last
	}
	return p.id
}

// entriesRead keeps the lag of a group from being negative.
func (p groupPlace) entriesRead(s stream) int64 {
	if s.BoundedReads {
		return min(p.read, s.about().added)
	}
	return p.read
}

func parsePlace(sub string, args [][]byte) (p groupPlace, err error) {
	p.read = unknown
	for rest := args[1:]; len(rest) > 0; rest = rest[1:] {
		switch option := lower(rest[0]); {
		case option == "mkstream" && sub == "CREATE":
			p.create = true
		case option == "entriesread" && len(rest) > 1:
			rest = rest[1:]
			if p.read, err = parseAtLeast(rest[0], unknown, errReadNumber); err != nil {
				return p, err
			}
		default:
			return p, errSubcommand("XGROUP", sub)
		}
	}
	if p.newest = string(args[0]) == "$"; p.newest {
		return p, nil
	}
	if sub == "SETID" {
		p.id, p.wrong = parseEnd(args[0], 0)
	} else {
		p.id, p.wrong = parseID(args[0], 0)
	}
	return p, nil
}

func parseCreateGroup(args [][]byte) (do[stream], error) {
	place, err := parsePlace("CREATE", args[1:])
	return func(s stream) {
		switch _, found := s.group(args[0]); {
		case s.Len() == 0 && !place.create:
			s.fail(errNoStream)
		case place.wrong != nil:
			s.fail(place.wrong)
		case found:
			s.fail(errGroupExists)
		default:
			s.setGroup(group{args[0], s.nextMade(), place.of(s), place.entriesRead(s)})
			s.done()
		}
	}, err
}

func parseSetGroup(args [][]byte) (do[stream], error) {
	place, err := parsePlace("SETID", args[1:])
	return func(s stream) {
		g, ok := s.mustHaveGroup(args[0])
		switch {
		case !ok:
		case place.wrong != nil:
			s.fail(place.wrong)
		default:
			g.last, g.read = place.of(s), place.entriesRead(s)
			s.setGroup(g)
			s.done()
		}
	}, err
}

func destroyGroup(s stream, args [][]byte) {
	if s.Len() == 0 {
		s.fail(errNoStream)
		return
	}
	g, found := s.group(args[0])
	if found {
		for _, x := range s.consumers(g) {
			s.cut(s.under('o', x.number))
		}
		s.cut(s.under('c', g.number))
		s.cut(s.under('p', g.number))
		s.remove(groupKey(g.name))
	}
	s.flag(found)
}

// hasGap reports whether XDEL may have removed an entry after an id, so that nobody can count those that follow.
func (s stream) hasGap(meta about, after entryID) bool {
	return s.entries() > 0 && !meta.deleted.isZero() && s.firstID().compare(meta.deleted) <= 0 && after.compare(meta.deleted) <= 0
}

// position returns how many entries there ever were up to an id, if it can be known.
func (s stream) position(meta about, id entryID) int64 {
	n := int64(s.entries())
	switch first := s.firstID(); {
	case meta.added == 0:
		return 0
	case n == 0 && id.compare(meta.last) <= 0, id == meta.last:
		return meta.added
	case !id.isZero() && id.compare(meta.deleted) < 0, id.compare(meta.last) > 0, !meta.deleted.isZero() && meta.deleted.compare(first) >= 0:
		return unknown
	case id.compare(first) < 0:
		return meta.added - n
	case id == first:
		return meta.added - n + 1
	}
	return unknown
}

// lag returns how many entries a group has still to read. known is false if deleted ones are in the way.
func (s stream) lag(meta about, g group) (n int64, known bool) {
	first := s.firstID()
	switch {
	case meta.added == 0, s.entries() == 0:
		return 0, true
	case g.last.compare(first) < 0 && meta.deleted.compare(first) < 0:
		return int64(s.entries()), true
	case g.read != unknown && !s.hasGap(meta, g.last):
		return meta.added - g.read, true
	}
	read := s.position(meta, g.last)
	return meta.added - read, read != unknown
}

// advance notes that consumers have got an entry.
func (s stream) advance(meta about, g *group, id entryID) {
	if id.compare(g.last) <= 0 {
		return
	}
	if g.read != unknown && g.last.compare(s.firstID()) >= 0 && !s.hasGap(meta, g.last) {
		g.read++
	} else if meta.added > 0 {
		g.read = s.position(meta, id)
	}
	g.last = id
}

func (s stream) nameOfGroup(number uint64) []byte {
	for _, g := range s.groups() {
		if g.number == number {
			return g.name
		}
	}
	return nil
}
