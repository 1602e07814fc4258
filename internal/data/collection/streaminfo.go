package collection

import "github.com/ringraft/ringraft/internal/redis/number"

func groupsInfo(s stream, _ [][]byte) {
	if s.Len() == 0 {
		s.fail(ErrNoSuchKey)
		return
	}
	meta, groups := s.about(), s.groups()
	var out nested
	out.list(len(groups))
	for _, g := range groups {
		out.dict(6)
		out.name("name")
		out.text(g.name)
		out.namedInteger("consumers", int64(s.count('c', g.number)))
		out.namedInteger("pending", int64(s.count('p', g.number)))
		s.progress(&out, meta, g)
	}
	s.nested(out)
}

// progress appends three pairs that tell how far a group has read.
func (s stream) progress(out *nested, meta about, g group) {
	out.name("last-delivered-id")
	out.id(g.last)
	out.name("entries-read")
	if g.read == unknown {
		out.null()
	} else {
		out.integer(g.read)
	}
	out.name("lag")
	if lag, known := s.lag(meta, g); known {
		out.integer(lag)
	} else {
		out.null()
	}
}

func consumersInfo(s stream, args [][]byte) {
	g, found := s.group(args[0])
	switch {
	case s.Len() == 0:
		s.fail(ErrNoSuchKey)
		return
	case !found:
		s.fail(s.errNoGroup(args[0]))
		return
	}
	all := s.consumers(g)
	var out nested
	out.list(len(all))
	for _, x := range all {
		out.dict(4)
		out.name("name")
		out.text(x.name)
		out.namedInteger("pending", int64(s.count('o', x.number)))
		out.namedInteger("idle", max(s.Now-x.seen, 0))
		out.name("inactive")
		if x.active == unknown {
			out.integer(unknown)
		} else {
			out.integer(max(s.Now-x.active, 0))
		}
	}
	s.nested(out)
}

func parseStreamInfo(args [][]byte) (do[stream], error) {
	if len(args) == 0 {
		return func(s stream) { s.streamInfo(false, 0) }, nil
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
	return func(s stream) {
		if s.Len() > 0 && wrong != nil {
			s.fail(wrong)
			return
		}
		s.streamInfo(true, count)
	}, nil
}

func (s stream) streamInfo(full bool, count int64) {
	if s.Len() == 0 {
		s.fail(ErrNoSuchKey)
		return
	}
	meta, n := s.about(), s.entries()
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
	out.id(meta.last)
	out.name("max-deleted-entry-id")
	out.id(meta.deleted)
	out.namedInteger("entries-added", meta.added)
	out.name("recorded-first-entry-id")
	out.id(s.firstID())
	if full {
		s.fullInfo(&out, meta, count)
		s.nested(out)
		return
	}
	from, to := s.ranksUnder('g')
	out.namedInteger("groups", int64(to-from))
	for _, end := range []string{"first-entry", "last-entry"} {
		pairs, n := s.entriesBetween(entryID{}, lastID, 1, end == "last-entry")
		if out.name(end); n == 0 {
			out.null()
		}
		for key, fields := range pairs {
			s.appendEntry(&out, idAt(key[1:]), fields)
		}
	}
	s.nested(out)
}

// fullInfo appends entries, groups and their consumers. A count of 0 is for all entries.
func (s stream) fullInfo(out *nested, meta about, count int64) {
	out.name("entries")
	entries, _ := s.read(entryID{}, count, nil)
	out.parts(entries)
	groups := s.groups()
	out.name("groups")
	out.list(len(groups))
	for _, g := range groups {
		out.dict(7)
		out.name("name")
		out.text(g.name)
		s.progress(out, meta, g)
		names := s.names(g)
		s.pendingInfo(out, g, 'p', g.number, count, names)
		consumers := s.consumers(g)
		out.name("consumers")
		out.list(len(consumers))
		for _, x := range consumers {
			out.dict(5)
			out.name("name")
			out.text(x.name)
			out.namedInteger("seen-time", x.seen+s.WallOffset)
			out.namedInteger("active-time", shiftActive(x.active, s.WallOffset))
			s.pendingInfo(out, g, 'o', x.number, count, nil)
		}
	}
}

// pendingInfo appends how many entries are pending, and the first ones, with the names of their consumers if there are any.
func (s stream) pendingInfo(out *nested, g group, letter byte, number uint64, count int64, names map[uint64][]byte) {
	from, to := s.under(letter, number)
	out.namedInteger("pel-count", int64(to-from))
	if count > 0 && (count < int64(to-from) || s.Uncorrected) { // the sum overflows with a huge count
		to = int(min(int64(to), int64(from)+count))
	}
	out.name("pending")
	out.list(to - from)
	for key := range s.Range(from, to) {
		p, _ := s.pending(g, pendingID(key))
		if names == nil {
			out.list(3)
			out.id(p.id)
		} else {
			out.list(4)
			out.id(p.id)
			s.boundedText(out, names[p.consumer])
		}
		out.integer(p.since + s.WallOffset)
		out.integer(p.times)
	}
}
