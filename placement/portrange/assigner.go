package portrange

import (
	"log/slog"
	"slices"
	"sync/atomic"

	"github.com/ringraft/ringraft/placement"
)

// Assigner keeps the table of one node. That of a single port is nil.
type Assigner struct {
	save    func(Table) error
	log     *slog.Logger
	saved   Table // only Follow uses it
	table   atomic.Pointer[Table]
	missing atomic.Int64
}

// NewAssigner continues from a saved table, which may have another number of ports.
func NewAssigner(ports int, saved Table, save func(Table) error, log *slog.Logger) *Assigner {
	if ports < 2 {
		return nil
	}
	table := make(Table, ports)
	copy(table, saved)
	a := &Assigner{save: save, log: log, saved: saved}
	a.table.Store(&table)
	return a
}

// Table returns the present table.
func (a *Assigner) Table() Table {
	if a == nil {
		return nil
	}
	return *a.table.Load()
}

// Missing returns by how many ports the range is too small.
func (a *Assigner) Missing() int {
	if a == nil {
		return 0
	}
	return int(a.missing.Load())
}

// Follow assigns ports to the node's replicas in a new map. Calls must not overlap.
func (a *Assigner) Follow(m *placement.Map, node string) {
	if a == nil || m.Nodes.IsWitness(node) {
		return
	}
	groups := GroupsByNode(m)[node]
	table := a.Table().With(groups)
	a.saveIfChanged(table)
	a.table.Store(&table)
	missing := int64(max(len(groups)-len(table), 0))
	before := a.missing.Swap(missing)
	if missing > before {
		a.log.Warn("the range of --resp-cluster is too small, so several replicas share its last port; restart the node with a port for each replica",
			"ports", len(table), "replicas", len(groups))
	}
}

func (a *Assigner) saveIfChanged(table Table) {
	if slices.Equal(table, a.saved) {
		return
	}
	err := a.save(table)
	if err != nil {
		a.log.Error("replicas may get other ports of --resp-cluster after a restart; check the disk", "err", err)
		return
	}
	a.saved = table
}
