package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"
)

// restartScale makes 3 GB of the default of -entries.
const restartScale = 3

const nodeCPU = "s of its CPU"

// comebacks kill the leader right after the records were written, when its log is long. Then they kill a follower.
func comebacks() []measure { return []measure{comeback("the leader", 0), comeback("a follower", 1)} }

// comeback measures the time from the start of a killed node until the cluster is healthy. The node is counted from the leader.
func comeback(name string, offset int) measure {
	return measure{name, []string{seconds, nodeCPU, memory}, func(ctx context.Context, c *cluster) ([]reading, error) {
		if err := c.awaitWithin(ctx, changeWait, readyPoll, c.caughtUp); err != nil {
			return nil, err
		}
		if err := c.await(ctx, c.inPlace); err != nil {
			return nil, err
		}
		node := (c.leader + offset) % len(c.nodes)
		c.nodes[node].Kill()
		start := time.Now()
		if err := c.startAgain(node); err != nil {
			return nil, err
		}
		if err := c.awaitWithin(ctx, changeWait, readyPoll, c.caughtUp); err != nil {
			return nil, err
		}
		took := time.Since(start)
		u, err := c.nodes[node].usage()
		return []reading{{unit: seconds, value: took.Seconds()}, {unit: nodeCPU, value: u.cpu.Seconds()}, {unit: memory, value: float64(u.rss) / 1e6}}, err
	}}
}

// caughtUp returns nil if the cluster is healthy, and all replicas have applied what their leaders have.
func (c *cluster) caughtUp(ctx context.Context) error {
	s, err := c.status(ctx)
	err = cmp.Or(err, s.lagWithin(0))
	if err == nil && s.State != "healthy" {
		return errors.New(s.Summary)
	}
	return err
}

// lagWithin returns nil if all replicas lead or follow, and none is more than so many entries behind.
func (s status) lagWithin(lag int64) error {
	for _, g := range s.Groups {
		for _, r := range g.Replicas {
			if g.Leader == "" || r.Role != "leader" && r.Role != "follower" || r.Lag > lag {
				return fmt.Errorf("group %d: the replica on %s is %s, and %d entries behind", g.ID, r.Node, r.Role, r.Lag)
			}
		}
	}
	return nil
}
