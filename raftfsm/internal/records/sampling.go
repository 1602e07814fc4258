package records

import (
	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/internal/data/forecast"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/lru"
)

// Sampling reports the accesses to sampled keys to package forecast. It only reads the table.
type Sampling struct {
	table   *Table
	sampler *forecast.Sampler // may be nil
}

// Begin sets the sampler, unless the table has one.
func (s *Sampling) Begin(sampler *forecast.Sampler) {
	if s.sampler == nil {
		s.sampler = sampler
		sampler.States.Add(1)
	}
}

// WantsRead reports whether a read of a key with this hash is to be reported.
func (s *Sampling) WantsRead(partition int, hash uint64) bool {
	return s.sampler.WantsRead(partition, hash)
}

// noteChange is called before the record of a client's key changes.
func (s *Sampling) noteChange(why cause, old *lru.Ref, hash uint64, next *lru.Item) {
	if !s.sampler.WantsWrites() || !s.sampler.Samples(s.table.partitions.Of(old.Key), hash) {
		return
	}
	e := forecast.Event{Hash: hash, Time: s.table.clock.now, Found: old.Stamp != 0}
	it := *next
	switch why {
	case stored:
		e.Kind = forecast.Write
		if e.Found && old.Deadline == next.Deadline {
			e.Kind = forecast.Update
		}
	case amended:
		e.Kind = forecast.Write
		it.Value = old.Value
	case removed, moved:
		e.Kind = forecast.Delete
	case evicted:
		e.Kind = forecast.Evict
	case expired:
		e.Kind = forecast.Expire
	default:
		return
	}
	s.Add(e, old.Key, &it)
}

// noteAbsentDelete reports the delete of a key that does not exist. A larger cache might have had it.
func (s *Sampling) noteAbsentDelete(old *lru.Ref) {
	if s.table.kindOf(old.Key).has(ofClients) {
		s.noteChange(removed, old, xxhash.Sum64(old.Key), &lru.Item{})
	}
}

// Add completes an event with the facts of its record, and reports it.
func (s *Sampling) Add(e forecast.Event, key []byte, it *lru.Item) {
	partition, evictable := s.table.partitions.Classify(key, it.Kind, it.Protected, it.Deadline != 0)
	db, _ := database.Split(key)
	e.Rule = uint16(partition)
	e.Evictable = evictable
	e.Database = uint16(db)
	e.Deadline = it.Deadline
	e.Size = s.table.partitions.SizeOf(&lru.Ref{Slot: s.table.hash.SlotOf(key), Key: key, Item: *it})
	s.sampler.Add(e)
}
