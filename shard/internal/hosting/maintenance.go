package hosting

import (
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

// BalanceSoon lets the leaders here look for better ones at the next tick.
func (mg *Manager) BalanceSoon() { mg.balanceDue.Store(true) }

// Maintain does the periodic work of all groups, with the meta group, in one goroutine. With a ticker per group, many idle
// groups would cost a node more than everything else. Work that waits for other nodes runs beside
// it.
func (mg *Manager) Maintain() {
	splitRoom := &split.Memory{Self: mg.Self, Replicas: mg.Table.splitParts, Map: mg.Map}
	for tick := 1; tasks.Pause(mg.Context, consensus.UntilNext(timing.Tick)); tick++ {
		mg.TimeSource.Check()
		mg.Majorities.Check()
		mg.CheckUsageSoon()
		mg.Compression.Maintain()
		urgent := mg.balanceDue.Swap(false)
		balance := urgent || tick%balanceTicks == 0
		if balance {
			if m := mg.Meta(); m != nil {
				m.Raft.CheckCommits()
				m.Manage()
			}
		}
		for _, r := range mg.Table.All() {
			r.duties.Maintain()
			r.Reads.Maintain()
			r.compressor.Maintain()
			r.restore.Follow()
			splitRoom.Maintain(r.split)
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
