package raftfsm

import (
	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/internal/data/forecast"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/lru"
)

// This file reports the accesses to sampled keys to package forecast. It only reads the state.

// SetSampler makes the state machine report to a sampler. It is for package shard.
func (f *FSM) SetSampler(s *forecast.Sampler) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.sampler = s
	f.advanceSampler(f.applied.Load())
}

// advanceSampler is called after each entry. It passes the sampler on to a state that has replaced another.
func (f *FSM) advanceSampler(index uint64) {
	if f.sampler == nil {
		return
	}
	f.sampler.SetIndex(index)
	if f.state.records.sampler == nil {
		f.state.records.sampler = f.sampler
		f.sampler.States.Add(1)
	}
}

// SampledGroup returns the limits and sizes that a forecast needs. It is for package shard.
func (f *FSM) SampledGroup() forecast.Group {
	f.mu.RLock()
	defer f.mu.RUnlock()
	s := f.state
	bytes := s.evictor.committedBytes()
	memory := forecast.Memory{Limit: s.settings.MaxBytes, Bytes: bytes, Kept: bytes - s.records.partitions.Evictable()}
	return forecast.Group{Memory: memory, Rules: s.records.partitions.ForecastRules()}
}

// sampleRead reports a lookup of a key that the sampler wants.
func (v *view) sampleRead(hash uint64, key []byte, it *lru.Item, found bool) {
	uses := v.hint != nil
	if op.KindOf(key) != op.ValueKind || !uses && !v.counted {
		return
	}
	e := forecast.Event{Kind: forecast.Read, Hash: hash, Time: v.now, Found: found}
	if !uses {
		e.Kind = forecast.Peek
	} else if !v.counted {
		e.Kind = forecast.Use
	}
	v.state.records.addSample(e, key, it)
}

// sampleChange is called before a record changes.
func (rs *records) sampleChange(why cause, old *lru.Ref, hash uint64, next *lru.Item) {
	if !rs.sampler.WantsWrites() || !rs.sampler.Samples(rs.partitions.Of(old.Key), hash) || op.KindOf(old.Key) != op.ValueKind {
		return
	}
	e := forecast.Event{Hash: hash, Time: rs.time, Found: old.Stamp != 0}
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
	rs.addSample(e, old.Key, &it)
}

// sampleAbsentDelete reports the delete of a key that does not exist. A larger cache might have had it.
func (rs *records) sampleAbsentDelete(old *lru.Ref) {
	rs.sampleChange(removed, old, xxhash.Sum64(old.Key), &lru.Item{})
}

func (rs *records) addSample(e forecast.Event, key []byte, it *lru.Item) {
	partition, evictable := rs.partitions.Classify(key, it.Kind, it.Protected, it.Deadline != 0)
	db, _ := database.Split(key)
	e.Rule = uint16(partition)
	e.Evictable = evictable
	e.Database = uint16(db)
	e.Deadline = it.Deadline
	e.Size = rs.partitions.SizeOf(&lru.Ref{Slot: rs.slotHash.SlotOf(key), Key: key, Item: *it})
	rs.sampler.Add(e)
}
