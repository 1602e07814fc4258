package shard

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/tasks"
	"github.com/ringraft/ringraft/shard/consensus"
)

const (
	// maintainPeriod is the time between two beats of upkeep.
	maintainPeriod = 150 * time.Millisecond
	// balanceBeats and auditBeats are how many beats pass between checks for a better leader, and
	// between comparisons of digests: about a second, and two.
	balanceBeats = 7
	auditBeats   = 13
)

// maintenance is a node's periodic work.
type maintenance struct {
	ctx           context.Context // ends with the node
	meta          func() *metaReplica
	groups        func() []*group
	followRestore func(*group)
	checkExpelled func()
	checkClock    func()
}

// run does the periodic work of all groups in one goroutine. With a ticker per group, many idle
// groups would cost a node more than everything else. Work that waits for other nodes runs beside
// it.
func (mt *maintenance) run() {
	for beat := 1; tasks.Pause(mt.ctx, consensus.UntilNext(maintainPeriod)); beat++ {
		mt.checkClock()
		if beat%balanceBeats == 0 {
			if m := mt.meta(); m != nil {
				m.manage()
			}
			mt.checkExpelled()
		}
		for _, g := range mt.groups() {
			g.maintain()
			g.upToDate() // so that the first probe finds the answer
			g.waits.dropAbandoned()
			mt.followRestore(g)
			if beat%balanceBeats == 0 {
				g.checkLeader()
				g.members.check()
			}
			if beat%auditBeats == 0 {
				g.auditor.audit()
			}
		}
	}
}

// maintain is what a leader does at every beat.
func (g *group) maintain() {
	if !g.replica.Leads() || g.fsm.Lineage().Follows != 0 {
		return
	}
	g.endSplit()
	g.sweep()
	g.configure()
	g.resolve()
	g.requeue()
}

// checkLeader checks whether another replica should lead, and whether Raft is stuck.
func (g *group) checkLeader() {
	if g.mayHandOver() {
		inBackground(&g.chores, &g.balancing, g.balance)
	}
	g.unstick()
}

// inBackground runs what on a goroutine, unless it is running already.
func inBackground(chores *tasks.Group, running *atomic.Bool, what func()) {
	if !running.CompareAndSwap(false, true) {
		return
	}
	started := chores.Start(func() {
		defer running.Store(false)
		what()
	})
	if !started {
		running.Store(false)
	}
}
