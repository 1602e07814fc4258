package view

import (
	"encoding/binary"

	"github.com/ringraft/ringraft/internal/data/rulematch"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/keycount"
	"github.com/ringraft/ringraft/raftfsm/internal/records"
)

// This file answers the reads that pass over many records. Records are counted by slot, so a scan of a small database, or of the
// records of the fronts, reads only the slots that have some.

func (v *View) Page(slot uint16, attached bool, after, prefix []byte, limit, look int) ([]op.Keyed, []byte, int) {
	page, next, looked := v.records.Page(slot, attached, after, prefix, limit, look, v.now)
	if reuse.Poisoning {
		for i := range page {
			page[i].Value = v.lend(page[i].Value)
		}
	}
	return page, v.lend(next), looked
}

// EmptySlots implements op.GroupView.
func (v *View) EmptySlots(o *op.Scan) func(slot uint16) bool {
	db, known := database.OfPrefix(o.Prefix)
	switch code := o.Code(); {
	case code == op.CodeScanFronts:
		return v.lacksFrontRecords
	case code == op.CodeScanDatabase0:
		return v.lacksKeysOf(0)
	case code == op.CodeScan && known:
		return v.lacksKeysOf(db)
	case code == op.CodeScan && v.records.Flushes().Pending():
		return v.lacksKeysOf(keycount.AnyDatabase)
	}
	return nil
}

func (v *View) lacksKeysOf(db int) func(slot uint16) bool {
	return func(slot uint16) bool { return v.records.Keys().InSlot(db, slot).Keys == 0 }
}

func (v *View) lacksFrontRecords(slot uint16) bool { return v.records.Keys().FrontRecordsIn(slot) == 0 }

// measuredTogether is about how many records one [op.MeasureRule] looks at. Writes wait meanwhile.
const measuredTogether = 8192

// MeasureRule answers the operation. Its cursor is a slot and a rank.
func (v *View) MeasureRule(o op.MeasureRule) (res op.Result) {
	rules, _, err := o.Rules.Decode()
	if err != nil {
		return op.Fail(op.Invalid("rules", "%v", err))
	}
	var cursor [10]byte
	copy(cursor[:], o.Cursor)
	slot, rank := binary.BigEndian.Uint16(cursor[:]), binary.BigEndian.Uint64(cursor[2:])
	matcher := rulematch.New(rules)
	looked := 0
	for slot < op.Slots && looked < measuredTogether {
		rank = v.records.Cache().Walk(slot, rank, records.WalkBytes, func(r lru.Ref) {
			looked++
			if r.Kind <= lru.OwnKinds && v.records.Owned().Serves(slot) && !v.records.Absent(r.Key, &r.Item, v.now) && matcher.Match(r.Key) == o.Index {
				res.Number += v.records.Partitions().SizeOf(&r)
			}
		})
		if rank == 0 {
			slot++
		}
	}
	if slot < op.Slots {
		res.Next = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint16(nil, slot), rank)
	}
	return res
}
