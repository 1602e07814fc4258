package op

import (
	"github.com/ringraft/ringraft/internal/data/compressed"
	"github.com/ringraft/ringraft/internal/op/compat"
)

// partialState completes a state that has only some methods of an interface in package ability. The states of other modules are like
// that. It uses each method that the state has, and a default for the others.
//
// A new ability needs only its default here, because no such state has the method.
type partialState struct{ state recordReader }

// Such a state has one method for each switch.
type (
	hasLikeRedis    interface{ LikeRedis() bool }
	hasDensePages   interface{ DensePages() bool }
	hasRoutine      interface{ Routine() bool }
	hasCompact      interface{ Compact() bool }
	hasSafeEviction interface{ SafeEviction() bool }
	hasLongRecords  interface{ LongRecords() bool }
)

func (p partialState) Switches() compat.Switches {
	records, writes := p.state.(Records)
	return compat.Switches{
		Corrected:    !writes || records.Corrected(),
		LikeRedis:    !writes || isOn(p, hasLikeRedis.LikeRedis),
		DensePages:   isOn(p, hasDensePages.DensePages),
		Routine:      isOn(p, hasRoutine.Routine),
		Compact:      isOn(p, hasCompact.Compact),
		SafeEviction: isOn(p, hasSafeEviction.SafeEviction),
		LongRecords:  isOn(p, hasLongRecords.LongRecords),
	}
}

// isOn calls the method of a switch. Without that method, the switch is off.
func isOn[S any](p partialState, method func(S) bool) bool {
	s, ok := p.state.(S)
	return ok && method(s)
}

// HasLease is false, because only the groups of this module end leases.
func (p partialState) HasLease([]byte) bool { return false }

func (p partialState) SlotHash() Hash {
	if s, ok := p.state.(interface{ SlotHash() Hash }); ok {
		return s.SlotHash()
	}
	return XXHash
}

func (p partialState) Clock() GroupClock {
	if s, ok := p.state.(interface{ Clock() GroupClock }); ok {
		return s.Clock()
	}
	return GroupClock{}
}

func (p partialState) Workspace() *Workspace {
	if s, ok := p.state.(interface{ Workspace() *Workspace }); ok {
		return s.Workspace()
	}
	return nil
}

func (p partialState) PageBytes(slot uint16, id uint64) int64 {
	if s, ok := p.state.(interface{ PageBytes(uint16, uint64) int64 }); ok {
		return s.PageBytes(slot, id)
	}
	return 0
}

// keyPolicies has two methods that count only together.
type keyPolicies interface {
	EvictsAllKeys(key []byte) bool
	AcceptsAnyLock(key []byte) bool
}

func (p partialState) EvictsAllKeys(key []byte) bool {
	if s, ok := p.state.(keyPolicies); ok {
		return s.EvictsAllKeys(key)
	}
	return false
}

func (p partialState) AcceptsAnyLock(key []byte) bool {
	if s, ok := p.state.(keyPolicies); ok {
		return s.AcceptsAnyLock(key)
	}
	return false
}

func (p partialState) KeptBytes(key []byte) int64 {
	if s, ok := p.state.(interface{ KeptBytes([]byte) int64 }); ok {
		return s.KeptBytes(key)
	}
	return 0
}

func (p partialState) SetClock(o SetClock) bool {
	if s, ok := p.state.(interface{ SetClock(SetClock) bool }); ok {
		return s.SetClock(o)
	}
	return false
}

func (p partialState) Flush(o Flush) bool {
	if s, ok := p.state.(interface{ Flush(Flush) bool }); ok {
		return s.Flush(o)
	}
	return false
}

func (p partialState) NoteFlush(o NoteFlush) {
	if s, ok := p.state.(interface{ NoteFlush(NoteFlush) }); ok {
		s.NoteFlush(o)
	}
}

func (p partialState) ApplyStaged(o Write) Result {
	if s, ok := p.state.(interface{ ApplyStaged(Write) Result }); ok {
		return s.ApplyStaged(o)
	}
	return Fail(errPiecesMissing())
}

func (partialState) EvictDownTo(int64, bool, []byte) (done bool) { return true }

func (partialState) HasPrefixLocks() bool      { return false }
func (partialState) PrefixLockOn(Write) []byte { return nil }

// PrefixConflicts refuses each lock, because such a state would not enforce it.
func (partialState) PrefixConflicts([]byte, [][]byte) (overlaps, prepared bool) { return true, false }

func (partialState) HasDictionary(compressed.ID) bool            { return false }
func (partialState) StoreDictionary(*compressed.Dictionary) bool { return false }
func (partialState) RetireDictionary(compressed.ID)              {}

func (p partialState) SpareSessions() {
	if s, ok := p.state.(interface{ SpareSessions() }); ok {
		s.SpareSessions()
	}
}

func (p partialState) MeasureRule(o MeasureRule) Result {
	if s, ok := p.state.(interface{ MeasureRule(MeasureRule) Result }); ok {
		return s.MeasureRule(o)
	}
	return Fail(Invalid("code", "%s needs the state of a group", o.Code()))
}

func (p partialState) Occupancy() (int64, bool) {
	if s, ok := p.state.(interface{ Occupancy() (int64, bool) }); ok {
		return s.Occupancy()
	}
	return 0, false
}
