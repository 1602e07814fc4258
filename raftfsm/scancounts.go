package raftfsm

import (
	"github.com/ringraft/ringraft/internal/database"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/op"
)

// scanCounts counts the keys of each database, and the records of the fronts, by slot. So a scan of a small database reads only the slots that
// have its keys. The counts follow from the records, so neither snapshots nor digests have them.
type scanCounts struct {
	databases [database.Count]slotCounts
	ofFronts  slotCounts
}

// slotCounts is nil until it has counted a record.
type slotCounts []int32

func (n *slotCounts) add(slot uint16, sign int64) {
	if *n == nil {
		*n = make(slotCounts, op.Slots)
	}
	(*n)[slot] += int32(sign)
}

func (n slotCounts) none(slot uint16) bool { return n == nil || n[slot] == 0 }

// add counts a record. The sign is 1 for a new record and -1 for a removed one.
func (c *scanCounts) add(slot uint16, key []byte, it *lru.Item, sign int64) {
	switch {
	case it.Kind <= lru.OwnKinds:
		db, _ := database.Split(key)
		c.databases[db].add(slot, sign)
	case op.RecordKind(it.Kind).Has(op.OfFronts):
		c.ofFronts.add(slot, sign)
	}
}

var _ op.ScanGuide = (*view)(nil)

// EmptySlots implements op.ScanGuide.
func (v *view) EmptySlots(o *op.Scan) func(slot uint16) bool {
	c := &v.state.scanCounts
	db, known := database.OfPrefix(o.Prefix)
	switch code := o.Code(); {
	case code == op.CodeScanFronts:
		return c.ofFronts.none
	case code == op.CodeScanDatabase0:
		return c.databases[0].none
	case code == op.CodeScan && known:
		return c.databases[db].none
	}
	return nil
}
