package groupop

import (
	"bytes"

	"github.com/ringraft/ringraft/internal/data/compressed"
	"github.com/ringraft/ringraft/internal/op"
)

// A dictionary of compressed values is a record of its group. It is of TermKind, so both groups keep it after a split. It is in slot 0,
// which comes first in a snapshot. See docs/decisions/0121-compression.md.
const dictionaryPrefix = op.AttachedPrefix + "\x00\x00m" + "dictionary"

// DictionaryKey returns the key of the record of a dictionary.
func DictionaryKey(id [8]byte) []byte { return append([]byte(dictionaryPrefix), id[:]...) }

// IsDictionary reports whether key is that of a dictionary.
func IsDictionary(key []byte) bool { return bytes.HasPrefix(key, []byte(dictionaryPrefix)) }

// DictionaryRecord returns a record that brings [op.Adopted.Dictionary] to a group. It may stand in front of the records of any [Refill].
func DictionaryRecord(dictionary []byte) op.Adopted {
	return op.Adopted{Key: []byte(dictionaryPrefix), Record: op.Record{Value: dictionary}}
}

// StoreDictionary gives a group the dictionary for the next values of a scope, and retires the scope's earlier ones. It is refused if
// dictionaries would take more than their share of the group.
type StoreDictionary struct{ Dictionary []byte }

func (StoreDictionary) Code() op.Code              { return op.CodeStoreDictionary }
func (StoreDictionary) NumSlots() int              { return 0 }
func (StoreDictionary) Check(op.Limits) *op.Error  { return nil }
func (o StoreDictionary) AppendTo(b []byte) []byte { return op.AppendBytes(b, o.Dictionary) }
func decodeStoreDictionary(r *op.Decoder) op.Op {
	return StoreDictionary{Dictionary: r.Bytes("dictionary")}
}

func (o StoreDictionary) Apply(s op.State) op.Result {
	d, err := compressed.Open(o.Dictionary)
	if err != nil {
		return op.Fail(op.Invalid("dictionary", "%v", err))
	}
	stored := s.(Target).StoreDictionary(d)
	if !stored {
		return op.Fail(&op.Error{Kind: op.KindOutOfMemory, Message: "dictionaries have their whole share of the group"})
	}
	return op.Result{}
}

// RetireDictionary ends the use of a dictionary for new values. It also removes the dictionary, unless a record or a prepared transaction
// needs it.
type RetireDictionary struct{ ID [8]byte }

func (RetireDictionary) Code() op.Code              { return op.CodeRetireDictionary }
func (RetireDictionary) NumSlots() int              { return 0 }
func (RetireDictionary) Check(op.Limits) *op.Error  { return nil }
func (o RetireDictionary) AppendTo(b []byte) []byte { return op.AppendBytes(b, o.ID[:]) }

func decodeRetireDictionary(r *op.Decoder) op.Op {
	var o RetireDictionary
	id := r.Bytes("id")
	if r.Err() == nil && len(id) != len(o.ID) {
		r.Fail("id: has %d bytes, not %d", len(id), len(o.ID))
	}
	copy(o.ID[:], id)
	return o
}

func (o RetireDictionary) Apply(s op.State) op.Result {
	s.(Target).RetireDictionary(o.ID)
	return op.Result{}
}
