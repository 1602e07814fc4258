package exec

import (
	"github.com/ringraft/ringraft/collection"
	"github.com/ringraft/ringraft/op"
)

// This file lets operations read and write parts of large strings, without copying the rest. See op.RunOnParts.
//
// The draft of such a string is "edited": its Value is still the old one, and copies of the changed chunks lie over it. Savepoints treat
// chunks like the pages of a collection. A command that needs the string in one piece gets it from Tx.whole. The commit logs the bytes
// in which the chunks differ from the old value (extents.go).

const (
	// largeString is the length in bytes from which on only the changed parts of a string are logged.
	largeString = 4 << 10
	// chunkSize is how many bytes a change copies at least, and chunkCost is the memory of a chunk with its undo record.
	chunkSize = 512
	chunkCost = chunkSize + 96
)

// assembled is an edited string in one piece. It is no part of the draft, so a rollback drops it.
type assembled struct {
	bytes []byte // nil until a command needs them
	lent  bool   // a command may have kept the bytes, so they must not change
	held  int    // bytes that the transaction has counted for it
}

func (d *draft) edited() bool { return d.chunks != nil }

// length returns that of the value, in bytes.
func (d *draft) length() int {
	if d.edited() {
		return d.editedLength
	}
	return len(d.Value)
}

// readPart returns a copy of a part of the string. Behind its end there are zeros.
func (d *draft) readPart(from, to int) []byte {
	part := make([]byte, to-from)
	copy(part, suffix(d.Value, from))
	for at := from; at < to; at += chunkSize - at%chunkSize {
		copy(part[at-from:], suffix(d.chunks[uint64(at/chunkSize)].bytes, at%chunkSize))
	}
	return part
}

// suffix returns the bytes from a position on, which may lie behind their end.
func suffix(b []byte, from int) []byte { return b[min(from, len(b)):] }

// whole returns the value in one piece. It is valid until the next change, unless the caller marks it as lent.
func (t *Tx) whole(e *entry) []byte {
	if !e.edited() {
		return e.Value
	}
	if a := &e.assembled; a.bytes == nil {
		more := max(e.editedLength-a.held, 0)
		if !t.Hold(more) {
			return nil
		}
		a.held += more
		a.bytes = e.readPart(0, e.editedLength)
		a.lent = false
	}
	return e.assembled.bytes
}

// writePart puts bytes into the string, and creates it if the key has none.
func (t *Tx) writePart(e *entry, at int, part []byte) {
	if !e.present {
		t.notifyNew(e)
	}
	if !t.change(e) {
		return
	}
	t.resize(e, max(e.length(), at+len(part)))
	if a := &e.assembled; a.lent || len(a.bytes) != e.editedLength {
		a.bytes = nil
	} else {
		copy(a.bytes[at:], part)
	}
	for len(part) > 0 && t.err == nil {
		n := copy(t.ownChunk(e, at/chunkSize)[at%chunkSize:], part)
		at += n
		part = part[n:]
	}
}

// resize makes the draft an edited one. All its bytes count as changed, because each replica copies them.
func (t *Tx) resize(e *entry, length int) {
	switch {
	case e.valued: // the commit assembles it
		t.grow(length - e.length())
	case e.edited():
		t.countChanged(length - e.editedLength)
	default:
		t.countChanged(length)
	}
	if !e.edited() {
		e.chunks = map[uint64]page{}
	}
	e.present = true
	e.editedLength = length
}

// ownChunk returns a chunk that no savepoint shares.
func (t *Tx) ownChunk(e *entry, number int) []byte {
	old := e.chunks[uint64(number)]
	if old.epoch == t.epoch {
		return old.bytes
	}
	if old.bytes == nil {
		t.Hold(chunkCost)
	}
	chunk := e.readPart(number*chunkSize, (number+1)*chunkSize)
	t.undo = append(t.undo, undo{pages: e.chunks, number: uint64(number), page: old})
	e.chunks[uint64(number)] = page{chunk, t.epoch}
	return chunk
}

var _ op.RecordsInParts = (*records)(nil)

func (r *records) Outlines() op.Records  { return outlines{r} }
func (r *records) Borrowed() op.Records  { return borrowed{r} }
func (r *records) Length(key []byte) int { return (*Tx)(r).load(key).length() }

// Parts refuses short strings, which are copied, and those over the limit, whose writes must fail.
func (r *records) Parts(key []byte, end int) (collection.Parts, bool) {
	e := (*Tx)(r).load(key)
	length := max(e.length(), end)
	return parts{e}, r.limits.Features >= op.StringParts && !e.Tree && largeString <= length && length <= r.limits.MaxValue
}

// parts is the string of an entry as a [collection.Parts].
type parts struct{ *entry }

func (p parts) Len() int                   { return p.length() }
func (p parts) Read(from, to int) []byte   { return p.readPart(from, to) }
func (p parts) Write(at int, bytes []byte) { p.tx.writePart(p.entry, at, bytes) }

// outlines is records for operations that do not look at values. Edited strings have none.
type outlines struct{ *records }

func (o outlines) Lookup(key []byte) (op.Record, bool) {
	e := (*Tx)(o.records).load(key)
	if o.err != nil {
		return op.Record{}, false
	}
	rec := e.Record
	if e.edited() {
		rec.Value = nil
	}
	return rec, e.present
}

// borrowed is records for reads whose answers do not refer to the value. Later writes can then update an assembled string in place.
type borrowed struct{ *records }

func (b borrowed) Lookup(key []byte) (op.Record, bool) {
	t := (*Tx)(b.records)
	return t.recordOf(t.load(key))
}

// recordOf returns the record of an entry, with its whole value.
func (t *Tx) recordOf(e *entry) (op.Record, bool) {
	rec := e.Record
	rec.Value = t.whole(e)
	if t.err != nil {
		return op.Record{}, false
	}
	return rec, e.present
}
