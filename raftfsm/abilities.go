package raftfsm

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/compat"
	"github.com/ringraft/ringraft/internal/op/compat/ability"
	"github.com/ringraft/ringraft/internal/op/fieldindex"
	"github.com/ringraft/ringraft/internal/redis/database"
)

// Package op asks for these interfaces at run time. Here the compiler checks that no method is missing.

type stateAbilities interface {
	op.State
	op.Quotas
	op.RootReader
	op.PageReader
	op.PageWriter
	ability.Reader[op.Hash, op.GroupClock, op.Workspace]
	ability.Writer
	ability.Heads[op.Record]
	ability.Group[op.SetClock, op.Flush, op.NoteFlush, op.Write, op.Result, op.Overdraft, op.Error]
	NameChange(namesKey, key, names []byte)
}

type viewAbilities interface {
	op.View
	op.PageReader
	op.ScanGuide
	fieldindex.View
	ability.Reader[op.Hash, op.GroupClock, op.Workspace]
	ability.Heads[op.Record]
	ability.Reserver
	ability.GroupView[op.MeasureRule, op.Result]
}

var (
	_ stateAbilities = (*state)(nil)
	_ viewAbilities  = (*view)(nil)
	_ viewAbilities  = preview{}
)

func (s *state) Switches() compat.Switches {
	return compat.Switches{
		Corrected:    s.settings.Corrected,
		LikeRedis:    s.settings.LikeRedis,
		DensePages:   s.settings.DensePages,
		Routine:      s.settings.Routine,
		Compact:      s.settings.Compact,
		SafeEviction: s.settings.SafeEviction,
		LongRecords:  s.settings.LongRecords,
		Tenants:      s.settings.Tenants,
		LenientLocks: s.settings.LenientLocks,
		SafeDefaults: s.settings.SafeDefaults,
	}
}

// Switches leaves out the switches that concern only writes. A read changes no replica, so it need not wait for those that are true here.
func (v *view) Switches() compat.Switches {
	settings := &v.state.settings
	return compat.Switches{Corrected: true, LikeRedis: true, SafeDefaults: true, Routine: settings.Routine, Compact: settings.Compact}
}

// PageBytes needs a switch, because sessions store the results of the log.
func (s *state) PageBytes(slot uint16, id uint64) int64 {
	if !s.settings.Tenants {
		return 0
	}
	return s.records.partitions.PageBytes(slot, id)
}

// The parts of the state answer these methods.

func (s *state) Raise(slot uint16, version uint64) { s.records.Raise(slot, version) }
func (s *state) EndSplit(o op.EndSplit)            { s.records.EndSplit(o) }
func (s *state) Peek(key []byte) (op.Record, bool) { return s.records.Peek(key) }

func (s *state) AcceptsAnyLock(key []byte) bool     { return s.records.acceptsAnyLock(key) }
func (s *state) RoomForPieces(cost int64) *op.Error { return s.evictor.admitStaged(cost) }
func (s *state) Sweep(limit int) int                { return s.evictor.Sweep(limit) }
func (s *state) Fits(grow int64) bool               { return s.evictor.fits(grow) }
func (s *state) Room(grow int64, rationed op.Ration) *op.Error {
	return s.evictor.admit(grow, rationed)
}
func (s *state) Ruled() bool { return s.records.ruled() }

func (s *state) EvictsAllKeys(key []byte) bool {
	return s.behavior().EvictsAllKeys(s.records.partitions.PolicyOf(key))
}

func (s *state) EvictDownTo(keep int64, spareLong bool, owner []byte) bool {
	return s.evictor.evictDownTo(keep, spareLong, owner)
}

func (s *state) Flush(o op.Flush) bool {
	databases := database.Set{Low: o.Databases, High: o.HighDatabase}
	s.breakPrefixLocks(databases)
	s.records.endLeasesIn(databases)
	s.records.retireDictionariesOf(databases)
	return s.flushes.Flush(o)
}

func (s *state) Refill(o op.Refill) op.Result   { return s.restore.Refill(o) }
func (s *state) Suspend(o op.Suspend) op.Result { return s.restore.Suspend(o) }
func (s *state) EndRestore(o op.EndRestore)     { s.restore.EndRestore(o) }
