package state

import (
	"cmp"

	"github.com/ringraft/ringraft/internal/data/collection"
	"github.com/ringraft/ringraft/internal/data/compressed"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/compat"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/records"
	"github.com/ringraft/ringraft/raftfsm/internal/view"
)

// This file has what an operation does with one record. op.State describes the methods.

// Store puts a copy of r at key. To make room, it first removes expired records, even protected ones. Then it evicts the least recently
// used records.
func (s *State) Store(key []byte, r op.Record) (version uint64, replaced bool, err *op.Error) {
	consumed := s.records.Consume(key, &r, false)
	if consumed {
		return 0, false, nil
	}
	if r.Compressed && !s.HasDictionary(compressed.DictionaryOf(r.Value)) { // txnop.CheckDictionaries comes first, and refuses the whole write
		return 0, false, op.Unavailable("the group lacks the dictionary of a compressed value")
	}
	old := s.records.Live(key)
	if err := s.admission.AdmitRecord(&old, &r); err != nil {
		return 0, false, err
	}
	version = s.records.Put(&old, &r)
	s.evictor.EvictFor(key)
	return version, old.Stamp != 0, nil
}

func (s *State) Amend(key []byte, deadline int64, protected bool) (version uint64) {
	old := s.records.Live(key)
	if old.Stamp == 0 {
		return 0
	}
	head := s.admission.AdmitHead(&old, deadline, protected)
	if old.Stamp == 0 {
		return 0
	}
	return s.records.Amend(&old, head)
}

func (s *State) Remove(key []byte) (version uint64, existed bool) { return s.records.Remove(key) }

func (s *State) Surely(grow int64, run func()) *op.Error {
	if grow > 0 {
		s.evictor.Reclaim(grow)
		if err := s.admission.Room(grow, op.Ration{}); err != nil {
			return err
		}
	}
	s.evictor.Admitted(run)
	return nil
}

// The values that Lookup and Page return are valid while the command is applied. In its answer they
// are valid for ever.
func (s *State) Lookup(key []byte) (op.Record, bool) {
	head, found := s.Peek(key)
	return s.Load(head), found
}

func (s *State) Peek(key []byte) (op.Record, bool) { return s.records.Peek(key) }

func (s *State) Load(rec op.Record) op.Record {
	if !rec.Compressed {
		s.values.Own(&rec.Value)
		return rec
	}
	rec, err := s.records.Dictionaries().Decompress(&s.values, rec)
	s.damage = cmp.Or(s.damage, err)
	return rec
}

func (s *State) Page(slot uint16, attached bool, after, prefix []byte, limit, look int) ([]op.Keyed, []byte, int) {
	page, next, looked := s.records.Page(slot, attached, after, prefix, limit, look, s.records.Now())
	for i := range page {
		s.values.Own(&page[i].Value)
	}
	return page, next, looked
}

func (s *State) Draft(key, value []byte, from, size int) []byte {
	return s.records.Cache().Draft(s.records.Hash().SlotOf(key), key, value, from, size)
}

// Events is for reads only: an operation that depended on the feed would differ between replicas.
func (s *State) Events(op.Follow) op.Events { panic("raftfsm: an operation asks for events") }

func (s *State) Now() int64                     { return s.records.Now() }
func (s *State) Before() int64                  { return s.entry.before }
func (s *State) Clock() op.GroupClock           { return s.records.Clock().Stored().GroupClock }
func (s *State) SlotHash() op.Hash              { return s.records.Hash() }
func (s *State) Cost(key, value int) int64      { return lru.Cost(key, value) }
func (s *State) HasLease(key []byte) bool       { return s.records.Leases().Has(key) }
func (s *State) Workspace() *op.Workspace       { return &s.workspace }
func (s *State) LastVersion(slot uint16) uint64 { return s.records.Versions()[slot] }

func (s *State) Raise(slot uint16, version uint64) { s.records.Raise(slot, version) }

func (s *State) RaiseEra(slot uint16, bits int) { s.Raise(slot, (s.LastVersion(slot)>>bits+1)<<bits) }

func (s *State) Switches() compat.Switches { return s.records.Settings().Switches() }

// NameChange is called before and after each operation of a series with names.
func (s *State) NameChange(namesKey, key, names []byte) {
	fieldsExpired := len(names) > 0 && names[0] == byte(collection.Hash) && hasExpiredFields(s, key)
	s.records.Names().Expect(namesKey, names, fieldsExpired)
}

func hasExpiredFields(s *State, key []byte) bool {
	root := s.records.Find(key)
	if !records.FieldsMayExpire(&root.Item) {
		return false
	}
	var v view.View
	v.Open(&s.source, view.Reading{}, false)
	const dawn = 1 // seen from then, the next deadline is the first one
	res := op.Elements{Key: key, Name: []byte("hlen"), Time: dawn}.Read(&v)
	return res.TTL > 0 && records.Past(dawn+res.TTL, s.Now())
}
