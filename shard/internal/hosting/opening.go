package hosting

import (
	"fmt"
	"runtime"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/raftfsm"
	"github.com/ringraft/ringraft/shard/internal/meta"
	"github.com/ringraft/ringraft/shard/storage"
)

// A replica loads its snapshot while it is opened. That takes seconds per gigabyte, and is most of a node's restart.

// openTogether opens the replicas of some groups, as many at once as there are processors. It returns the first error.
func openTogether(groups []uint64, open func(group uint64) error) error {
	var all errgroup.Group
	all.SetLimit(runtime.GOMAXPROCS(0))
	for _, group := range groups {
		all.Go(func() error { return open(group) })
	}
	return all.Wait()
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
		bytes += state.(*raftfsm.FSM).Usage().MemoryHeld()
	}
	return bytes
}

// Only the first replicas of a cluster begin to vote with an empty log. A lost one must not pass for a new one. So their folders are
// created before the map that names them is saved. Store.Form does the same for the meta group. See docs/decisions/0109-rejoin.md.

func hasFolder(store Store, group uint64) bool {
	stored, _ := store.Stored() // an unreadable folder counts as a missing one
	return slices.Contains(stored, storage.ReplicaID{Group: group, Generation: meta.FirstGeneration})
}

// createFolder creates the empty files of a group's first replica, unless they exist.
func createFolder(store Store, group uint64) error {
	if hasFolder(store, group) {
		return nil
	}
	files, err := store.OpenReplica(group, meta.FirstGeneration)
	if err != nil {
		return fmt.Errorf("create the replica of group %d: %w", group, err)
	}
	return files.Close()
}

// CreateFirstFolders must be called before a founder saves its first map.
func (mg *Manager) CreateFirstFolders(m placement.Map) error {
	for group, h := range mg.wanted(m) {
		if h.member.Generation != meta.FirstGeneration {
			continue
		}
		if err := createFolder(mg.Store, group); err != nil {
			return err
		}
	}
	return nil
}

// markIfLost marks a first replica without a folder as one that has run. It is then refused as damaged.
func (mg *Manager) markIfLost(group, generation uint64) error {
	if generation != meta.FirstGeneration || mg.Store.Born(group, generation) || hasFolder(mg.Store, group) {
		return nil
	}
	return mg.Store.MarkBorn(group, generation)
}
