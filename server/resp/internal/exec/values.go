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
	if t.values.isCrowded() {
		return t.Exists(key)
	}
	return t.loader.loadWith(key, cheapValue).present
}

// Length returns the length of the string at key in bytes, without loading it. It is 0 for other types.
func (s *Strings) Length(key []byte) int {
	s.tx.checkRead(key)
	e := s.tx.loader.load(key)
	if e.Tree {
		return 0
	}
	return e.length()
}

// values loads the stored values of a transaction's entries, and forgets them again.
type values struct {
	tx          *Tx
	loaded      []*entry // whose values may be forgotten, the newest last
	loadedBytes int
}

// load completes the Value of a draft that builds on the stored record.
func (v *values) load(e *entry) {
	if e.valued {
		return
	}
	if e.omitted > 0 && v.tx.err == nil {
		v.fetch(e)
	}
	if e.omitted == 0 {
		e.Value = e.stored.Value
	}
}

// loadBase is load before a change of a part of the value.
func (v *values) loadBase(e *entry) {
	v.load(e)
	e.isBase = e.isBase || !e.valued
}

func (v *values) fetch(e *entry) {
	t := v.tx
	reserved := int(e.omitted)
	if e.inPlace || t.memory.isLong(reserved) { // longRecord reserves for itself
		reserved = 0
	}
	if !t.memory.Hold(reserved) {
		return
	}
	whole, err := v.read(e)
	t.fail(err)
	if !t.memory.Hold(whole.copied - reserved - int(e.copiedBytes)) {
		return
	}
	e.stored.Value = whole.Value
	e.copiedBytes = int32(whole.copied)
	e.omitted = 0
	v.note(e)
}

// read returns the record of an entry, if that still has the version of its head.
func (v *values) read(e *entry) (whole found, err *op.Error) {
	t := v.tx
	s := t.source
	version := e.stored.Version
	local := s.here(t.ctx, wanted{key: e.key, extent: wholeValue, version: version})
	switch {
	case local && s.found.Version >= version:
		whole = s.found
	case t.memory.isLong(int(e.omitted)):
		whole, err = v.longRecord(e.key)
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

// isCrowded reports whether a value that is loaded now may be forgotten before its use.
func (v *values) isCrowded() bool { return v.loadedBytes > keptValueBytes/2 }

func (v *values) forgetLoaded() { v.loaded = nil }

// note lets Trim forget a stored value that is more than a head.
func (v *values) note(e *entry) {
	if len(e.stored.Value) > op.HeadBytes {
		v.loaded = append(v.loaded, e)
		v.loadedBytes += len(e.stored.Value)
	}
}

// trim keeps the newest value, because a loop may be working on it.
func (v *values) trim() {
	loaded := v.loaded
	kept := keptValueBytes
	if len(v.tx.source.missed) > 0 {
		kept = keptRemoteValueBytes
	}
	if v.loadedBytes <= kept || len(loaded) < 2 {
		return
	}
	newest := loaded[len(loaded)-1]
	for _, e := range loaded {
		if e != newest {
			v.forget(e)
		}
	}
	v.loaded = append(reuse.Empty(loaded), newest)
	v.loadedBytes = 0
}

// forget also takes an entry that has been recycled since its value was loaded.
func (v *values) forget(e *entry) {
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
	v.tx.memory.release(int(e.copiedBytes) - len(e.stored.Value))
	e.copiedBytes = int32(len(e.stored.Value))
}
