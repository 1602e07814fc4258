package stats

import (
	"sync"

	"github.com/ringraft/ringraft/internal/memory/sizing"
)

// Removals are expired_keys and evicted_keys. The replicas' own counters feed the metrics, and so are never reset. These totals grow by
// what each replica has counted since the last reading. A plain sum would fall when a replica leaves the node. The zero value works.
type Removals struct {
	mu     sync.Mutex
	last   map[scopeInGroup]sizing.Removals
	totals map[int]sizing.Removals // by scope
}

// WholeNode is the scope of all keys. The other scopes are the databases of tenants.
const WholeNode = -1

type scopeInGroup struct {
	scope int
	group uint64
}

// ReadRemovals returns the counters of a scope, by group. It runs under a lock, so that readings are in order, and must not wait.
type ReadRemovals func(scope int) map[uint64]sizing.Removals

// Total returns the counts of a scope since its last reset.
func (r *Removals) Total(scope int, read ReadRemovals) sizing.Removals {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.updateLocked(scope, read)
	return r.totals[scope]
}

// Reset sets the counts of all scopes to 0. It needs the ones that exist now.
func (r *Removals) Reset(scopes []int, read ReadRemovals) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, scope := range scopes {
		r.updateLocked(scope, read)
	}
	clear(r.totals)
}

func (r *Removals) updateLocked(scope int, read ReadRemovals) {
	if r.last == nil {
		r.last = map[scopeInGroup]sizing.Removals{}
		r.totals = map[int]sizing.Removals{}
	}
	total := r.totals[scope]
	for group, now := range read(scope) {
		before := r.last[scopeInGroup{scope, group}]
		if now.Expired < before.Expired || now.Evicted < before.Evicted { // the replica or the rule is new
			before = sizing.Removals{}
		}
		total.Expired += now.Expired - before.Expired
		total.Evicted += now.Evicted - before.Evicted
		r.last[scopeInGroup{scope, group}] = now
	}
	r.totals[scope] = total
}
