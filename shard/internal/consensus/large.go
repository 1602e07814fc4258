package consensus

import "io"

// LargeMachine has the optional methods of a [Machine] whose state may not fit into memory twice. raftfsm.Machine documents them.
type LargeMachine interface {
	LoadIfRoom(snapshot io.Reader) (index uint64, install func() error, err error)
	VerifySnapshot(snapshot io.Reader) (index uint64, err error)
	Reload(snapshot io.Reader) error
	Unload()
	UseLog(entry func(index uint64) ([]byte, error))
	MaySnapshot() bool
	SnapshotOutdated() bool
}

func largeMachineOf(m Machine) LargeMachine {
	if large, ok := m.(LargeMachine); ok {
		return large
	}
	return fittingMachine{m}
}

// fittingMachine is a machine without these methods.
type fittingMachine struct{ Machine }

func (m fittingMachine) LoadIfRoom(snapshot io.Reader) (uint64, func() error, error) {
	return m.Load(snapshot)
}

func (m fittingMachine) VerifySnapshot(snapshot io.Reader) (uint64, error) {
	index, _, err := m.Load(snapshot)
	return index, err
}

func (m fittingMachine) Reload(snapshot io.Reader) error   { return m.Restore(io.NopCloser(snapshot)) }
func (fittingMachine) Unload()                             {}
func (fittingMachine) UseLog(func(uint64) ([]byte, error)) {}
func (fittingMachine) MaySnapshot() bool                   { return true }
func (fittingMachine) SnapshotOutdated() bool              { return false }
