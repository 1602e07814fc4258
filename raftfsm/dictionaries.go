package raftfsm

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"github.com/ringraft/ringraft/internal/data/compressed"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/lru"
)

// A missing dictionary would be lost data. Two rules prevent that, both within the log:
//
//   - No compressed value is stored or prepared unless the group has its dictionary (op.CheckDictionaries).
//   - No dictionary is removed while a record or a prepared transaction needs it (RetireDictionary).
//
// The leader decides when to store and to retire one (shard/internal/compress). See docs/decisions/0121-compression.md.

const (
	// Dictionaries may take one in dictionaryShare bytes of the group's limit, or leastDictionaryRoom.
	dictionaryShare     = 32
	leastDictionaryRoom = 128 << 10
)

// The value of a dictionary's record is one of these bytes, and the encoded dictionary. A scope has at most one that is current.
const (
	currentDictionary = iota
	retiredDictionary
)

// dictionaries follows from the records. The gate keeps it in step.
type dictionaries struct {
	stored map[compressed.ID]storedDictionary
	bytes  int64                   // logical, of their records
	users  map[compressed.ID]int64 // records, also expired and flushed ones. No count is 0

	// restored has those that a restore has brought. It is nil unless this is the state that a restore fills.
	restored map[compressed.ID]*compressed.Dictionary
}

type storedDictionary struct {
	*compressed.Dictionary
	retired bool
}

// add counts a record. The sign is 1 for a new record and -1 for a removed one.
func (ds *dictionaries) add(key []byte, it *lru.Item, sign int64) {
	if it.Compressed || it.Kind == uint8(op.TermKind) {
		ds.count(key, it, sign)
	}
}

func (ds *dictionaries) count(key []byte, it *lru.Item, sign int64) {
	if ds.stored == nil {
		ds.stored = map[compressed.ID]storedDictionary{}
		ds.users = map[compressed.ID]int64{}
	}
	switch {
	case it.Compressed:
		ds.countUser(compressed.DictionaryOf(it.Value), sign)
	case op.IsDictionary(key) && len(it.Value) > 0:
		ds.countDictionary(key, it.Value, sign)
	}
}

func (ds *dictionaries) countUser(id compressed.ID, sign int64) {
	users := ds.users[id] + sign
	if users == 0 {
		delete(ds.users, id)
	} else {
		ds.users[id] = users
	}
}

func (ds *dictionaries) countDictionary(key, value []byte, sign int64) {
	d, err := compressed.Open(value[1:])
	if err != nil || !bytes.Equal(key, op.DictionaryKey(d.ID())) {
		return // then checkDictionaries refuses a snapshot that needs it
	}
	ds.bytes += sign * lru.Cost(len(key), len(value))
	if sign > 0 {
		ds.stored[d.ID()] = storedDictionary{Dictionary: d, retired: value[0] != currentDictionary}
	} else {
		delete(ds.stored, d.ID())
	}
}

// find returns nil for the zero id, too.
func (ds *dictionaries) find(id compressed.ID) *compressed.Dictionary {
	if d := ds.stored[id].Dictionary; d != nil {
		return d
	}
	return ds.restored[id]
}

// of returns the dictionary of a compressed value.
func (ds *dictionaries) of(value []byte) *compressed.Dictionary {
	return ds.find(compressed.DictionaryOf(value))
}

// sortedIDs gives keys the same order on all replicas.
func sortedIDs[V any](byID map[compressed.ID]V) []compressed.ID {
	return slices.SortedFunc(maps.Keys(byID), func(a, b compressed.ID) int { return bytes.Compare(a[:], b[:]) })
}

func (s *state) HasDictionary(id compressed.ID) bool {
	return id == compressed.ID{} || s.records.dictionaries.find(id) != nil
}

func (s *state) StoreDictionary(d *compressed.Dictionary) (stored bool) {
	room := max(s.settings.MaxBytes/dictionaryShare, leastDictionaryRoom) - s.records.dictionaries.bytes
	if !s.HasDictionary(d.ID()) && int64(len(d.Encoded())) > room {
		return false
	}
	s.records.retireDictionaries(func(scope string) bool { return scope == d.Scope() })
	s.records.putDictionary(d, currentDictionary)
	return true
}

func (s *state) RetireDictionary(id compressed.ID) {
	d, found := s.records.dictionaries.stored[id]
	needed := s.records.dictionaries.users[id] > 0 || s.preparedDictionaries()[id]
	switch {
	case found && !needed:
		old := s.records.ref(0, op.DictionaryKey(id))
		s.records.change(removed, &old, lru.Item{})
	case found && !d.retired:
		s.records.putDictionary(d.Dictionary, retiredDictionary)
	}
}

// preparedDictionaries returns those that the effects of prepared transactions need.
func (s *state) preparedDictionaries() map[compressed.ID]bool {
	needed := map[compressed.ID]bool{}
	for _, r := range s.txns.Unfinished() {
		for i := 0; r.Part != nil && i < len(r.Part.Effects); i++ {
			if rec := &r.Part.Effects[i].Record; rec.Compressed {
				needed[compressed.DictionaryOf(rec.Value)] = true
			}
		}
	}
	return needed
}

// checkDictionaries refuses a loaded state that lacks one.
func (s *state) checkDictionaries() error {
	needed := slices.Concat(sortedIDs(s.records.dictionaries.users), sortedIDs(s.preparedDictionaries()))
	for _, id := range needed {
		if !s.HasDictionary(id) {
			return fmt.Errorf("the dictionary %x of compressed values is missing", id)
		}
	}
	return nil
}

// putDictionary needs no room, like all records of op.TermKind.
func (rs *records) putDictionary(d *compressed.Dictionary, status byte) {
	old := rs.ref(0, op.DictionaryKey(d.ID()))
	rs.change(stored, &old, lru.Item{Value: append([]byte{status}, d.Encoded()...), Kind: uint8(op.TermKind), Protected: true})
}

func (rs *records) retireDictionaries(concerns func(scope string) bool) {
	for _, id := range sortedIDs(rs.dictionaries.stored) {
		if d := rs.dictionaries.stored[id]; !d.retired && concerns(d.Scope()) {
			rs.putDictionary(d.Dictionary, retiredDictionary)
		}
	}
}

// retireDictionariesOf lets the text of flushed values end with them.
func (rs *records) retireDictionariesOf(databases database.Set) {
	rs.retireDictionaries(func(scope string) bool {
		db, _ := database.Split([]byte(scope))
		return databases.Has(db)
	})
}

// storeRestoredDictionaries retires them all, since the groups of a backup may each have had a current one for the same scope.
func (rs *records) storeRestoredDictionaries() {
	restored := rs.dictionaries.restored
	rs.dictionaries.restored = nil
	for _, id := range sortedIDs(restored) {
		rs.putDictionary(restored[id], retiredDictionary)
	}
}

// DictionaryStatus describes a dictionary of a group.
type DictionaryStatus struct {
	Dictionary *compressed.Dictionary
	Retired    bool  // it is not for new values
	Records    int64 // that need it
}

// Dictionaries returns those of the group. It is for package shard.
func (f *FSM) Dictionaries() (all []DictionaryStatus) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	ds := &f.state.records.dictionaries
	if len(ds.stored) == 0 {
		return nil
	}
	for _, id := range sortedIDs(ds.stored) {
		d := ds.stored[id]
		all = append(all, DictionaryStatus{Dictionary: d.Dictionary, Retired: d.retired, Records: ds.users[id]})
	}
	return all
}
