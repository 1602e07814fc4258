package backup

import (
	"cmp"
	"slices"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/internal/sys/tempfile"
	"github.com/ringraft/ringraft/internal/sys/timeshift"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm"
)

// A conversion sorts the records of a backup into the slots of another hash. See docs/decisions/0106-redis-slots.md. Invariants:
//
//   - No record gets a lower version.
//   - Each slot continues above all versions that any slot has issued, whatever the clocks say.
//   - Each record that cannot move is counted.

// Records are those of a backup, as it was written or converted.
type Records interface {
	// EachSlot calls visit with the records of each slot, in the order of their versions. Their memory is valid until visit returns.
	EachSlot(visit func(slot uint16, records []op.Adopted) error) error
}

// EachSlot implements [Records].
func (r *Reader) EachSlot(visit func(slot uint16, records []op.Adopted) error) error {
	return r.Each(func(slot uint16, records []op.Adopted) error {
		for i := range records {
			records[i] = records[i].AsStored()
		}
		return visit(slot, records)
	}, nil)
}

// Conversion has the records of a backup for another hash.
type Conversion struct {
	Slots       []int64 // logical bytes of each, as they were stored
	Compression Compression
	Records     int
	Stranded    Stranded

	spool       slotSpool
	lastID      uint64 // of a collection
	lastVersion uint64 // of any slot of the backup
}

// Convert reads the whole backup. It stores the records in scratch, and holds one slot in memory at a time.
func (r *Reader) Convert(hash op.Hash, scratch *tempfile.Spool) (*Conversion, error) {
	c := &Conversion{Slots: make([]int64, op.Slots), spool: slotSpool{file: scratch}}
	wallOffset := r.WallOffset - r.Shift.all
	err := r.Each(func(_ uint16, records []op.Adopted) error {
		converted, stranded := groupop.Rehash(hash, records, c.newID)
		c.Stranded.add(stranded, r.Time-wallOffset)
		c.Records += len(converted)
		for _, rec := range converted {
			slot := hash.SlotOf(rec.Key)
			c.Slots[slot] += lru.Cost(len(rec.Key), len(rec.AsStored().Value))
			c.Compression.add(slot, &rec)
			c.spool.add(slot, rec.AsStored())
		}
		return scratch.Flush()
	}, func(_ uint64, group raftfsm.Contents) {
		c.lastVersion = max(c.lastVersion, group.LastVersion)
	})
	c.Stranded.AnswersEnd = timeshift.Add(c.Stranded.AnswersEnd, wallOffset)
	return c, cmp.Or(scratch.Flush(), err)
}

func (c *Conversion) newID() uint64 {
	c.lastID++
	return c.lastID
}

// EachSlot implements [Records].
func (c *Conversion) EachSlot(visit func(slot uint16, records []op.Adopted) error) error {
	for slot := range uint16(op.Slots) {
		records, err := c.spool.read(slot)
		if err != nil {
			return err
		}
		slices.SortStableFunc(records, func(a, b op.Adopted) int { return cmp.Compare(a.Version, b.Version) })
		records = append(records, c.versionMarker(slot))
		for i := 1; i < len(records); i++ {
			records[i].Version = max(records[i].Version, records[i-1].Version+1)
		}
		if err := visit(slot, records); err != nil {
			return err
		}
	}
	return nil
}

// versionMarker returns a record that only raises the version counter of a slot. A released lock has left no record, so its token may
// belong to any slot. The marker is a tombstone without pages, which the next sweep removes.
func (c *Conversion) versionMarker(slot uint16) op.Adopted {
	return op.Adopted{
		Key:    op.AttachedKey(slot, op.GhostKind, make([]byte, 8)),
		Record: op.Record{Version: max(c.lastVersion, c.lastID) + 1, Deadline: 1, Protected: true},
	}
}
