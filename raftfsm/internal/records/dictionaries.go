package records

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/ringraft/ringraft/internal/data/compressed"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/lru"
)

// A missing dictionary would be lost data. Two rules prevent that, both within the log:
//
//   - No compressed value is stored or prepared unless the group has its dictionary (txnop.CheckDictionaries).
//   - No dictionary is removed while a record or a prepared transaction needs it (Retire).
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

// Dictionaries are those of compressed values.
type Dictionaries struct {
	table  *Table
	stored map[compressed.ID]storedDictionary
	bytes  int64                   // logical, of their records
	users  map[compressed.ID]int64 // records, also expired and flushed ones. No count is 0

	// restored has those that a restore has brought. It is nil unless a restore fills this table.
	restored map[compressed.ID]*compressed.Dictionary
	// lastLong spares a series of GETBITs most of its work. Readers set it.
	lastLong atomic.Pointer[longValue]
}

type storedDictionary struct {
	*compressed.Dictionary
	retired bool
}

func (ds *Dictionaries) countUser(value []byte, sign int64) {
	if ds.users == nil {
		ds.users = map[compressed.ID]int64{}
	}
	id := compressed.DictionaryOf(value)
	ds.users[id] += sign
	if ds.users[id] == 0 {
		delete(ds.users, id)
	}
}

func (ds *Dictionaries) index(key, value []byte, sign int64) {
	d, err := compressed.Open(value[1:])
	if err != nil || !bytes.Equal(key, groupop.DictionaryKey(d.ID())) {
		return // then Check refuses a snapshot that needs it
	}
	ds.bytes += sign * lru.Cost(len(key), len(value))
	if sign < 0 {
		delete(ds.stored, d.ID())
		return
	}
	if ds.stored == nil {
		ds.stored = map[compressed.ID]storedDictionary{}
	}
	ds.stored[d.ID()] = storedDictionary{Dictionary: d, retired: value[0] != currentDictionary}
}

// find returns nil for the zero id, too.
func (ds *Dictionaries) find(id compressed.ID) *compressed.Dictionary {
	if d := ds.stored[id].Dictionary; d != nil {
		return d
	}
	return ds.restored[id]
}

// Of returns the dictionary of a compressed value.
func (ds *Dictionaries) Of(value []byte) *compressed.Dictionary {
	return ds.find(compressed.DictionaryOf(value))
}

// Has is true of the zero id, too.
func (ds *Dictionaries) Has(id compressed.ID) bool {
	return id == compressed.ID{} || ds.find(id) != nil
}

// sortedIDs gives keys the same order on all replicas.
func sortedIDs[V any](byID map[compressed.ID]V) []compressed.ID {
	return slices.SortedFunc(maps.Keys(byID), func(a, b compressed.ID) int { return bytes.Compare(a[:], b[:]) })
}

// Store makes d the current one of its scope. It reports false if there is no room.
func (ds *Dictionaries) Store(d *compressed.Dictionary) (stored bool) {
	room := max(ds.table.settings.MaxBytes/dictionaryShare, leastDictionaryRoom) - ds.bytes
	if !ds.Has(d.ID()) && int64(len(d.Encoded())) > room {
		return false
	}
	ds.retireScopes(func(scope string) bool { return scope == d.Scope() })
	ds.put(d, currentDictionary)
	return true
}

// Retire removes a dictionary. If a record needs it, or it is among those of prepared transactions, it only serves no new values.
func (ds *Dictionaries) Retire(id compressed.ID, prepared map[compressed.ID]bool) {
	d, found := ds.stored[id]
	needed := ds.users[id] > 0 || prepared[id]
	switch {
	case found && !needed:
		old := ds.table.Ref(0, groupop.DictionaryKey(id))
		ds.table.change(removed, &old, lru.Item{})
	case found && !d.retired:
		ds.put(d.Dictionary, retiredDictionary)
	}
}

// Check refuses a loaded table that lacks a dictionary of its records, or of prepared transactions.
func (ds *Dictionaries) Check(prepared map[compressed.ID]bool) error {
	for _, id := range slices.Concat(sortedIDs(ds.users), sortedIDs(prepared)) {
		if !ds.Has(id) {
			return fmt.Errorf("the dictionary %x of compressed values is missing", id)
		}
	}
	return nil
}

func (ds *Dictionaries) put(d *compressed.Dictionary, status byte) {
	putGroupRecord(ds.table, groupop.DictionaryKey(d.ID()), append([]byte{status}, d.Encoded()...))
}

func (ds *Dictionaries) retireScopes(concerns func(scope string) bool) {
	for _, id := range sortedIDs(ds.stored) {
		if d := ds.stored[id]; !d.retired && concerns(d.Scope()) {
			ds.put(d.Dictionary, retiredDictionary)
		}
	}
}

// RetireIn lets the text of flushed values end with them.
func (ds *Dictionaries) RetireIn(databases database.Set) {
	ds.retireScopes(func(scope string) bool {
		db, _ := database.Split([]byte(scope))
		return databases.Has(db)
	})
}

// UseRestored lets values refer to the dictionaries that a restore adds to a map.
func (ds *Dictionaries) UseRestored(restored map[compressed.ID]*compressed.Dictionary) {
	ds.restored = restored
}

// StoreRestored makes records of these. It retires them all, since the groups of a backup may each have had a current one for the same scope.
func (ds *Dictionaries) StoreRestored() {
	restored := ds.restored
	ds.restored = nil
	for _, id := range sortedIDs(restored) {
		ds.put(restored[id], retiredDictionary)
	}
}

// DictionaryStatus describes a dictionary of a group.
type DictionaryStatus struct {
	Dictionary *compressed.Dictionary
	Retired    bool  // it is not for new values
	Records    int64 // that need it
}

// Statuses describes all dictionaries.
func (ds *Dictionaries) Statuses() (all []DictionaryStatus) {
	for _, id := range sortedIDs(ds.stored) {
		d := ds.stored[id]
		all = append(all, DictionaryStatus{Dictionary: d.Dictionary, Retired: d.retired, Records: ds.users[id]})
	}
	return all
}
