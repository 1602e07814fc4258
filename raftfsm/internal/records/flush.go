package records

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/flushmark"
)

// A flush notes the cache's last stamp for each of its databases. Records with stamps up to that one are flushed, and are treated like
// expired records: no operation sees them, and they are removed by a sweep, by a write to their key, or by a write that needs room.
//
// A flushed record must never get a new stamp, because that would bring it back. See docs/decisions/0101-flush.md.

// Flushes hides the records of flushed databases at once, and removes them step by step.
type Flushes struct {
	table *Table
	mark  *flushmark.Mark // nil unless a flush has left records. Between commands, it equals the record at flushmark.Key

	// No flushed record comes before this position, but those in queue. The position only saves time: it may differ between replicas.
	slot  uint16
	rank  uint64
	queue []rankedKey // in the order of removal
}

// Pending reports whether a flush has left records.
func (fl *Flushes) Pending() bool { return fl.mark != nil }

// Last returns the index of the last flush and the databases of all, while they have left records. marked is nil after a flush of all
// databases.
func (fl *Flushes) Last() (index uint64, marked []int) {
	if fl.mark == nil {
		return 0, nil
	}
	for db := range database.Count {
		if fl.mark.Stamps[db] != 0 && fl.mark.Stamps[flushmark.MediaClass] == 0 {
			marked = append(marked, db)
		}
	}
	return fl.mark.Index, marked
}

// Flush hides the records of some databases, but for the locked keys. It removes them at once if that takes no more than limit steps.
func (fl *Flushes) Flush(databases database.Set, lockedKeys []string, limit int) (complete bool) {
	t := fl.table
	first := fl.mark == nil
	locked, complete := fl.lockedAmong(databases, lockedKeys)
	fl.markFlushed(databases)
	for i := range locked {
		fl.spare(&locked[i])
	}
	if first && fl.stepsToRemoveFlushed() <= limit {
		fl.removeAllFlushed()
		return complete
	}
	putGroupRecord(t, []byte(flushmark.Key), fl.mark.Encode())
	if !t.settings.Tenants && t.partitions.HasQuota() {
		t.partitions.Reclassify(t.cache) // sweeps remove before they classify, so flushed records count for no quota
	}
	t.feed.Waits.ChangedAll()
	return complete
}

// lockedAmong returns the records that transactions have locked, of those that a flush would hide. Their values are not valid. none is false
// also if a locked key has no record, since it may get one.
func (fl *Flushes) lockedAmong(databases database.Set, lockedKeys []string) (locked []lru.Ref, none bool) {
	none = true
	for _, name := range lockedKeys {
		key := []byte(name)
		class, ok := flushmark.ClassOf(key, uint8(op.KindOf(key)))
		if !ok || !flushmark.Includes(databases, class) {
			continue
		}
		none = false
		r := fl.table.Find(key)
		if r.Stamp != 0 && !fl.table.Flushed(key, &r.Item) {
			locked = append(locked, r)
		}
	}
	return locked, none
}

func (fl *Flushes) markFlushed(databases database.Set) {
	t := fl.table
	if fl.mark == nil {
		fl.mark = new(flushmark.Mark)
	}
	fl.slot = 0
	fl.rank = 0
	fl.queue = nil
	fl.mark.Index = t.feed.Index()
	t.observers.Changes().NoteAll(t.feed.Index())
	for class := range flushmark.Classes {
		if flushmark.Includes(databases, class) {
			fl.mark.Stamps[class] = t.cache.Stamp()
			t.sampling.sampler.Flush(class, t.Now())
			t.keys.Flush(class)
		}
	}
	if t.settings.Tenants {
		t.partitions.Flush(databases, t.cache.Stamp())
	}
}

func (fl *Flushes) end() {
	fl.mark = nil
	fl.table.keys.EndFlush()
}

func (fl *Flushes) hidesKey(key []byte) bool {
	if fl.mark == nil {
		return false
	}
	r := fl.table.Find(key)
	return fl.mark.Hides(key, &r.Item)
}

// uncount is called before a flushed record is removed. It returns the cause to tell: the record was gone before it could expire.
func (fl *Flushes) uncount(why cause, old *lru.Ref) cause {
	fl.table.keys.AddFlushed(old, -1)
	if why == expired || why == evicted {
		return flushed
	}
	return why
}

// spare takes a record out of the flush that has just marked it, with a new stamp. A prepared transaction relies on it.
func (fl *Flushes) spare(locked *lru.Ref) {
	r := fl.table.Ref(locked.Slot, locked.Key)
	fl.table.keys.AddFlushed(&r, -1)
	count(fl.table, r.Slot, r.Key, &r.Item, fl.table.cache.Unclassified(), -1)
	fl.table.Order().restamp(r.Slot, r.Key)
	r = fl.table.Ref(r.Slot, r.Key)
	count(fl.table, r.Slot, r.Key, &r.Item, lru.Stamps{}, 1)
}

// removeAllFlushed removes the records as a delete would. No reader has seen them flushed, and there is no mark.
func (fl *Flushes) removeAllFlushed() {
	for r, ok := fl.next(); ok; r, ok = fl.next() {
		why := removed
		if Past(r.Deadline, fl.table.clock.now) {
			why = expired
		}
		fl.table.change(why, &r, lru.Item{})
	}
	fl.end()
}

// RemoveNext removes the next flushed record, or the mark after the last one. It returns how many steps of a sweep that is worth,
// and 0 if there is no flush.
func (fl *Flushes) RemoveNext() (steps int) {
	if fl.mark == nil {
		return 0
	}
	r, ok := fl.next()
	if !ok {
		mark := fl.table.Ref(0, []byte(flushmark.Key))
		fl.table.change(flushed, &mark, lru.Item{})
		fl.end()
		return 1
	}
	steps = 1 + fl.stepsToSearch(r.Slot)/fl.table.keys.FlushedIn(r.Slot)
	fl.table.change(flushed, &r, lru.Item{})
	return steps
}

// next returns the first flushed record by slot, rank and key. That order is the same on all replicas. The caller must remove the record.
func (fl *Flushes) next() (r lru.Ref, ok bool) {
	for fl.slot < op.Slots {
		switch {
		case fl.table.keys.FlushedIn(fl.slot) == 0:
			fl.slot++
			fl.rank, fl.queue = 0, nil
		case len(fl.queue) == 0:
			fl.fillQueue()
		default:
			r = lru.Ref{Slot: fl.slot, Key: fl.queue[0].key}
			fl.queue = fl.queue[1:]
			r.Item, _ = fl.table.cache.Seek(r.Slot, r.Key)
			if fl.mark.Hides(r.Key, &r.Item) { // otherwise a write has replaced it
				return r, true
			}
		}
	}
	return lru.Ref{}, false
}

// fillQueue takes the flushed records from the next leaf of the slot's table.
func (fl *Flushes) fillQueue() {
	fl.rank = fl.table.cache.Walk(fl.slot, fl.rank, 1, func(r lru.Ref) {
		if fl.mark.Hides(r.Key, &r.Item) {
			fl.queue = append(fl.queue, rankedKey{fl.table.cache.Rank(r.Key), bytes.Clone(r.Key)})
		}
	})
	if fl.rank == 0 && len(fl.queue) == 0 {
		panic(fmt.Sprintf("raftfsm: slot %d lacks %d flushed records that were counted", fl.slot, fl.table.keys.FlushedIn(fl.slot)))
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
func (fl *Flushes) stepsToSearch(slot uint16) int {
	records := fl.table.census.slots[slot]/bytesPerPage + fl.table.keys.StoredIn(slot)
	return int(records) / searchedTogether
}

func (fl *Flushes) stepsToRemoveFlushed() (steps int) {
	for slot := range uint16(op.Slots) {
		if n := fl.table.keys.FlushedIn(slot); n > 0 {
			steps += n + fl.stepsToSearch(slot)
		}
	}
	return steps
}

// load finds the flushed records of a state that was read from a snapshot.
func (fl *Flushes) load() error {
	mark := fl.table.Ref(0, []byte(flushmark.Key))
	if mark.Stamp == 0 {
		return nil
	}
	decoded, err := flushmark.Decode(mark.Value)
	if err != nil {
		return err
	}
	fl.mark = decoded
	fl.eachFlushed(func(r lru.Ref) { fl.table.keys.AddFlushed(&r, 1) })
	if fl.table.settings.Tenants && fl.table.partitions.Partitions() > 1 { // the records were counted for their rules before the mark was known
		p := &fl.table.partitions
		unclassified := fl.table.cache.Unclassified()
		fl.eachFlushed(func(r lru.Ref) { p.Add(r.Slot, r.Key, &r.Item, unclassified, -1) })
		p.SetFlushed(fl.mark.Stamps[:])
		fl.eachFlushed(func(r lru.Ref) { p.Add(r.Slot, r.Key, &r.Item, unclassified, 1) })
	}
	return nil
}

func (fl *Flushes) eachFlushed(visit func(lru.Ref)) {
	for slot := range fl.table.cache.Slots() {
		WalkSlot(fl.table, slot, func(r lru.Ref) {
			if fl.table.Flushed(r.Key, &r.Item) {
				visit(r)
			}
		})
	}
}
