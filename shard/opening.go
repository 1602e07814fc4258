package shard

import (
	"cmp"
	"runtime"
	"sync"

	"github.com/ringraft/ringraft/raftfsm"
)

// A replica loads its snapshot while it is opened. That takes seconds per gigabyte, and is most of a node's restart.

// openTogether opens the replicas of some groups, as many at once as there are processors. It returns the first error.
func openTogether(groups []uint64, open func(group uint64) error) error {
	var all sync.WaitGroup
	errs, running := make([]error, len(groups)), make(chan struct{}, runtime.GOMAXPROCS(0))
	for i, group := range groups {
		running <- struct{}{}
		all.Go(func() {
			errs[i] = open(group)
			<-running
		})
	}
	all.Wait()
	return cmp.Or(errs...)
}

// openingStates are the states of the replicas that are being opened. Their memory must count for the heap's soft limit, or the garbage
// collector would run all the time while they load.
type openingStates struct {
	states sync.Map // the keys are of type *raftfsm.FSM
}

func (o *openingStates) add(state *raftfsm.FSM) (remove func()) {
	o.states.Store(state, nil)
	return func() { o.states.Delete(state) }
}

func (o *openingStates) memoryHeld() (bytes int64) {
	for state := range o.states.Range {
		bytes += state.(*raftfsm.FSM).MemoryHeld()
	}
	return bytes
}

// memoryHeld returns how many bytes are reserved for the records of all replicas, with those that are being opened.
func (rs *replicaSet) memoryHeld() int64 {
	bytes := rs.opening.memoryHeld()
	for _, r := range rs.table.all() {
		bytes += r.group.fsm.MemoryHeld()
	}
	return bytes
}
