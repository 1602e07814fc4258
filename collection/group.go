package collection

import "encoding/binary"

func groupVerbs() []Verb {
	return []Verb{
		{"xgroup|create", Stream, writes, 2, 5, parseCreateGroup},
		{"xgroup|setid", Stream, writes, 2, 4, parseSetGroup},
		{"xgroup|destroy", Stream, removes, 1, 1, always(destroyGroup)},
		{"xgroup|createconsumer", Stream, writes, 2, 2, always(func(c *Call, args [][]byte) {
			if g, ok := c.mustHaveGroup(args[0]); ok {
				_, existed := c.consumer(g, args[1])
				c.flag(!existed)
			}
		})},
		{"xgroup|delconsumer", Stream, removes, 2, 2, always(deleteConsumer)},
		{"xreadgroup", Stream, writes, 3, 5, parseReadGroup},
		{"xack", Stream, removes, 2, -1, parseAcknowledge},
		{"xpending", Stream, reads, 1, 7, parsePending},
		{"xclaim", Stream, writes, 4, -1, parseClaim},
		{"xautoclaim", Stream, writes, 4, 7, parseClaimAny},
		{"xinfo|groups", Stream, reads, 0, 0, always(groupsInfo)},
		{"xinfo|consumers", Stream, reads, 1, 1, always(consumersInfo)},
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

func (c *Call) errNoGroup(name []byte) error {
	return refusalf("-NOGROUP No such consumer group '%s' for key name '%s'", name, c.Key)
}

func (c *Call) errNoKeyOrGroup(name []byte) error {
	return refusalf("-NOGROUP No such key '%s' or consumer group '%s'", c.Key, name)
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

func (c *Call) group(name []byte) (g group, found bool) {
	v, found := c.Get(groupKey(name))
	return groupOf(name, v), found
}

func (c *Call) setGroup(g group) {
	v := g.last.appendTo(binary.BigEndian.AppendUint64(make([]byte, 0, groupSize), g.number))
	c.put(groupKey(g.name), binary.BigEndian.AppendUint64(v, uint64(g.read)))
}

// groups returns all groups in the order of their names.
func (c *Call) groups() (all []group) {
	for key, v := range c.Range(c.groupRanks()) {
		all = append(all, groupOf(key[1:], v))
	}
	return all
}

// groupRanks returns the rank of the first group, and the one behind the last.
func (c *Call) groupRanks() (from, to int) {
	from, _ = c.Rank([]byte{'g'})
	to, _ = c.Rank([]byte{'g' + 1})
	return from, to
}

// groupOr returns a group. If there is none, the command fails with the error that missing returns.
func (c *Call) groupOr(name []byte, missing func(name []byte) error) (g group, ok bool) {
	if g, ok = c.group(name); !ok {
		c.fail(missing(name))
	}
	return g, ok
}

// mustHaveGroup returns a group. Without it, it answers as XGROUP does.
func (c *Call) mustHaveGroup(name []byte) (g group, ok bool) {
	if c.Len() == 0 {
		c.fail(errNoStream)
		return g, false
	}
	return c.groupOr(name, c.errNoGroup)
}

// numberKey returns the key, or the beginning of one, that has a letter and a number.
func numberKey(letter byte, number uint64) []byte {
	return binary.BigEndian.AppendUint64(append(make([]byte, 0, 1+8+16), letter), number)
}

// under returns the ranks of the pairs with a letter and a number.
func (c *Call) under(letter byte, number uint64) (from, to int) {
	from, _ = c.Rank(numberKey(letter, number))
	to, _ = c.Rank(numberKey(letter, number+1))
	return from, to
}

func (c *Call) count(letter byte, number uint64) int {
	from, to := c.under(letter, number)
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

func (p groupPlace) of(c *Call) entryID {
	if p.newest {
		return c.about().last
	}
	return p.id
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

func parseCreateGroup(args [][]byte) (do, error) {
	place, err := parsePlace("CREATE", args[1:])
	return func(c *Call) {
		switch _, found := c.group(args[0]); {
		case c.Len() == 0 && !place.create:
			c.fail(errNoStream)
		case place.wrong != nil:
			c.fail(place.wrong)
		case found:
			c.fail(errGroupExists)
		default:
			c.setGroup(group{args[0], c.nextMade(), place.of(c), place.read})
			c.done()
		}
	}, err
}

func parseSetGroup(args [][]byte) (do, error) {
	place, err := parsePlace("SETID", args[1:])
	return func(c *Call) {
		g, ok := c.mustHaveGroup(args[0])
		switch {
		case !ok:
		case place.wrong != nil:
			c.fail(place.wrong)
		default:
			g.last, g.read = place.of(c), place.read
			c.setGroup(g)
			c.done()
		}
	}, err
}

func destroyGroup(c *Call, args [][]byte) {
	if c.Len() == 0 {
		c.fail(errNoStream)
		return
	}
	g, found := c.group(args[0])
	if found {
		for _, x := range c.consumers(g) {
			c.cut(c.under('o', x.number))
		}
		c.cut(c.under('c', g.number))
		c.cut(c.under('p', g.number))
		c.remove(groupKey(g.name))
	}
	c.flag(found)
}

// hasGap reports whether XDEL may have removed an entry after an id, so that nobody can count those that follow.
func (c *Call) hasGap(s about, after entryID) bool {
	return c.entries() > 0 && !s.deleted.isZero() && c.firstID().compare(s.deleted) <= 0 && after.compare(s.deleted) <= 0
}

// position returns how many entries there ever were up to an id, if it can be known.
func (c *Call) position(s about, id entryID) int64 {
	n := int64(c.entries())
	switch first := c.firstID(); {
	case s.added == 0:
		return 0
	case n == 0 && id.compare(s.last) <= 0, id == s.last:
		return s.added
	case !id.isZero() && id.compare(s.deleted) < 0, id.compare(s.last) > 0, !s.deleted.isZero() && s.deleted.compare(first) >= 0:
		return unknown
	case id.compare(first) < 0:
		return s.added - n
	case id == first:
		return s.added - n + 1
	}
	return unknown
}

// lag returns how many entries a group has still to read. known is false if deleted ones are in the way.
func (c *Call) lag(s about, g group) (n int64, known bool) {
	first := c.firstID()
	switch {
	case s.added == 0, c.entries() == 0:
		return 0, true
	case g.last.compare(first) < 0 && s.deleted.compare(first) < 0:
		return int64(c.entries()), true
	case g.read != unknown && !c.hasGap(s, g.last):
		return s.added - g.read, true
	}
	read := c.position(s, g.last)
	return s.added - read, read != unknown
}

// advance notes that consumers have got an entry.
func (c *Call) advance(s about, g *group, id entryID) {
	if id.compare(g.last) <= 0 {
		return
	}
	if g.read != unknown && g.last.compare(c.firstID()) >= 0 && !c.hasGap(s, g.last) {
		g.read++
	} else if s.added > 0 {
		g.read = c.position(s, id)
	}
	g.last = id
}

func (c *Call) nameOfGroup(number uint64) []byte {
	for _, g := range c.groups() {
		if g.number == number {
			return g.name
		}
	}
	return nil
}
