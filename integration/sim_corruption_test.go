package integration

import (
	"bytes"
	"testing"
	"time"

	"github.com/ringraft/ringraft/op"
)

// corrupt flips a bit of a value of group 1 in a node's memory.
func (c *simCluster) corrupt(id string, key []byte) {
	c.t.Helper()
	viewed := c.nodes[id].node.Replicas().View(c.t.Context(), 1, key, 0, 0, func(v op.View) {
		record, _ := v.Lookup(key)
		record.Value[0] ^= 1
	})
	if !viewed {
		c.t.Fatalf("%s does not have %s in memory", id, key)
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
			inFakeTime(t, func(t *testing.T) {
				c := newUnformedCluster(t, test.nodes, 1)
				if test.witness {
					c.nodes["n3"].witness = true
				}
				c.form()
				key := []byte("account")
				value := []byte("1000")
				c.do(op.Set{Key: key, Value: value}, op.Local)
				c.do(op.Transfer{Group: 1, To: "n1"}, op.Local)
				time.Sleep(time.Second)
				isRight := func(id string) bool { return bytes.Equal(c.at(id, op.Get{Key: key}, op.Local).Value, value) }
				for _, id := range test.victims {
					c.corrupt(id, key)
					if isRight(id) {
						t.Fatalf("%s still has the right value", id)
					}
				}

				if len(test.victims) == 1 { // no client notices it
					defer c.writing()()
				}
				for _, id := range test.victims {
					if test.backup {
						c.at(id, op.Save{}, op.Local)
					} else {
						c.nodes[id].node.Compact()
					}
				}
				for _, id := range test.victims {
					if !comesTrue(10*time.Second, func() bool { return isRight(id) }) {
						t.Errorf("%s is not repaired: %+v", id, c.replicaStatus(id, 1))
					}
				}
				c.awaitWhole()
			})
		})
	}
}
