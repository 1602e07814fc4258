package exec

import (
	"bytes"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/lru"
)

// An entry begins with the head of its record. Only a command that uses the value loads it, after the transaction has got the memory. The
// value must still have the version of the head, or the run starts again. Between commands, a run forgets the values that it has loaded.
// See docs/decisions/0124-heads.md.

const (
	// keptValueBytes is how many bytes of values a run loads before it forgets them. It keeps more of those from other nodes.
	keptValueBytes       = 4 << 20
	keptRemoteValueBytes = 16 << 20
	// cheapRemoteBytes is the length of the longest value that is not worth a second round trip.
	cheapRemoteBytes = 64 << 10
)

// extent is how much of a value a read brings along with the head.
type extent uint8

const (
	headOnly   extent = iota // up to op.HeadBytes
	cheapValue               // one that needs no reservation of memory
	wholeValue
	noValue
)

// covers reports whether a read of a replica here brings the value of a head.
func (x extent) covers(head *op.Record) bool {
	switch x {
	case headOnly:
		return !head.Compressed && len(head.Value) <= op.HeadBytes
	case cheapValue:
		return !head.Compressed || head.Length() <= lru.Lasting
	}
	return x == wholeValue
}

// remoteBytes returns the length of the longest value that a read of another node brings.
func (x extent) remoteBytes() int {
	if x == headOnly {
		return op.HeadBytes
	}
	return cheapRemoteBytes
}

// omitValue leaves the head of a record that a replica here has.
func (f *found) omitValue() {
	f.omitted = len(f.Value)
	f.inPlace = f.omitted > lru.Lasting && !f.Compressed
	if f.Compressed {
		f.omitted = f.Length()
	}
	f.Record = f.Head()
}

// storedLength returns the length of the stored value, whether that is loaded or not.
func (e *entry) storedLength() int { return max(int(e.omitted), len(e.stored.Value)) }

// ExpectValue is Exists for a command that is going to read the value. That spares a short one its second read.
func (t *Tx) ExpectValue(key []byte) (exists bool) {
	if t.trimmer.isCrowded() {
		return t.Exists(key)
	}
	return t.loadWith(key, cheapValue).present
}

// Length returns the length of the string at key in bytes, without loading it. It is 0 for other types.
func (t *Tx) Length(key []byte) int {
	t.checkRead(key)
	e := t.load(key)
	if e.Tree {
		return 0
	}
	return e.length()
}

// loadValue completes the Value of a draft that builds on the stored record.
func (t *Tx) loadValue(e *entry) {
	if e.valued {
		return
	}
	if e.omitted > 0 && t.err == nil {
		t.fetchValue(e)
	}
	if e.omitted == 0 {
		e.Value = e.stored.Value
	}
}

// loadBase is loadValue before a change of a part of the value.
func (t *Tx) loadBase(e *entry) {
	t.loadValue(e)
	e.isBase = e.isBase || !e.valued
}

func (t *Tx) fetchValue(e *entry) {
	reserved := int(e.omitted)
	if e.inPlace || t.memory.isLong(reserved) { // longRecord reserves for itself
		reserved = 0
	}
	if !t.memory.Hold(reserved) {
		return
	}
	whole, err := t.readValue(e)
	t.fail(err)
	if !t.memory.Hold(whole.copied - reserved - int(e.copiedBytes)) {
		return
	}
	e.stored.Value = whole.Value
	e.copiedBytes = int32(whole.copied)
	e.omitted = 0
	t.trimmer.noteValue(e)
}

// readValue returns the record of an entry, if that still has the version of its head.
func (t *Tx) readValue(e *entry) (whole found, err *op.Error) {
	s := t.source
	version := e.stored.Version
	local := s.here(t.ctx, wanted{key: e.key, extent: wholeValue, version: version})
	switch {
	case local && s.found.Version >= version:
		whole = s.found
	case t.memory.isLong(int(e.omitted)):
		whole, err = t.longRecord(e.key)
	default: // also if the replica here is behind: the head may have come from the leader
		res := s.ask(t.ctx, op.Get{Key: e.key, Inspect: true})
		whole = s.inspected(&res)
		err = res.Err
	}
	if err.AnswerTooLarge() || err == nil && whole.Version != version {
		return found{}, errChanged
	}
	return whole, err
}

// noteValue lets Trim forget a stored value that is more than a head.
func (m *trimmer) noteValue(e *entry) {
	if len(e.stored.Value) > op.HeadBytes {
		m.loaded = append(m.loaded, e)
		m.loadedBytes += len(e.stored.Value)
	}
}

// forgetValues keeps the newest value, because a loop may be working on it.
func (m *trimmer) forgetValues() {
	loaded := m.loaded
	kept := keptValueBytes
	if len(m.tx.source.missed) > 0 {
		kept = keptRemoteValueBytes
	}
	if m.loadedBytes <= kept || len(loaded) < 2 {
		return
	}
	newest := loaded[len(loaded)-1]
	for _, e := range loaded {
		if e != newest {
			m.forgetValue(e)
		}
	}
	m.loaded = append(reuse.Empty(loaded), newest)
	m.loadedBytes = 0
}

// forgetValue also takes an entry that has been recycled since its value was loaded.
func (m *trimmer) forgetValue(e *entry) {
	length := len(e.stored.Value)
	if e.isBase || length <= op.HeadBytes {
		return
	}
	e.stored = e.stored.Head()
	e.stored.Value = bytes.Clone(e.stored.Value)
	if !e.valued {
		e.Value = e.stored.Value
	}
	e.omitted = int32(length)
	e.inPlace = e.copiedBytes == 0
	m.tx.memory.release(int(e.copiedBytes) - len(e.stored.Value))
	e.copiedBytes = int32(len(e.stored.Value))
}
