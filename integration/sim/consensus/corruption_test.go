package consensus

import (
	"bytes"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
)

// corrupt flips a bit of a value of group 1 in a node's memory.
func corrupt(c *simcluster.Cluster, id string, key []byte) {
	c.T.Helper()
	viewed := c.Nodes[id].Node.Replicas().View(c.T.Context(), 1, key, 0, 0, func(v op.GroupView) {
		record, _ := v.Lookup(key)
		record.Value[0] ^= 1
	})
	if !viewed {
		c.T.Fatalf("%s does not have %s in memory", id, key)
	}
}

func TestSimACorruptStateIsRebuilt(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		nodes   int
		witness bool
		victims []string // n1 leads
		backup  bool     // finds the fault, in place of Raft's snapshot
	}{
		"leader":           {nodes: 3, victims: []string{"n1"}},
		"follower":         {nodes: 3, victims: []string{"n2"}},
		"majority":         {nodes: 3, victims: []string{"n1", "n2"}},
		"beside a witness": {nodes: 3, victims: []string{"n1"}, witness: true},
		"single node":      {nodes: 1, victims: []string{"n1"}},
		"backup":           {nodes: 1, victims: []string{"n1"}, backup: true},
	} {
		t.Run(name, func(t *testing.T) {
			simcluster.InFakeTime(t, func(t *testing.T) {
				c := simcluster.NewUnformed(t, test.nodes, 1)
				if test.witness {
					c.Nodes["n3"].Witness = true
				}
				c.Form()
				key := []byte("account")
				value := []byte("1000")
				c.Do(op.Set{Key: key, Value: value}, op.Local)
				c.Do(clusterop.Transfer{Group: 1, To: "n1"}, op.Local)
				time.Sleep(time.Second)
				isRight := func(id string) bool { return bytes.Equal(c.At(id, op.Get{Key: key}, op.Local).Value, value) }
				for _, id := range test.victims {
					corrupt(c, id, key)
					if isRight(id) {
						t.Fatalf("%s still has the right value", id)
					}
				}

				if len(test.victims) == 1 { // no client notices it
					defer c.Writing()()
				}
				for _, id := range test.victims {
					if test.backup {
						c.At(id, clusterop.Save{}, op.Local)
					} else {
						c.Nodes[id].Node.Compact()
					}
				}
				for _, id := range test.victims {
					if !suite.ComesTrue(10*time.Second, func() bool { return isRight(id) }) {
						t.Errorf("%s is not repaired: %+v", id, c.ReplicaStatus(id, 1))
					}
				}
				c.AwaitWhole()
			})
		})
	}
}
