package raftfsm

import (
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/op"
)

// scanCounts counts the keys of each database, and the records of the fronts, by slot. So a scan of a small database reads only the slots that
// have its keys. The counts follow from the records, so neither snapshots nor digests have them.
type scanCounts struct {
	databases [database.Count]slotCounts
	expiring  [database.Count]slotCounts // a part of databases
	ofFronts  slotCounts
	media     slotCounts // a part of ofFronts
}

// slotCounts is nil until it has counted a record.
type slotCounts []int32

func (n *slotCounts) add(slot uint16, sign int64) {
	if *n == nil {
		*n = make(slotCounts, op.Slots)
	}
	(*n)[slot] += int32(sign)
}

func (n slotCounts) of(slot uint16) int32 {
	if n == nil {
		return 0
	}
	return n[slot]
}

// in adds up the counts of some slots.
func (n slotCounts) in(slots *slotSet) (sum int64) {
	for slot, count := range n {
		if slots.has(uint16(slot)) {
			sum += int64(count)
		}
	}
	return sum
}

// add counts a record. The sign is 1 for a new record and -1 for a removed one.
func (c *scanCounts) add(slot uint16, key []byte, it *lru.Item, sign int64) {
	switch {
	case it.Kind <= lru.OwnKinds:
		db, _ := database.Split(key)
		c.databases[db].add(slot, sign)
		if it.Deadline != 0 {
			c.expiring[db].add(slot, sign)
		}
	case op.RecordKind(it.Kind).Has(op.OfFronts):
		c.ofFronts.add(slot, sign)
		if it.Kind == uint8(op.MediaKind) {
			c.media.add(slot, sign)
		}
	}
}

// EmptySlots implements op.ScanGuide.
func (v *view) EmptySlots(o *op.Scan) func(slot uint16) bool {
	c := &v.state.records.scanCounts
	db, known := database.OfPrefix(o.Prefix)
	switch code := o.Code(); {
	case code == op.CodeScanFronts:
		return v.onlyFlushed(c.ofFronts, mediaClass)
	case code == op.CodeScanDatabase0:
		return v.onlyFlushed(c.databases[0], 0)
	case code == op.CodeScan && known:
		return v.onlyFlushed(c.databases[db], db)
	case code == op.CodeScan && v.state.records.flushed != nil:
		return v.withoutKeys
	}
	return nil
}

// onlyFlushed returns a function that reports the slots in which all counted records are flushed ones of a class.
func (v *view) onlyFlushed(counted slotCounts, class int) func(slot uint16) bool {
	return func(slot uint16) bool { return counted.of(slot) == v.state.records.flushed.inSlot(class, slot) }
}

func (v *view) withoutKeys(slot uint16) bool {
	for db, keys := range &v.state.records.scanCounts.databases {
		if keys.of(slot) > v.state.records.flushed.inSlot(db, slot) {
			return false
		}
	}
	return true
}
