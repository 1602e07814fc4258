package state

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/groupop"
	"github.com/ringraft/ringraft/raftfsm/internal/digest"
	"github.com/ringraft/ringraft/raftfsm/internal/limits"
	"github.com/ringraft/ringraft/raftfsm/internal/records"
	"github.com/ringraft/ringraft/raftfsm/internal/sessions"
	"github.com/ringraft/ringraft/raftfsm/internal/txns"
	"github.com/ringraft/ringraft/raftfsm/internal/valuebuf"
	"github.com/ringraft/ringraft/raftfsm/internal/view"
)

// State is that of one group. Its parts point to each other, so it must not be copied.
//
// The embedded parts answer their own methods of op.State.
type State struct {
	core
	admissionOps
	evictorOps
	sessionOps
	txnOps
	prefixLockOps
	pageOps
	groupOps
	restoreOps

	restore Restore
	source  view.Source
	entry   entry

	values    valuebuf.Buffer // that the command has looked up
	workspace op.Workspace    // kept for its memory
	damage    error           // of a compressed value that an operation has needed. The replica halts behind the entry
}

// core has the parts that all others use. It never changes.
type core struct {
	records   *records.Table
	sessions  *sessions.Table
	txns      *txns.Table
	meter     *limits.Meter
	admission *limits.Admission
	evictor   *limits.Evictor
}

// admissionOps and evictorOps are the methods of op.State that package limits answers.
type (
	admissionOps interface {
		op.Quotas
		op.Policies
		Room(grow int64, rationed op.Ration) *op.Error
		RoomForPieces(bytes int64) *op.Error
		HasSpareRation(bytes int64) bool
		Fits(grow int64) bool
		SetOverdraft(op.Overdraft) (before op.Overdraft)
		SpareSessions()
	}
	evictorOps interface {
		Begin()
		Together(run func())
		Sweep(limit int) int
		Configure(op.GroupSettings)
		EvictDownTo(keep int64, spareLong bool, owner []byte) (done bool)
	}
	restoreOps interface {
		Refill(groupop.Refill) op.Result
		Suspend(groupop.Suspend) op.Result
		EndRestore(groupop.EndRestore)
	}
)

var (
	_ groupop.Target = (*State)(nil)
	_ op.PageStore   = (*State)(nil)
)

// New returns an empty state.
func New(c records.Config) *State {
	s := new(State)
	s.records = records.New(c)
	s.sessions = new(sessions.New())
	s.txns = new(txns.New())
	s.meter, s.admission, s.evictor = limits.New(s.records, s.sessions, s.txns, s)
	s.admissionOps = s.admission
	s.evictorOps = s.evictor
	s.sessionOps = sessionOps{core: s.core}
	s.txnOps = txnOps{core: s.core, state: s}
	s.prefixLockOps = prefixLockOps{s.core}
	s.pageOps = pageOps{core: s.core, state: s}
	s.groupOps = groupOps{core: s.core, state: s}
	s.restore = Restore{core: s.core, state: s}
	s.restoreOps = &s.restore
	s.source = view.NewSource(s.records, s.txns, s.meter)
	return s
}

// These return the parts of a state.

func (s *State) Records() *records.Table   { return s.records }
func (s *State) Sessions() *sessions.Table { return s.sessions }
func (s *State) Txns() *txns.Table         { return s.txns }
func (s *State) Meter() *limits.Meter      { return s.meter }
func (s *State) Restore() *Restore         { return &s.restore }
func (s *State) Source() *view.Source      { return &s.source }

// Digest returns the hash of the state, without the records that a restore is bringing.
func (s *State) Digest() uint64 {
	t := s.records
	ofRecords, ofRules := t.Sum()
	ofGroup := digest.GroupTerm(*t.Settings(), t.Clock().LogTime(), t.Cache().Stamp(), s.sessions.Opened())
	return ofRecords + ofRules + ofGroup + s.sessions.Digest() + s.txns.Digest()
}

// Damage returns the error of a compressed value that an operation could not decode.
func (s *State) Damage() error { return s.damage }

// TakeOver makes the state from the snapshot of an index the successor of old.
func (s *State) TakeOver(old *State, index uint64) {
	records.TakeObservers(s.records, old.records)
	s.records.Observers().NoteSnapshot(index)
	s.txnOps.released = true
}

// Unload drops the records, and returns a state that serves no slot. Nobody may use s again, but for the end of a restore.
func (s *State) Unload() *State {
	records.Drop(s.records)
	blank := New(records.Config{Hash: s.records.Hash(), Settings: *s.records.Settings(), Time: s.records.Now()})
	records.StandIn(blank.records, s.records)
	return blank
}
