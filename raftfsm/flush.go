package raftfsm

import (
	"math"
	"slices"

	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/op"
)

// A flush notes the cache's last stamp for each of its databases. Records with stamps up to that one are flushed, and are treated like
// expired records: no operation sees them, and they are removed by a sweep, by a write to their key, or by a write that needs room.
//
// A flushed record must never get a new stamp, because that would bring it back. See docs/decisions/0101-flush.md.

const allDatabases = 1<<database.Count - 1

// Flush applies the operation of this name.
func (s *state) Flush(o op.Flush) (complete bool) {
	s.logFlush(Flush{Databases: o.Databases})
	first := s.flushed == nil
	locked, complete := s.lockedAmong(o.Databases)
	s.markFlushed(o.Databases)
	for i := range locked {
		s.spare(&locked[i])
	}
	if first && s.stepsToRemoveFlushed() <= o.Limit {
		s.removeAllFlushed()
		return complete
	}
	old := s.ref(0, []byte(flushKey))
	s.change(stored, &old, lru.Item{Value: s.flushed.encode(), Kind: uint8(op.TermKind), Protected: true})
	if s.partitions.hasQuota() {
		s.reclassify() // sweeps remove before they classify, so flushed records count for no quota
	}
	s.feed.waits.changedAll()
	return complete
}

// flushes reports whether a flush of some databases concerns a class.
func flushes(databases uint16, class int) bool {
	return databases == allDatabases || databases>>class&1 != 0
}

// lockedAmong returns the records that transactions have locked, of those that a flush would hide. Their values are not valid. none is false
// also if a locked key has no record, since it may get one.
func (s *state) lockedAmong(databases uint16) (locked []lru.Ref, none bool) {
	none = true
	for _, name := range s.txns.LockedKeys() {
		key := []byte(name)
		class, ok := classOf(key, uint8(op.KindOf(key)))
		if !ok || !flushes(databases, class) {
			continue
		}
		none = false
		r := s.ref(s.slotHash.SlotOf(key), key)
		if r.Stamp != 0 && !s.flushed.has(key, &r.Item) {
			locked = append(locked, r)
		}
	}
	return locked, none
}

func (s *state) markFlushed(databases uint16) {
	if s.flushed == nil {
		s.flushed = new(flushedRecords)
	}
	f, stored := s.flushed, s.storedKeys()
	f.Index = s.feed.next.Index
	for db := range database.Count {
		if flushes(databases, db) {
			f.mark(db, s.cache.Stamp(), s.scanCounts.databases[db])
			f.databases[db] = stored[db]
			f.expiring[db] = slices.Clone(s.scanCounts.expiring[db])
		}
	}
	if flushes(databases, mediaClass) {
		f.mark(mediaClass, s.cache.Stamp(), s.scanCounts.media)
	}
}

// spare takes a record out of the flush that has just marked it, with a new stamp. A prepared transaction relies on it.
func (s *state) spare(locked *lru.Ref) {
	r := s.ref(locked.Slot, locked.Key)
	s.flushed.add(&r, -1)
	s.count(r.Slot, r.Key, &r.Item, s.cache.Unclassified(), -1)
	s.use(r.Slot, r.Key)
	r = s.ref(r.Slot, r.Key)
	s.count(r.Slot, r.Key, &r.Item, lru.Stamps{}, 1)
}

// removeAllFlushed removes the records as a delete would. No reader has seen them flushed, and there is no mark.
func (s *state) removeAllFlushed() {
	for r, ok := s.flushed.next(s.cache); ok; r, ok = s.flushed.next(s.cache) {
		why := removed
		if past(r.Deadline, s.time) {
			why = expired
		}
		s.change(why, &r, lru.Item{})
	}
	s.flushed = nil
}

// removeFlushed removes the next flushed record, or the mark after the last one. It returns how many steps of a sweep that is worth,
// and 0 if there is no flush.
func (s *state) removeFlushed() (steps int) {
	if s.flushed == nil {
		return 0
	}
	r, ok := s.flushed.next(s.cache)
	if !ok {
		mark := s.ref(0, []byte(flushKey))
		s.change(flushed, &mark, lru.Item{})
		s.flushed = nil
		return 1
	}
	steps = 1 + s.stepsToSearch(r.Slot)/int(s.flushed.bySlot[r.Slot])
	s.change(flushed, &r, lru.Item{})
	return steps
}

// uncountFlushed is called before a flushed record is removed. It returns the cause to tell: the record was gone before it could expire.
func (s *state) uncountFlushed(why cause, old *lru.Ref) cause {
	s.flushed.add(old, -1)
	if why == expired || why == evicted {
		return flushed
	}
	return why
}

// sweepFlushed takes up to limit steps, and returns how many. Expired records do not wait for the end of the flush.
func (s *state) sweepFlushed(limit int) (steps int) {
	for steps < limit && s.flushed != nil {
		if s.expireNext() {
			steps++
		} else {
			steps += s.removeFlushed()
		}
	}
	return min(steps, limit)
}

const (
	// searchedTogether is how many records take about as long to pass over as one takes to remove.
	searchedTogether = 8
	// bytesPerPage estimates the number of pages in a slot from its bytes.
	bytesPerPage = 2 << 10
)

// stepsToSearch estimates how long it takes to pass over all records of a slot.
func (s *state) stepsToSearch(slot uint16) int {
	records := int(s.slotBytes[slot] / bytesPerPage)
	for _, keys := range &s.scanCounts.databases {
		records += int(keys.of(slot))
	}
	return records / searchedTogether
}

func (s *state) stepsToRemoveFlushed() (steps int) {
	for slot, n := range &s.flushed.bySlot {
		if n > 0 {
			steps += int(n) + s.stepsToSearch(uint16(slot))
		}
	}
	return steps
}

// flushedMedia returns the key of the media type that must go with a flushed record, or nil. A newer one belongs to the next value.
func (s *state) flushedMedia(old *lru.Ref) []byte {
	class, _ := classOf(old.Key, old.Kind)
	stamp := s.flushed.Stamps[class]
	if s.attached.media == 0 || stamp <= s.flushed.Stamps[mediaClass] {
		return nil
	}
	media := s.ref(old.Slot, s.slotHash.MediaKey(old.Key))
	if media.Stamp > stamp {
		return nil
	}
	return media.Key
}

// loadFlushed finds the flushed records of a state that was read from a snapshot.
func (s *state) loadFlushed() (err error) {
	mark := s.ref(0, []byte(flushKey))
	if mark.Stamp == 0 {
		return nil
	}
	s.flushed, err = decodeFlushed(mark.Value)
	if err != nil {
		return err
	}
	for slot := range s.cache.Slots() {
		s.cache.Walk(slot, 0, math.MaxInt64, func(r lru.Ref) {
			if s.flushed.has(r.Key, &r.Item) {
				s.flushed.add(&r, 1)
			}
		})
	}
	return nil
}

// absent reports whether a record is expired at a time, or flushed. It spells out past and has, so that the compiler inlines it.
func (s *state) absent(key []byte, it *lru.Item, now int64) bool {
	return it.Deadline != 0 && it.Deadline <= now || s.flushed != nil && s.flushed.marks(key, it)
}

func (s *state) hasFlushed(key []byte) bool {
	if s.flushed == nil {
		return false
	}
	r := s.ref(s.slotHash.SlotOf(key), key)
	return s.flushed.has(key, &r.Item)
}

// storedKeys counts the records of clients, with expired and flushed ones that were not removed yet.
func (s *state) storedKeys() op.DatabaseCounts {
	return s.databases.divide(op.KeyCount{
		Keys:     int64(s.cache.Len()) - s.attached.records,
		Expiring: int64(s.cache.Expiring()) - s.attached.expiring,
	})
}

// countKeys is storedKeys without the flushed records.
func (s *state) countKeys() (total op.KeyCount, databases op.DatabaseCounts) {
	databases = s.storedKeys()
	for db := range databases {
		if s.flushed != nil {
			databases[db].Keys -= s.flushed.databases[db].Keys
			databases[db].Expiring -= s.flushed.databases[db].Expiring
		}
		total.Keys += databases[db].Keys
		total.Expiring += databases[db].Expiring
	}
	return total, databases
}
