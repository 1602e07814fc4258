package raftfsm

// Shedding reports whether the state still has records that a split gives to another group.
func (f *FSM) Shedding() bool {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return f.state.follows() || f.state.foreign()
}
