package raftfsm

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"github.com/ringraft/ringraft/internal/data/rulematch"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/reuse"
	"github.com/ringraft/ringraft/lru"
	"github.com/ringraft/ringraft/raftfsm/internal/eviction"
)

// This file applies changed rules to a group, and answers questions about them.

// setSettings does not evict. Sweeps assign the existing records to changed rules.
func (rs *records) setSettings(settings op.GroupSettings) {
	switched := settings.Tenants != rs.settings.Tenants
	rs.settings, rs.rulesHash, rs.grown = settings, hashRules(settings.Rules), reuse.Empty(rs.grown)
	hadQuota := rs.partitions.HasQuota()
	changed := rs.partitions.Configure(settings)
	if rs.flushed != nil && settings.Tenants {
		rs.partitions.SetFlushed(rs.flushed.Stamps[:])
	}
	firstQuota := !settings.Tenants && rs.partitions.HasQuota() && !hadQuota
	if changed || rs.flushed != nil && (switched || firstQuota) { // flushed records must count for no quota
		rs.partitions.Reclassify(rs.cache)
	}
}

func hashRules(rules op.GroupRules) uint64 {
	if rules == "" {
		return 0
	}
	return xxhash.Sum64String(string(rules))
}

func (rs *records) classifying() bool { return rs.cache.Unclassified().Through != 0 }

func (rs *records) ruled() bool { return rs.partitions.Ruled() || rs.classifying() }

func (s *state) QuotaLeft(key []byte) (quota int, left int64) {
	i := s.records.partitions.Of(key)
	if s.records.partitions.At(i).Quota == 0 {
		return 0, 0
	}
	return i, eviction.Overcommit(s.records.partitions.At(i).Quota, s.command.overcommit) - s.records.partitions.At(i).Unevictable
}

func (s *state) OverQuota(quota int, grow int64) *op.Error {
	return s.records.limits().QuotaFull(s.records.partitions.At(quota), grow)
}

func (s *state) SizeOf(key []byte) int64 {
	if r := s.records.ref(s.slotHash.SlotOf(key), key); r.Stamp != 0 && !s.records.flushed.has(key, &r.Item) {
		return s.records.partitions.SizeOf(&r)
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
	return &op.RuleReport{Rules: f.state.records.partitions.Statuses(), Applying: f.state.records.classifying()}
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
				res.Number += s.records.partitions.SizeOf(&r)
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
