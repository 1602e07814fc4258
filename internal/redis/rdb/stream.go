package rdb

import (
	"bytes"
	"encoding/binary"
	"slices"
)

// A stream is a list of nodes, its state, and its consumer groups. A node is the id of its first entry, and a listpack:
//
//	entries, deleted entries, number of names, names…, 0
//	flags, ms and seq as differences, [number of fields], [name] value…, number of elements before this one

// The flags of an entry.
const (
	entryDeleted   = 1
	entrySameNames = 2
)

// A node that is written is full with nodeEntries or nodeBytes, as by Redis's defaults.
const (
	nodeEntries = 100
	nodeBytes   = 4096
)

func (in *input) id() ID { return ID{in.length(), in.length()} }

func (in *input) rawID() ID {
	return ID{binary.BigEndian.Uint64(in.next(8)), binary.BigEndian.Uint64(in.next(8))}
}

func (d *decoder) stream(code byte) {
	d.part.Type = Stream
	var top ID
	for range d.length() {
		base := input{window: d.string()}
		d.node(base.rawID(), newListpack(d.string()), &top)
	}
	s := &StreamState{Added: int64(d.length()), Last: d.id()}
	if s.Last.compare(top) < 0 {
		damaged("a stream has the entry %v, after its last id %v", top, s.Last)
	}
	if code >= typeStreamCounted {
		d.id() // of the first entry
		s.MaxDeleted, s.Added = d.id(), int64(d.length())
	}
	for range d.length() {
		s.Groups = append(s.Groups, d.group(code))
	}
	if d.part.State = s; code >= typeStreamProducers {
		d.skipProducers()
	}
}

// node raises top to the highest id.
func (d *decoder) node(base ID, p *packed, top *ID) {
	p.integer()
	p.integer()
	var names [][]byte
	for range p.integer() {
		names = append(names, p.text())
	}
	for p.integer(); p.more(); p.integer() {
		flags, n, size := p.integer(), int64(len(names)), 0
		e := Entry{ID: ID{base.Ms + uint64(p.integer()), base.Seq + uint64(p.integer())}}
		if flags&entrySameNames == 0 {
			n = p.integer()
		}
		e.Fields = slices.Grow(e.Fields, 2*int(max(0, min(n, 16))))
		for i := range n {
			if flags&entrySameNames == 0 {
				e.Fields = append(e.Fields, p.text(), p.text())
			} else {
				e.Fields = append(e.Fields, names[i], p.text())
			}
			size += len(e.Fields[2*i]) + len(e.Fields[2*i+1]) + 2
		}
		if flags&entryDeleted != 0 {
			continue
		}
		if e.ID.compare(*top) > 0 {
			*top = e.ID
		}
		d.makeRoom(size)
		d.part.Entries = append(d.part.Entries, e)
	}
}

func (d *decoder) group(code byte) Group {
	g := Group{Name: d.string(), Last: d.id(), Read: -1}
	if code >= typeStreamCounted {
		g.Read = int64(d.length())
	}
	unowned := map[ID]Pending{}
	for range d.length() {
		p := Pending{ID: d.rawID(), Since: d.signed(8), Times: int64(d.length())}
		unowned[p.ID] = p
	}
	for range d.length() {
		c := Consumer{Name: d.string(), Seen: d.signed(8)}
		if code >= typeStreamActive {
			d.next(8)
		}
		c.Pending = d.takePending(unowned)
		g.Consumers = append(g.Consumers, c)
	}
	if code >= typeStreamNacks { // entries that XNACK has given back stay claimable, at a consumer without a name
		if nacked := d.takePending(unowned); len(nacked) > 0 {
			g.Consumers = append(g.Consumers, Consumer{Name: []byte{}, Pending: nacked})
		}
	}
	if len(unowned) > 0 {
		damaged("%d pending entries have no consumer", len(unowned))
	}
	return g
}

func (d *decoder) takePending(unowned map[ID]Pending) (own []Pending) {
	for range d.length() {
		id := d.rawID()
		p, found := unowned[id]
		if !found {
			damaged("entry %v is pending at a consumer, but not in its group", id)
		}
		delete(unowned, id)
		own = append(own, p)
	}
	return own
}

func (d *decoder) skipProducers() {
	d.skipLengths(2) // settings
	producers := d.length()
	if producers > 0 {
		d.omitOfKey("the ids by which XADD IDMP recognizes repeats")
	}
	for range producers {
		d.string()
		for range d.length() {
			d.string()
			d.id()
		}
	}
	d.skipLengths(2) // counts
}

func appendID(b []byte, id ID) []byte { return appendLength(appendLength(b, id.Ms), id.Seq) }

func appendRawID(b []byte, id ID) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, id.Ms), id.Seq)
}

func (d Dialect) appendStream(b []byte, p *Part, code byte) []byte {
	var nodes []byte
	n, s, first := 0, p.State, ID{}
	for rest := p.Entries; len(rest) > 0; n++ {
		nodes, rest = d.appendNode(nodes, rest)
		first = p.Entries[0].ID
	}
	if s == nil {
		s = &StreamState{Last: p.Entries[len(p.Entries)-1].ID, Added: int64(p.From + p.Len())}
	}
	b = appendID(appendLength(append(appendLength(b, n), nodes...), len(p.Entries)), s.Last)
	if code >= typeStreamCounted {
		b = appendLength(appendID(appendID(b, first), s.MaxDeleted), s.Added)
	}
	b = appendLength(b, len(s.Groups))
	for _, g := range s.Groups {
		if b = appendID(appendString(b, g.Name), g.Last); code >= typeStreamCounted {
			b = appendLength(b, g.Read)
		}
		b = appendConsumers(b, g.Consumers)
	}
	return b
}

// appendNode appends the first entries, and returns the others.
func (d Dialect) appendNode(b []byte, entries []Entry) (_ []byte, rest []Entry) {
	head, body := listpack{dialect: d}, listpack{dialect: d}
	first, n := entries[0], 0
	for ; n < min(len(entries), nodeEntries) && len(body.elements) < nodeBytes; n++ {
		body.entry(entries[n], first)
	}
	head.integer(int64(n))
	head.integer(0)
	head.integer(int64(len(first.Fields) / 2))
	for i := 0; i < len(first.Fields); i += 2 {
		head.text(first.Fields[i])
	}
	head.integer(0)
	head.elements, head.n = append(head.elements, body.elements...), head.n+body.n
	return head.appendTo(appendRawID(appendLength(b, 16), first.ID)), entries[n:]
}

func (l *listpack) entry(e, first Entry) {
	same, before := len(e.Fields) == len(first.Fields), l.n
	for i := 0; same && i < len(e.Fields); i += 2 {
		same = bytes.Equal(e.Fields[i], first.Fields[i])
	}
	if same {
		l.integer(entrySameNames)
	} else {
		l.integer(0)
	}
	l.integer(int64(e.ID.Ms - first.ID.Ms))
	l.integer(int64(e.ID.Seq - first.ID.Seq))
	if !same {
		l.integer(int64(len(e.Fields) / 2))
	}
	for i, text := range e.Fields {
		if !same || i%2 == 1 {
			l.text(text)
		}
	}
	l.integer(int64(l.n - before))
}

func appendConsumers(b []byte, consumers []Consumer) []byte {
	var all []Pending
	for _, c := range consumers {
		all = append(all, c.Pending...)
	}
	slices.SortFunc(all, func(a, b Pending) int { return a.ID.compare(b.ID) })
	b = appendLength(b, len(all))
	for _, p := range all {
		b = appendLength(appendTime(appendRawID(b, p.ID), p.Since), p.Times)
	}
	b = appendLength(b, len(consumers))
	for _, c := range consumers {
		b = appendLength(appendTime(appendString(b, c.Name), c.Seen), len(c.Pending))
		for _, p := range c.Pending {
			b = appendRawID(b, p.ID)
		}
	}
	return b
}
