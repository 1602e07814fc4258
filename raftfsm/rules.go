package raftfsm

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/internal/rulematch"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/op"
)

// This file applies changed rules to a group, and answers questions about them.

// setSettings does not evict. Sweeps assign the existing records to changed rules.
func (rs *records) setSettings(settings op.GroupSettings) {
	switched := settings.Tenants != rs.settings.Tenants
	rs.settings, rs.rulesHash, rs.grown = settings, hashRules(settings.Rules), reuse.Empty(rs.grown)
	hadQuota := rs.partitions.hasQuota()
	changed := rs.partitions.configure(settings)
	if rs.flushed != nil && settings.Tenants {
		rs.partitions.setFlushed(&rs.flushed.flushMark)
	}
	firstQuota := !settings.Tenants && rs.partitions.hasQuota() && !hadQuota
	if changed || rs.flushed != nil && (switched || firstQuota) { // flushed records must count for no quota
		rs.reclassify()
	}
}

// reclassify makes all records unclassified.
func (rs *records) reclassify() {
	rs.partitions.forgetRecords()
	rs.cache.Reclassify(&rs.partitions)
}

func hashRules(rules op.GroupRules) uint64 {
	if rules == "" {
		return 0
	}
	return xxhash.Sum64String(string(rules))
}

func (rs *records) classifying() bool { return rs.cache.Unclassified().Through != 0 }

// classifiedTogether is how many records take about as long to classify as one takes to remove.
const classifiedTogether = 8

// classifySome classifies the oldest unclassified records. It reports whether there were any.
func (rs *records) classifySome() bool {
	for i := range classifiedTogether {
		r, ok := rs.cache.ClassifyNext()
		if !ok {
			return i > 0
		}
		rs.partitions.add(r.Slot, r.Key, &r.Item, lru.Stamps{}, 1)
	}
	return true
}

func (rm *room) Ruled() bool { return rm.records.partitions.ruled || rm.records.classifying() }

func (s *state) QuotaLeft(key []byte) (quota int, left int64) {
	i := s.records.partitions.of(key)
	if s.records.partitions.list[i].quota == 0 {
		return 0, 0
	}
	return i, s.room.overdrawn(s.records.partitions.list[i].quota) - s.records.partitions.list[i].kept
}

func (s *state) OverQuota(quota int, grow int64) *op.Error {
	p := &s.records.partitions.list[quota]
	return &op.Error{Kind: op.KindOutOfMemory, Message: rulematch.OverQuota(p.prefix, p.policy, grow, p.kept, p.quota)}
}

func (s *state) SizeOf(key []byte) int64 {
	if r := s.records.ref(s.slotHash.SlotOf(key), key); r.Stamp != 0 && !s.records.flushed.has(key, &r.Item) {
		return s.records.partitions.sizeOf(&r)
	}
	return 0
}

// Settings returns the group's settings.
func (f *FSM) Settings() op.GroupSettings {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.state.settings
}

// Rules returns the usage of each rule.
func (f *FSM) Rules() *op.RuleReport {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return &op.RuleReport{Rules: f.state.records.partitions.statuses(), Applying: f.state.records.classifying()}
}

// measuredTogether is about how many records one [op.MeasureRule] looks at. Writes wait meanwhile.
const measuredTogether = 8192

// MeasureRule answers the operation. Its cursor is a slot and a rank.
func (v *view) MeasureRule(o op.MeasureRule) (res op.Result) {
	rules, _, err := o.Rules.Decode()
	if err != nil {
		return op.Fail(op.Invalid("rules", "%v", err))
	}
	var cursor [10]byte
	copy(cursor[:], o.Cursor)
	slot, rank := binary.BigEndian.Uint16(cursor[:]), binary.BigEndian.Uint64(cursor[2:])
	s, matcher, looked := v.state, rulematch.New(rules), 0
	for slot < op.Slots && looked < measuredTogether {
		rank = s.records.cache.Walk(slot, rank, pieceBytes, func(r lru.Ref) {
			looked++
			if r.Kind <= lru.OwnKinds && s.records.owned.serves(slot) && !s.records.absent(r.Key, &r.Item, v.now) && matcher.Match(r.Key) == o.Index {
				res.Number += s.records.partitions.sizeOf(&r)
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
