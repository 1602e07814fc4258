package collection

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/ringraft/ringraft/internal/sys/longcopy"
)

// Most entries of a stream have the same field names. A dense stream keeps the first lists of names in the note of its tree, and never
// removes one. An entry with such names is stored as the number of the list, in one byte, and its values. Lists, names and values each
// have their length in front. Other entries are stored as nested answers have them.
const (
	maxNameLists = 32      // less than PartList, with which other entries begin
	maxNameBytes = 1 << 10 // of all lists: each change of the stream writes them
)

// storedFields are the names and values of an entry, in either form.
type storedFields []byte

func (f storedFields) sharesNames() bool { return len(f) > 0 && f[0] < maxNameLists }

func appendSized(b, text []byte) []byte {
	return longcopy.Append(binary.AppendUvarint(b, uint64(len(text))), text)
}

// cutSized is the inverse of appendSized. It returns nothing if b is damaged.
func cutSized(b []byte) (text, rest []byte) {
	size, n := binary.Uvarint(b)
	if n <= 0 || size > uint64(len(b)-n) {
		return nil, nil
	}
	return b[n:][:size], b[n:][size:]
}

// shareNames returns how the fields of a new entry are stored. It may add their names to the note.
func (s stream) shareNames(fields nested) storedFields {
	list, rest, _ := NextPart(fields)
	if !s.packs || list.Number <= 0 || list.Number%2 != 0 {
		return storedFields(fields)
	}
	names, stored := make([]byte, 0, 128), s.Scratch(len(fields))[:1]
	for range list.Number / 2 {
		var name, value Part
		name, rest, _ = NextPart(rest)
		value, rest, _ = NextPart(rest)
		names, stored = appendSized(names, name.Text), appendSized(stored, value.Text)
	}
	var ok bool
	stored[0], ok = s.nameList(names)
	if !ok {
		return storedFields(fields)
	}
	return stored
}

// nameList returns the number of a list of names. It adds a new list if there is room.
func (s stream) nameList(names []byte) (number byte, ok bool) {
	for lists := s.Note(); len(lists) > 0 && number < maxNameLists; number++ {
		var list []byte
		if list, lists = cutSized(lists); bytes.Equal(list, names) {
			return number, true
		}
	}
	if number == maxNameLists || len(s.Note())+len(names) > maxNameBytes {
		return 0, false
	}
	s.SetNote(appendSized(slices.Clip(s.Note()), names))
	return number, true
}

// appendFields appends the names and values of an entry as a list.
func (s stream) appendFields(out nested, f storedFields) nested {
	if !f.sharesNames() {
		return append(out, f...)
	}
	names, lists := cutSized(s.Note())
	for range f[0] {
		names, lists = cutSized(lists)
	}
	n := 0
	for rest := names; len(rest) > 0; n++ {
		_, rest = cutSized(rest)
	}
	out.list(2 * n)
	for values := []byte(f[1:]); len(names) > 0; {
		var name, value []byte
		name, names = cutSized(names)
		value, values = cutSized(values)
		out.text(name)
		out.text(value)
	}
	return out
}
