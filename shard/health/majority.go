package health

import (
	"slices"
	"sync/atomic"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
)

// A group is lost if this node has known no leader of it, and has reached no majority of its voters, for longer than an election. Its
// requests are then refused at once. Time is counted in checks, so a pause of this node does not count.
// See docs/decisions/0026-one-diagnosis.md.

// MajorityWatch finds lost groups. It sends no messages.
type MajorityWatch struct {
	Self        string
	Map         func() *placement.Map
	Led         func(group uint64) bool // whether a leader is known
	Reachable   func(node string) bool
	Refused     func(node string) bool // whether its host says that nothing listens there
	Quarantined func(node string, group uint64) bool
	// Patience is how many checks in a row a group may fail. StartPatience is how many pass before any group is lost, because nodes that
	// start together need time to connect.
	Patience, StartPatience int

	lost atomic.Pointer[[]uint64] // nil if there are none

	// Check owns these.
	checks int
	failed map[uint64]int // checks in a row, by group
}

// Check looks at all groups. One goroutine calls it periodically.
func (w *MajorityWatch) Check() {
	w.checks++
	if w.failed == nil {
		w.failed = map[uint64]int{}
	}
	var lost []uint64
	for _, g := range w.Map().Groups {
		_, lacks := w.lacksMajority(g)
		if !lacks {
			delete(w.failed, g.ID)
			continue
		}
		w.failed[g.ID]++
		if w.failed[g.ID] > w.Patience && w.checks > w.StartPatience {
			lost = append(lost, g.ID)
		}
	}
	if lost == nil {
		w.lost.Store(nil)
	} else {
		w.lost.Store(new(lost))
	}
}

func (w *MajorityWatch) lacksMajority(g placement.Group) (silent []string, lacks bool) {
	if w.Led(g.ID) {
		return nil, false
	}
	working := 0
	for _, r := range g.Replicas {
		switch {
		case r.Node != w.Self && !w.Reachable(r.Node):
			silent = append(silent, r.Node)
		case !w.Quarantined(r.Node, g.ID):
			working++
		}
	}
	return silent, 2*working <= len(g.Replicas)
}

// AnyLost reports whether the last check has found a lost group.
func (w *MajorityWatch) AnyLost() bool { return w.lost.Load() != nil }

// Refusal returns the error for a lost group, or nil. Refusals end with the return of a majority, even before the next check.
func (w *MajorityWatch) Refusal(group uint64) *op.Error {
	lost := w.lost.Load()
	if lost == nil || !slices.Contains(*lost, group) {
		return nil
	}
	m := w.Map()
	g, _ := m.Group(group)
	silent, lacks := w.lacksMajority(g)
	if !lacks {
		return nil
	}
	slices.Sort(silent)
	mayRun := slices.ContainsFunc(silent, func(node string) bool { return !w.Refused(node) })
	problem := Problem{Cause: NoMajority, Groups: []uint64{group}, Nodes: silent, MayRun: mayRun}
	return &op.Error{Kind: op.KindUnavailable, Epoch: m.Epoch, Message: problem.String()}
}
