package raftfsm

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/flushmark"
	"github.com/ringraft/ringraft/raftfsm/internal/txns"
)

// A flush notes the cache's last stamp for each of its databases. Records with stamps up to that one are flushed, and are treated like
// expired records: no operation sees them, and they are removed by a sweep, by a write to their key, or by a write that needs room.
//
// A flushed record must never get a new stamp, because that would bring it back. See docs/decisions/0101-flush.md.

// flushes hides the records of flushed databases at once, and removes them step by step.
type flushes struct {
	*env
	txns    *txns.Table // a flush spares the locked keys
	records *records

	// No flushed record comes before this position, but those in queue. The position only saves time: it may differ between replicas.
	slot  uint16
	rank  uint64
	queue []rankedKey // in the order of removal
}

// Flush applies the operation of this name.
func (fl *flushes) Flush(o op.Flush) (complete bool) {
	fl.logFlush(Flush{Databases: o.Databases, HighDatabase: o.HighDatabase})
	databases := database.Set{Low: o.Databases, High: o.HighDatabase}
	first := fl.records.flushed == nil
	locked, complete := fl.lockedAmong(databases)
	fl.markFlushed(databases)
	for i := range locked {
		fl.spare(&locked[i])
	}
	if first && fl.stepsToRemoveFlushed() <= o.Limit {
		fl.removeAllFlushed()
		return complete
	}
	old := fl.records.ref(0, []byte(flushmark.Key))
	fl.records.change(stored, &old, lru.Item{Value: fl.records.flushed.Encode(), Kind: uint8(op.TermKind), Protected: true})
	if !fl.settings.Tenants && fl.records.partitions.HasQuota() {
		fl.records.partitions.Reclassify(fl.records.cache) // sweeps remove before they classify, so flushed records count for no quota
	}
	fl.records.feed.Waits.ChangedAll()
	return complete
}

// lockedAmong returns the records that transactions have locked, of those that a flush would hide. Their values are not valid. none is false
// also if a locked key has no record, since it may get one.
func (fl *flushes) lockedAmong(databases database.Set) (locked []lru.Ref, none bool) {
	none = true
	for _, name := range fl.txns.LockedKeys() {
		key := []byte(name)
		class, ok := flushmark.ClassOf(key, uint8(op.KindOf(key)))
		if !ok || !flushmark.Includes(databases, class) {
			continue
		}
		none = false
		r := fl.records.ref(fl.slotHash.SlotOf(key), key)
		if r.Stamp != 0 && !fl.records.flushed.has(key, &r.Item) {
			locked = append(locked, r)
		}
	}
	return locked, none
}

func (fl *flushes) markFlushed(databases database.Set) {
	if fl.records.flushed == nil {
		fl.records.flushed = new(flushedRecords)
	}
	fl.slot = 0
	fl.rank = 0
	fl.queue = nil
	fl.records.flushed.Index = fl.records.feed.Index()
	fl.records.feed.changes.ofAll = fl.records.feed.Index()
	for class := range flushmark.Classes {
		if flushmark.Includes(databases, class) {
			fl.records.flushClass(class)
		}
	}
	if fl.settings.Tenants {
		fl.records.partitions.Flush(databases, fl.records.cache.Stamp())
	}
}

// spare takes a record out of the flush that has just marked it, with a new stamp. A prepared transaction relies on it.
func (fl *flushes) spare(locked *lru.Ref) {
	r := fl.records.ref(locked.Slot, locked.Key)
	fl.records.flushed.add(&r, -1)
	fl.records.count(r.Slot, r.Key, &r.Item, fl.records.cache.Unclassified(), -1)
	fl.records.restamp(r.Slot, r.Key)
	r = fl.records.ref(r.Slot, r.Key)
	fl.records.count(r.Slot, r.Key, &r.Item, lru.Stamps{}, 1)
}

// removeAllFlushed removes the records as a delete would. No reader has seen them flushed, and there is no mark.
func (fl *flushes) removeAllFlushed() {
	for r, ok := fl.next(); ok; r, ok = fl.next() {
		why := removed
		if past(r.Deadline, fl.time) {
			why = expired
		}
		fl.records.change(why, &r, lru.Item{})
	}
	fl.records.flushed = nil
}

// removeFlushed removes the next flushed record, or the mark after the last one. It returns how many steps of a sweep that is worth,
// and 0 if there is no flush.
func (fl *flushes) removeFlushed() (steps int) {
	if fl.records.flushed == nil {
		return 0
	}
	r, ok := fl.next()
	if !ok {
		mark := fl.records.ref(0, []byte(flushmark.Key))
		fl.records.change(flushed, &mark, lru.Item{})
		fl.records.flushed = nil
		return 1
	}
	steps = 1 + fl.stepsToSearch(r.Slot)/fl.records.flushed.inSlot(r.Slot)
	fl.records.change(flushed, &r, lru.Item{})
	return steps
}

// next returns the first flushed record by slot, rank and key. That order is the same on all replicas. The caller must remove the record.
func (fl *flushes) next() (r lru.Ref, ok bool) {
	for fl.slot < op.Slots {
		switch {
		case fl.records.flushed.inSlot(fl.slot) == 0:
			fl.slot++
			fl.rank, fl.queue = 0, nil
		case len(fl.queue) == 0:
			fl.fillQueue()
		default:
			r = lru.Ref{Slot: fl.slot, Key: fl.queue[0].key}
			fl.queue = fl.queue[1:]
			r.Item, _ = fl.records.cache.Seek(r.Slot, r.Key)
			if fl.records.flushed.Hides(r.Key, &r.Item) { // otherwise a write has replaced it
				return r, true
			}
		}
	}
	return lru.Ref{}, false
}

// fillQueue takes the flushed records from the next leaf of the slot's table.
func (fl *flushes) fillQueue() {
	fl.rank = fl.records.cache.Walk(fl.slot, fl.rank, 1, func(r lru.Ref) {
		if fl.records.flushed.Hides(r.Key, &r.Item) {
			fl.queue = append(fl.queue, rankedKey{fl.records.cache.Rank(r.Key), bytes.Clone(r.Key)})
		}
	})
	if fl.rank == 0 && len(fl.queue) == 0 {
		panic(fmt.Sprintf("raftfsm: slot %d lacks %d flushed records that were counted", fl.slot, fl.records.flushed.inSlot(fl.slot)))
	}
	slices.SortFunc(fl.queue, func(a, b rankedKey) int { return cmp.Or(cmp.Compare(a.rank, b.rank), bytes.Compare(a.key, b.key)) })
}

const (
	// searchedTogether is how many records take about as long to pass over as one takes to remove.
	searchedTogether = 8
	// bytesPerPage estimates the number of pages in a slot from its bytes.
	bytesPerPage = 2 << 10
)

// stepsToSearch estimates how long it takes to pass over all records of a slot.
func (fl *flushes) stepsToSearch(slot uint16) int {
	records := fl.records.slotBytes[slot]/bytesPerPage + fl.records.databases.all.keys.of(slot)
	return int(records) / searchedTogether
}

func (fl *flushes) stepsToRemoveFlushed() (steps int) {
	for slot := range uint16(op.Slots) {
		if n := fl.records.flushed.inSlot(slot); n > 0 {
			steps += n + fl.stepsToSearch(slot)
		}
	}
	return steps
}

// load finds the flushed records of a state that was read from a snapshot.
func (fl *flushes) load() error {
	mark := fl.records.ref(0, []byte(flushmark.Key))
	if mark.Stamp == 0 {
		return nil
	}
	decoded, err := flushmark.Decode(mark.Value)
	if err != nil {
		return err
	}
	fl.records.flushed = &flushedRecords{Mark: *decoded}
	fl.eachFlushed(func(r lru.Ref) { fl.records.flushed.add(&r, 1) })
	if fl.settings.Tenants && fl.records.partitions.Partitions() > 1 { // the records were counted for their rules before the mark was known
		p := &fl.records.partitions
		unclassified := fl.records.cache.Unclassified()
		fl.eachFlushed(func(r lru.Ref) { p.Add(r.Slot, r.Key, &r.Item, unclassified, -1) })
		p.SetFlushed(fl.records.flushed.Stamps[:])
		fl.eachFlushed(func(r lru.Ref) { p.Add(r.Slot, r.Key, &r.Item, unclassified, 1) })
	}
	return nil
}

func (fl *flushes) eachFlushed(visit func(lru.Ref)) {
	for slot := range fl.records.cache.Slots() {
		fl.records.cache.Walk(slot, 0, math.MaxInt64, func(r lru.Ref) {
			if fl.records.flushed.has(r.Key, &r.Item) {
				visit(r)
			}
		})
	}
}
