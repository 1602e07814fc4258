package consensus

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

// changingMachine has snapshots that exceed each bound.
type changingMachine struct {
	Machine
	bounds []int64 // that they have got
}

func (m *changingMachine) Snapshot() (raft.FSMSnapshot, error) {
	s, err := m.Machine.Snapshot()
	return &overrunSnapshot{FSMSnapshot: s, machine: m}, err
}

type overrunSnapshot struct {
	raft.FSMSnapshot
	machine *changingMachine
	bounded bool
}

func (s *overrunSnapshot) GiveUpBeyond(bytes int64) {
	s.machine.bounds = append(s.machine.bounds, bytes)
	s.bounded = bytes > 0
}

func (s *overrunSnapshot) GaveUp() bool { return s.bounded }

func (s *overrunSnapshot) Persist(sink raft.SnapshotSink) error {
	if s.bounded {
		return errors.New("gave up")
	}
	return s.FSMSnapshot.Persist(sink)
}

func TestASnapshotThatGivesUpBeginsAgain(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		host := newLoneHost(t, newMemory(t), 0)
		host.snapshots.preserved.limit = 64 << 20
		machine := &changingMachine{Machine: SmallMachine(new(tally))}
		r, err := host.Open(Config{Group: 1, Generation: 1, Members: membersOn("n1"), Machine: machine, Blank: blank})
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		for r.leadership.readyTerm() == 0 {
			time.Sleep(100 * time.Millisecond)
		}
		r.Snapshot()
		time.Sleep(time.Second)
		want := []int64{96 << 20, 96 << 20, 96 << 20, 0}
		if index := snapshotIndex(t, r); index == 0 || r.compactor.failed.Load() || !slices.Equal(machine.bounds, want) {
			t.Errorf("a snapshot at %d after the bounds %v, want one after %v", index, machine.bounds, want)
		}
	})
}
