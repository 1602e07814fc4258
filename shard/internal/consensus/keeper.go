package consensus

import (
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// A leader's own lease delays no write. So a node whose leaders have clients renews their leases before anybody reads. It uses the same
// calls as a renewal after a read: at most one per voter's node, for all groups together. An idle node sends nothing.

const (
	// keepPeriod is the time between two renewals. It ends before a read would ask for one.
	keepPeriod = leaseTime * 45 / 100
	// keepTime is how long renewals continue after the last request.
	keepTime = 1500 * time.Millisecond
)

// leaseKeeper is the state of these renewals.
type leaseKeeper struct {
	wanted  atomic.Bool // there was a request since the last renewal
	running atomic.Bool
}

// KeepLeases lets all leaders on this node hold their leases for a while. It is cheap enough to call for each request.
func (r *Replica) KeepLeases() { r.host.wantLeases() }

func (h *Host) wantLeases() {
	keeper := &h.keeper
	if !keeper.wanted.Load() {
		keeper.wanted.Store(true)
	}
	if keeper.running.Load() {
		return
	}
	first := keeper.running.CompareAndSwap(false, true)
	if first {
		h.work.Start(h.keepLeases)
	}
}

func (h *Host) keepLeases() {
	defer h.keeper.running.Store(false)
	for idle := time.Duration(0); idle < keepTime && h.ctx.Err() == nil; idle += keepPeriod {
		h.renewLeadersLeases()
		tasks.Pause(h.ctx, keepPeriod)
		wanted := h.keeper.wanted.Swap(false)
		if wanted {
			idle = 0
		}
	}
}

// renewLeadersLeases leaves out group 0, the meta group, which has no fresh reads.
func (h *Host) renewLeadersLeases() {
	now := time.Now()
	var due []*readLeases
	for _, r := range h.replicas.all() {
		if r.group != 0 && r.Leads() {
			r.leases.renewed.Store(now.UnixNano())
			due = append(due, r.leases)
		}
	}
	if len(due) > 0 {
		h.work.Start(func() { h.getLeases(due) })
	}
}
