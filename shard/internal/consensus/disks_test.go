package consensus

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

func propose(r *Replica) raft.ApplyFuture { return r.raft.Apply(blank(), 0) }

// TestReplicaIsClosedAmidAHungWrite: what is proposed is committed, for Raft, and never applied
// here.
func TestReplicaIsClosedAmidAHungWrite(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		g := newTrio(t, nil)
		defer g.close()
		leader, _ := g.leader()
		works := make(chan struct{})
		g.disks[nodeOf(leader.id)].onLog(func() error { <-works; return nil })
		outcome := make(chan Result, 1)
		leader.calls.Start(func() { outcome <- leader.result(propose(leader)) })
		time.Sleep(time.Second)
		go func() { time.Sleep(20 * time.Second); close(works) }()
		g.stop(nodeOf(leader.id))
		if res := <-outcome; res.Err == nil || Refused(res.Err) {
			t.Errorf("the outcome of the proposal is %+v, want it unknown", res)
		}
	})
}

// TestOneFailedWriteLeavesAGroupThatAnswers: what the leader gives Raft to store, so as to step down, is
// applied like all else.
func TestOneFailedWriteLeavesAGroupThatAnswers(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		g := newTrio(t, nil)
		defer g.close()
		leader, _ := g.leader()
		var writes atomic.Int32
		g.disks[nodeOf(leader.id)].onLog(func() error {
			if writes.Add(1) == 1 {
				return errors.New("input/output error")
			}
			return nil
		})
		_ = propose(leader).Error() // of either outcome
		time.Sleep(time.Minute)
		leader, _ = g.leader()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := leader.machine.Wait(ctx, leader.raft.CommitIndex()); err != nil {
			t.Errorf("what is committed is not applied: %v", err)
		}
	})
}

// TestLinearizableReadsDoNotWaitForTheDisk: what is not on the leader's disk, nobody was told of.
func TestLinearizableReadsDoNotWaitForTheDisk(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		g := newTrio(t, nil)
		defer g.close()
		leader, _ := g.leader()
		works := make(chan struct{})
		g.disks[nodeOf(leader.id)].onLog(func() error { <-works; return nil })
		defer time.Sleep(time.Second) // for what is written then
		defer close(works)
		propose(leader)
		time.Sleep(time.Second)
		began := time.Now()
		if _, err := leader.AwaitReadIndex(t.Context()); err != nil || time.Since(began) > ReadTimeout/2 {
			t.Errorf("a read while the disk hangs: %v, after %v", err, time.Since(began))
		}
	})
}

// TestReplicaWhoseLogFailsIsStillThere: it is sent a snapshot, and goes on answering.
func TestReplicaWhoseLogFailsIsStillThere(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		g := newTrio(t, nil)
		defer g.close()
		leader, _ := g.leader()
		name, works := nodeOf(leader.id), make(chan struct{})
		g.disks[name].onLog(func() error { <-works; return errors.New("input/output error") })
		propose(leader)
		time.Sleep(time.Second)
		close(works)
		time.Sleep(5 * time.Second)
		next, _ := g.leader()
		for range 50 {
			if err := propose(next).Error(); err != nil {
				t.Fatal(err)
			}
		}
		next.config.change(func(conf *raft.Config) { conf.TrailingLogs = 2 })
		if err := next.raft.Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		answered := make(chan error, 1)
		go func() { answered <- leader.raft.VerifyLeader().Error() }() // Raft's main loop answers
		select {
		case <-answered:
		case <-time.After(10 * time.Second):
			t.Error("it answers nothing")
		}
		g.disks[name].onLog(nil)
		time.Sleep(time.Minute)
		if applied, want := leader.machine.Applied(), next.machine.Applied(); applied != want {
			t.Errorf("its log works again, and it has applied %d of %d", applied, want)
		}
	})
}
