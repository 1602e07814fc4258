package raftfsm

import "sync/atomic"

// CountRecords adds 1 to n whenever a read or an entry touches a record, until a snapshot or a restore replaces the state. It is for tests.
func (f *FSM) CountRecords(n *atomic.Int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.state.records.cache.CountKeys(n)
}
