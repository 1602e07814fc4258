package caller

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

const (
	// freshPatience is how long a read at level Available waits for a fresh answer, unless Config.AttemptTimeout is longer.
	freshPatience = 500 * time.Millisecond
	// suspectTime is how long reads still wait for a suspected group. A healthy one answers its probe meanwhile, so one slow read does
	// not make others stale.
	suspectTime = 100 * time.Millisecond
	// sweepEvery is how often all groups may be suspected together.
	sweepEvery = 2 * time.Second
)

// outages are the groups that do not answer fresh reads. Each has a goroutine that probes it until it does.
type outages struct {
	caller *Caller
	probes sync.WaitGroup
	any    atomic.Bool // byGroup is not empty. Calls to a healthy cluster read nothing else

	mu      sync.RWMutex
	byGroup map[uint64]*outage
	swept   time.Time
	closed  bool
}

// outage is the time in which one group does not answer.
type outage struct {
	since   time.Time
	stop    context.CancelFunc   // ends the probe
	replica atomic.Pointer[node] // answered the last fallback. It is asked first, since others may hang
	witness atomic.Pointer[node] // has said that the group has no majority, and no replica disagreed
}

// of returns the outage of a group, or nil.
func (s *outages) of(group uint64) *outage {
	if !s.any.Load() {
		return nil
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.byGroup[group]
}

// patience returns how long to wait for a fresh answer of a group. It is negative if nobody should ask for one.
func (s *outages) patience(group uint64) time.Duration {
	if o := s.of(group); o != nil {
		return suspectTime - time.Since(o.since)
	}
	return max(freshPatience, s.caller.cfg.AttemptTimeout)
}

// suspect notes that a fresh read of a group has failed. Groups share their nodes, so it probes the others too. Otherwise a client would
// wait once for each of them.
func (s *outages) suspect(group uint64) {
	slots, now := s.caller.GroupSlots(), time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || s.byGroup[group] != nil {
		return
	}
	sweep := now.Sub(s.swept) >= sweepEvery
	if sweep {
		s.swept = now
	}
	for id, slot := range slots {
		if s.byGroup[id] == nil && (sweep || id == group) {
			s.beginLocked(id, slot)
		}
	}
}

// watch is suspect for one group.
func (s *outages) watch(group uint64) {
	slot := s.caller.GroupSlots()[group]
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closed && s.byGroup[group] == nil {
		s.beginLocked(group, slot)
	}
}

func (s *outages) beginLocked(group uint64, slot uint16) {
	ctx, stop := context.WithCancel(s.caller.ctx)
	o := &outage{since: time.Now(), stop: stop}
	s.byGroup[group] = o
	s.any.Store(true)
	s.probes.Go(func() {
		s.probe(ctx, slot)
		s.end(group, o)
	})
}

func (s *outages) setWitness(group uint64, n node) {
	if o := s.of(group); o != nil {
		o.witness.Store(&n)
	}
}

// probeOf asks for the outcome of a transaction that does not exist: every user may do so, and no locked key delays the answer.
func probeOf(slot uint16) op.Op { return txnop.GetTxn{ID: make([]byte, op.TxnIDSize), Home: slot} }

// probe returns when the group of a slot answers a fresh read, or ctx ends.
func (s *outages) probe(ctx context.Context, slot uint16) {
	for try := 0; ; try++ {
		res := s.caller.do(ctx, probeOf(slot), Options{User: access.System, Level: op.Fresh, patient: true})
		if !res.Err.Is(op.ErrUnavailable) || s.caller.Pause(ctx, try) != nil {
			return
		}
	}
}

func (s *outages) end(group uint64, o *outage) {
	o.stop()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byGroup[group] == o {
		delete(s.byGroup, group)
		s.any.Store(len(s.byGroup) > 0)
	}
}

// answered learns from a successful call. A write ends the outage before the probe does, so that the next read shows it.
func (s *outages) answered(a *call) {
	switch o := s.of(a.group.id); {
	case o == nil:
	case a.opts.fallback:
		o.replica.Store(new(a.node))
	case !a.readOnly:
		s.end(a.group.id, o)
	}
}

// survivor returns the node that answered the last fallback of a group, or nil.
func (s *outages) survivor(group uint64) node {
	if o := s.of(group); o != nil {
		if n := o.replica.Load(); n != nil {
			return *n
		}
	}
	return nil
}

// close waits for the probes. The caller's context must have ended.
func (s *outages) close() {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	s.probes.Wait()
}
