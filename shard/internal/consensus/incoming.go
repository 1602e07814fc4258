package consensus

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/shard/storage"
)

// provenSnapshots keeps a leader's snapshot only if this replica can restore it. Raft itself would
// first replace the old snapshot, and then restore the new one. If that failed, the replica could
// not start any more. So the state machine loads a snapshot while it arrives, and Restore finds the
// new state ready. If there is no room for two states, it only checks the snapshot, and Restore loads it from the disk. Raft's main loop uses this type. The state machine's goroutine uses it too, but
// only while the main loop waits.
type provenSnapshots struct {
	storage.SnapshotStore
	logs    *aheadLogs
	machine Machine
	refuses func() bool // whether the replica is dormant, and must stay so
	cold    func() bool // whether it loads no snapshots; may be nil
	log     *slog.Logger

	ready atomic.Pointer[arrival] // the last snapshot that has arrived, until it is installed
}

// arrival is a snapshot that the state machine has checked.
type arrival struct {
	id      string
	install func() error // nil if it has not loaded it
}

var errLogFails = errors.New("the log cannot be written")

// Create begins a snapshot: one of this replica, or one that a leader sends. It refuses snapshots
// while the log cannot be written. Otherwise Raft's main loop would wait for the state machine, and
// the state machine for the log.
func (s *provenSnapshots) Create(version raft.SnapshotVersion, index, term uint64, members raft.Configuration, membersIndex uint64, t raft.Transport) (raft.SnapshotSink, error) {
	if s.logs.fails() {
		return nil, errLogFails
	}
	if s.refuses() {
		return nil, errDormant
	}
	sink, err := s.SnapshotStore.Create(version, index, term, members, membersIndex, t)
	if err != nil {
		return nil, err
	}
	return &provenSink{SnapshotSink: sink, snapshots: s, last: index}, nil
}

// Open opens a snapshot. The one that has just arrived has no content if the state machine has it. So the store need not read and
// check gigabytes, which would keep the new replica from the entries behind them.
func (s *provenSnapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	if a := s.ready.Load(); a != nil && a.id == id && a.install != nil {
		metas, err := s.List()
		if i := slices.IndexFunc(metas, func(m *raft.SnapshotMeta) bool { return m.ID == id }); err == nil && i >= 0 {
			return metas[i], io.NopCloser(strings.NewReader("")), nil
		}
	}
	return s.SnapshotStore.Open(id)
}

// restore installs the last snapshot that has arrived. At the start of the replica it reads the
// source.
func (s *provenSnapshots) restore(source io.Reader) error {
	switch a := s.ready.Swap(nil); {
	case a == nil:
	case a.install == nil:
		defer s.logStep("reload")
		return largeMachineOf(s.machine).Reload(source)
	default:
		return a.install()
	}
	_, install, err := s.machine.Load(source)
	if err != nil {
		return err
	}
	return install()
}

func (s *provenSnapshots) loadIfRoom(source io.Reader) (index uint64, install func() error, err error) {
	machine := largeMachineOf(s.machine)
	if s.isCold() {
		index, err = machine.VerifySnapshot(source)
		return index, nil, err
	}
	return machine.LoadIfRoom(source)
}

func (s *provenSnapshots) isCold() bool { return s.cold != nil && s.cold() }

// logStep logs a step of an incoming snapshot. Simulations let nodes die at these points.
func (s *provenSnapshots) logStep(step string) {
	s.log.Debug("the leader's snapshot has taken a step", "step", step)
}

// damage returns why the replica's own snapshot cannot be restored, or nil. Raft does not tell.
func (s *provenSnapshots) damage() error {
	metas, err := s.List()
	if err != nil || len(metas) == 0 {
		return err
	}
	_, state, err := s.Open(metas[0].ID)
	if err != nil {
		return err
	}
	defer state.Close()
	if _, err := largeMachineOf(s.machine).VerifySnapshot(state); err != nil {
		return s.Damaged(metas[0].ID, err)
	}
	return nil
}

// provenSink is a snapshot that is being stored: one that arrives, or one of this replica.
type provenSink struct {
	raft.SnapshotSink
	snapshots *provenSnapshots
	last      uint64 // index of the last entry, as the leader says
	own       bool

	loading *io.PipeWriter // to the state machine; nil before the first bytes
	loaded  chan struct{}  // closed after install and err are set
	install func() error
	err     error // why it cannot be restored
}

var errCancelled = errors.New("the snapshot was cancelled")

// start makes the state machine load the snapshot while it arrives.
func (s *provenSink) start() {
	if s.loading != nil {
		return
	}
	s.snapshots.logStep("receive")
	source, loading := io.Pipe()
	s.loading, s.loaded = loading, make(chan struct{})
	go func() { // Close and Cancel wait for it
		defer close(s.loaded)
		var index uint64
		index, s.install, s.err = s.snapshots.loadIfRoom(source)
		if s.err == nil && index > s.last {
			s.err = fmt.Errorf("its last entry is %d, not %d", index, s.last)
		}
		_ = source.CloseWithError(s.err) // refuse further bytes
	}()
}

func (s *provenSink) Write(b []byte) (int, error) {
	s.start()
	if n, err := s.loading.Write(b); err != nil {
		return n, cmp.Or(s.outcome(), err)
	}
	return s.SnapshotSink.Write(b)
}

// Close keeps the snapshot if it can be restored, and returns an error otherwise.
func (s *provenSink) Close() error {
	if s.own {
		return s.SnapshotSink.Close()
	}
	s.start()
	_ = s.loading.Close() // never fails
	if err := s.outcome(); err != nil {
		return errors.Join(err, s.SnapshotSink.Cancel())
	}
	if err := s.SnapshotSink.Close(); err != nil {
		return err
	}
	s.snapshots.ready.Store(&arrival{s.ID(), s.install})
	s.snapshots.logStep("store")
	return nil
}

// Cancel discards the snapshot.
func (s *provenSink) Cancel() error {
	if s.loading != nil {
		_ = s.loading.CloseWithError(errCancelled) // never fails
		<-s.loaded
	}
	return s.SnapshotSink.Cancel()
}

// outcome waits until the snapshot is loaded, and returns an error if it cannot be restored.
func (s *provenSink) outcome() error {
	<-s.loaded
	if s.err != nil {
		s.snapshots.log.Warn("snapshot from the leader refused; if the leader runs a newer version, update this node", "err", s.err)
	}
	return s.err
}

// ownSnapshot is a snapshot of this replica's state. It needs no check, and is written at the pace
// of the node.
type ownSnapshot struct {
	raft.FSMSnapshot
	compactor *compactor
	index     uint64 // that the state shows
}

func (s ownSnapshot) Persist(sink raft.SnapshotSink) error {
	proven := sink.(*provenSink) // Raft got it from provenSnapshots
	proven.own = true
	return s.compactor.persist(s, proven.SnapshotSink)
}
