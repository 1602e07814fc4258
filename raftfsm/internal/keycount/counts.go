package keycount

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/flushmark"
	"github.com/ringraft/ringraft/raftfsm/internal/ownership"
)

// Counts are those of one state. The zero value has no records.
type Counts struct {
	stored  databases
	flushed databases // a part of stored

	fronts       slotCounts // attached records with the trait op.OfFronts
	media        slotCounts // a part of fronts
	flushedMedia slotCounts // a part of media
}

// Add counts a record. The sign is 1 for a new record and -1 for a removed one.
func (c *Counts) Add(slot uint16, key []byte, it *lru.Item, sign int64) {
	if it.Kind <= lru.OwnKinds {
		c.stored.add(slot, key, it, sign)
		return
	}
	kind := op.RecordKind(it.Kind)
	if kind.Has(op.OfFronts) {
		c.fronts.add(slot, sign)
	}
	if kind == op.MediaKind {
		c.media.add(slot, sign)
	}
}

// MoveDeadline counts another deadline of a record that has had one.
func (c *Counts) MoveDeadline(r *lru.Ref, deadline int64) {
	if deadline != r.Deadline && r.Kind <= lru.OwnKinds {
		db, _ := database.Split(r.Key)
		c.stored.byNumber[db].deadlines.add(deadline - r.Deadline)
	}
}

// AddFlushed counts a stored record as flushed, or no longer with a sign of -1.
func (c *Counts) AddFlushed(r *lru.Ref, sign int64) {
	if r.Kind == uint8(op.MediaKind) {
		c.flushedMedia.add(r.Slot, sign)
	} else {
		c.flushed.add(r.Slot, r.Key, &r.Item, sign)
	}
}

// Flush counts all records of a class of package flushmark as flushed.
func (c *Counts) Flush(class int) {
	if class == flushmark.MediaClass {
		for slot := range c.media.used {
			c.flushedMedia.add(slot, c.media.of(slot)-c.flushedMedia.of(slot))
		}
		return
	}
	stored := c.stored.of(class)
	if stored == nil {
		return
	}
	for slot := range stored.keys.used {
		c.flushed.addTo(class, slot, c.InSlot(class, slot))
	}
	if flushed := c.flushed.of(class); flushed != nil {
		flushed.deadlines = stored.deadlines
	}
}

// EndFlush frees the counts of flushed records, which are all removed.
func (c *Counts) EndFlush() {
	c.flushed = databases{}
	c.flushedMedia = slotCounts{}
}

// Databases returns a number above that of each database with a key.
func (c *Counts) Databases() int { return len(c.stored.byNumber) }

// Of counts the keys of a database, or of AnyDatabase, outside some slots. nil omits none.
func (c *Counts) Of(db int, omitted *ownership.Set) clusterop.KeyCount {
	return minus(c.stored.of(db).outside(omitted), c.flushed.of(db).outside(omitted))
}

// Total counts all keys.
func (c *Counts) Total() int64 { return c.Of(AnyDatabase, nil).Keys }

// InSlot is Of for one slot.
func (c *Counts) InSlot(db int, slot uint16) clusterop.KeyCount {
	return minus(c.stored.of(db).inSlot(slot), c.flushed.of(db).inSlot(slot))
}

// MeanDeadline is for a database that has keys. It is in group time. During a split, it covers both halves.
func (c *Counts) MeanDeadline(db int) int64 {
	sum := c.stored.of(db).deadlines
	if flushed := c.flushed.of(db); flushed != nil {
		sum = sum.minus(flushed.deadlines)
	}
	return sum.mean(c.Of(db, nil).Expiring)
}

// StoredIn counts the keys of a slot, with the flushed ones.
func (c *Counts) StoredIn(slot uint16) int64 { return c.stored.all.keys.of(slot) }

// FlushedIn counts the flushed records of a slot.
func (c *Counts) FlushedIn(slot uint16) int {
	return int(c.flushed.all.keys.of(slot) + c.flushedMedia.of(slot))
}

// FrontRecordsIn counts the records of the fronts in a slot.
func (c *Counts) FrontRecordsIn(slot uint16) int64 {
	return c.fronts.of(slot) - c.flushedMedia.of(slot)
}
