package collection

import "github.com/ringraft/ringraft/internal/redis/number"

func groupsInfo(c *Call, _ [][]byte) {
	if c.Len() == 0 {
		c.fail(ErrNoSuchKey)
		return
	}
	s, groups := c.about(), c.groups()
	var out nested
	out.list(len(groups))
	for _, g := range groups {
		out.dict(6)
		out.name("name")
		out.text(g.name)
		out.namedInteger("consumers", int64(c.count('c', g.number)))
		out.namedInteger("pending", int64(c.count('p', g.number)))
		c.progress(&out, s, g)
	}
	c.nested(out)
}

// progress appends three pairs that tell how far a group has read.
func (c *Call) progress(out *nested, s about, g group) {
	out.name("last-delivered-id")
	out.id(g.last)
	out.name("entries-read")
	if g.read == unknown {
		out.null()
	} else {
		out.integer(g.read)
	}
	out.name("lag")
	if lag, known := c.lag(s, g); known {
		out.integer(lag)
	} else {
		out.null()
	}
}

func consumersInfo(c *Call, args [][]byte) {
	g, found := c.group(args[0])
	switch {
	case c.Len() == 0:
		c.fail(ErrNoSuchKey)
		return
	case !found:
		c.fail(c.errNoGroup(args[0]))
		return
	}
	all := c.consumers(g)
	var out nested
	out.list(len(all))
	for _, x := range all {
		out.dict(4)
		out.name("name")
		out.text(x.name)
		out.namedInteger("pending", int64(c.count('o', x.number)))
		out.namedInteger("idle", max(c.Now-x.seen, 0))
		out.name("inactive")
		if x.active == unknown {
			out.integer(unknown)
		} else {
			out.integer(max(c.Now-x.active, 0))
		}
	}
	c.nested(out)
}

func parseStreamInfo(args [][]byte) (do, error) {
	if len(args) == 0 {
		return func(c *Call) { c.streamInfo(false, 0) }, nil
	}
	count, wrong := int64(10), error(nil) // a missing stream is told first
	if lower(args[0]) != "full" || len(args) == 2 || len(args) == 3 && lower(args[1]) != "count" {
		wrong = errSubcommand("XINFO", "STREAM")
	} else if len(args) == 3 {
		n, ok := number.ParseInteger(args[2])
		if !ok {
			wrong = ErrInteger
		}
		if n >= 0 {
			count = n
		}
	}
	return func(c *Call) {
		if c.Len() > 0 && wrong != nil {
			c.fail(wrong)
			return
		}
		c.streamInfo(true, count)
	}, nil
}

func (c *Call) streamInfo(full bool, count int64) {
	if c.Len() == 0 {
		c.fail(ErrNoSuchKey)
		return
	}
	s, n := c.about(), c.entries()
	blocks := (n + blockSize - 1) / blockSize
	var out nested
	if full {
		out.dict(9)
	} else {
		out.dict(10)
	}
	out.namedInteger("length", int64(n))
	out.namedInteger("radix-tree-keys", int64(blocks)) // Redis's for small entries
	out.namedInteger("radix-tree-nodes", int64(blocks)+1)
	out.name("last-generated-id")
	out.id(s.last)
	out.name("max-deleted-entry-id")
	out.id(s.deleted)
	out.namedInteger("entries-added", s.added)
	out.name("recorded-first-entry-id")
	out.id(c.firstID())
	if full {
		c.fullInfo(&out, s, count)
		c.nested(out)
		return
	}
	from, to := c.groupRanks()
	out.namedInteger("groups", int64(to-from))
	for _, end := range []string{"first-entry", "last-entry"} {
		pairs, n := c.entriesBetween(entryID{}, lastID, 1, end == "last-entry")
		if out.name(end); n == 0 {
			out.null()
		}
		for key, fields := range pairs {
			c.appendEntry(&out, idAt(key[1:]), fields)
		}
	}
	c.nested(out)
}

// fullInfo appends entries, groups and their consumers. A count of 0 is for all entries.
func (c *Call) fullInfo(out *nested, s about, count int64) {
	out.name("entries")
	entries, _ := c.read(entryID{}, count, nil)
	out.parts(entries)
	groups := c.groups()
	out.name("groups")
	out.list(len(groups))
	for _, g := range groups {
		out.dict(7)
		out.name("name")
		out.text(g.name)
		c.progress(out, s, g)
		names := c.names(g)
		c.pendingInfo(out, g, 'p', g.number, count, names)
		consumers := c.consumers(g)
		out.name("consumers")
		out.list(len(consumers))
		for _, x := range consumers {
			out.dict(5)
			out.name("name")
			out.text(x.name)
			out.namedInteger("seen-time", x.seen+c.WallOffset)
			out.namedInteger("active-time", shiftActive(x.active, c.WallOffset))
			c.pendingInfo(out, g, 'o', x.number, count, nil)
		}
	}
}

// pendingInfo appends how many entries are pending, and the first ones, with the names of their consumers if there are any.
func (c *Call) pendingInfo(out *nested, g group, letter byte, number uint64, count int64, names map[uint64][]byte) {
	from, to := c.under(letter, number)
	out.namedInteger("pel-count", int64(to-from))
	if count > 0 && (count < int64(to-from) || c.Uncorrected) { // the sum overflows with a huge count
		to = int(min(int64(to), int64(from)+count))
	}
	out.name("pending")
	out.list(to - from)
	for key := range c.Range(from, to) {
		p, _ := c.pending(g, pendingID(key))
		if names == nil {
			out.list(3)
			out.id(p.id)
		} else {
			out.list(4)
			out.id(p.id)
			c.boundedText(out, names[p.consumer])
		}
		out.integer(p.since + c.WallOffset)
		out.integer(p.times)
	}
}
