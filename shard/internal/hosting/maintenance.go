package hosting

import (
	"sync/atomic"

	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/shard/internal/consensus"
	"github.com/ringraft/ringraft/shard/internal/split"
	"github.com/ringraft/ringraft/shard/internal/timing"
)

const (
	// balanceTicks and auditTicks are how many ticks pass between checks for a better leader, and
	// between comparisons of digests: about a second, and two.
	balanceTicks = 7
	auditTicks   = 13
	// samplingTicks is the period of the forecast's steps.
	samplingTicks = 4
)

// Maintenance is a node's periodic work.
type Maintenance struct {
	manager   *Manager
	splitRoom *split.Memory
	urgent    atomic.Bool // see BalanceSoon
}

// NewMaintenance returns the maintenance of a manager's replicas, and of the meta group.
func NewMaintenance(mg *Manager) *Maintenance {
	return &Maintenance{manager: mg, splitRoom: &split.Memory{Self: mg.Self, Replicas: mg.Table.splitParts, Map: mg.Map}}
}

// BalanceSoon lets the leaders here look for better ones at the next tick.
func (mt *Maintenance) BalanceSoon() { mt.urgent.Store(true) }

// Run does the periodic work of all groups in one goroutine. With a ticker per group, many idle
// groups would cost a node more than everything else. Work that waits for other nodes runs beside
// it.
func (mt *Maintenance) Run() {
	for tick := 1; tasks.Pause(mt.manager.Context, consensus.UntilNext(timing.Tick)); tick++ {
		mt.manager.TimeSource.Check()
		mt.manager.Majorities.Check()
		mt.manager.CheckUsageSoon()
		mt.manager.Compression.Maintain()
		urgent := mt.urgent.Swap(false)
		balance := urgent || tick%balanceTicks == 0
		if balance {
			if m := mt.manager.Meta(); m != nil {
				m.Raft.CheckCommits()
				m.Manage()
			}
		}
		for _, r := range mt.manager.Table.All() {
			r.duties.Maintain()
			r.Reads.Maintain()
			r.compressor.Maintain()
			r.restore.Follow()
			mt.splitRoom.Maintain(r.split)
			r.role.follow()
			if balance {
				r.Group.Raft.CheckCommits()
				r.Handover.CheckLeader()
				r.members.Check()
				r.duties.WarnOfEvictions()
			}
			if tick%samplingTicks == 0 {
				r.Sampling.Step()
			}
			if tick%auditTicks == 0 {
				r.Auditor.Check()
			}
		}
	}
}
