package raftfsm

import "sync"

const HistoryLen = historyLen

func (f *FSM) LetIn() *func()    { return &f.letIn }
func (f *FSM) Mu() *sync.RWMutex { return &f.mu }

// NumWaits counts the indexes for which somebody waits.
func (f *FSM) NumWaits() int {
	f.waiters.mu.Lock()
	defer f.waiters.mu.Unlock()
	return len(f.waiters.waits)
}
