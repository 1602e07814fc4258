package integration

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/shard"
)

// healthAt returns what cluster health would print, if it asked a node.
func (c *simCluster) healthAt(id string) shard.Health {
	c.t.Helper()
	var answers []op.NodeStatus
	res := c.at(id, op.Status{All: true}, op.Local)
	err := op.DecodeDetail(res.Detail, &answers)
	if err != nil {
		c.t.Fatalf("status at %s: %v, %v", id, res.Err, err)
	}
	return shard.Diagnose(c.nodes[id].node.Map(), answers)
}

func (c *simCluster) awaitHealth(id, want string) {
	c.t.Helper()
	if !comesTrue(30*time.Second, func() bool { return strings.HasPrefix(c.healthAt(id).String(), want) }) {
		c.t.Fatalf("health is %q, want %q", c.healthAt(id), want)
	}
}

// TestSimHealthIsUnavailableWhileWritesFail, although a majority runs and answers heartbeats.
func TestSimHealthIsUnavailableWhileWritesFail(t *testing.T) {
	t.Parallel()
	for name, write := range map[string]func() error{
		"a disk fails": func() error { return errors.New("input/output error") },
		"a replica catches up slowly": func() error {
			time.Sleep(time.Second)
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 1, func(t *testing.T, c *simCluster) {
				c.do(op.Transfer{Group: 1, To: "n1"}, op.Local)
				c.halt("n3")
				c.writeKeys(1000)
				fault := func(what string) error {
					if strings.HasPrefix(what, "log of replica 1.") {
						return write()
					}
					return nil
				}
				c.nodes["n3"].fault.Store(&fault)
				c.restart("n3")
				time.Sleep(2 * time.Second)
				c.awaitHealth("n1", "degraded")
				c.halt("n2")
				res := c.at("n1", op.Set{Key: []byte("k")}, op.Local)
				if res.Err == nil {
					t.Fatal("a write has succeeded")
				}
				time.Sleep(time.Second)
				got := c.healthAt("n1").String()
				if !strings.HasPrefix(got, "unavailable: group 1 has no majority that stores writes") {
					t.Errorf("health is %q, want unavailable", got)
				}
				c.nodes["n3"].fault.Store(nil)
				c.awaitHealth("n1", "degraded")
				c.writeKeys(1)
			})
		})
	}
}
