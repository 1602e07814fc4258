package data

import (
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/txnop"
)

// TestSimLateRequestsLockNothing: a request to prepare that arrives after the transaction has finished does not lock its keys again.
func TestSimLateRequestsLockNothing(t *testing.T) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.New(t, 3, 3)
		m := c.ClusterMap()
		var ids simcluster.TxnIDs
		c.Late.Begin(1)
		for range 20 {
			o := txnop.Txn{ID: ids.Next()}
			for _, g := range m.Groups {
				o.Then = append(o.Then, op.Add{Key: workload.KeyOf(m, g.ID), Delta: 1})
			}
			if res := c.At("n1", o, op.Local); res.Err != nil {
				t.Fatal(res.Err)
			}
			for range 45 {
				time.Sleep(100 * time.Millisecond)
				c.NoLocks()
			}
		}
		c.Late.End()
		for _, g := range m.Groups {
			if got := string(c.Do(op.Get{Key: workload.KeyOf(m, g.ID)}, op.Linearizable).Value); got != "20" {
				t.Errorf("a key of group %d shows %s of 20 transactions", g.ID, got)
			}
		}
	})
}

// TestSimAGroupThatMissesTheDecisionIsToldAgain, long before the deadline of the transaction.
func TestSimAGroupThatMissesTheDecisionIsToldAgain(t *testing.T) {
	simcluster.Run(t, 2, func(t *testing.T, c *simcluster.Cluster) {
		var ids simcluster.TxnIDs
		m, o := c.ClusterMap(), txnop.Txn{ID: ids.Next()}
		for _, g := range m.Groups {
			o.Then = append(o.Then, op.Add{Key: workload.KeyOf(m, g.ID), Delta: 1})
		}
		c.Late.LoseFinish.Store(true)
		if res := c.At("n1", o, op.Local); res.Err != nil || c.Late.LoseFinish.Load() {
			t.Fatalf("the transaction has not reached its last step: %v", res.Err)
		}
		time.Sleep(200 * time.Millisecond)
		c.NoLocks()
	})
}
