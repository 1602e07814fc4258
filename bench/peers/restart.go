package main

import (
	"context"
	"fmt"
	"time"
)

// This file measures how soon nodes with much data are back after SIGKILL.

const (
	oneKilled      = "one node"
	allKilled      = "all nodes"
	afterSnapshots = ", after snapshots"
)

// comebacks are measured right after the records were written, when the logs are long, and again when snapshots have all records.
func comebacks() []measure {
	var list []measure
	for _, when := range []string{"", afterSnapshots} {
		list = append(list, comeback(oneKilled, when, 1, (*cluster).caughtUp), comeback(allKilled, when, 3, (*cluster).serves))
	}
	return list
}

func comebackLimits() (list []limit) {
	full := []least{{entries, fullGroup}}
	for _, when := range []string{"", afterSnapshots} {
		list = append(list,
			limit{name: "s until a killed node has caught up" + when, of: key{rowRestart, oneKilled + when, ringraft, seconds}, most: 3, takes: full},
			limit{name: "s until a killed cluster serves" + when, of: key{rowRestart, allKilled + when, ringraft, seconds}, most: 6, takes: full})
	}
	return list
}

// comeback kills some nodes and starts them again. It measures the time until back returns nil.
func comeback(name, when string, nodes int, back func(*cluster, context.Context) error) measure {
	return measure{name + when, []string{seconds}, func(ctx context.Context, c *cluster) ([]reading, error) {
		if err := c.await(ctx, c.caughtUp); err != nil {
			return nil, err
		}
		if when == afterSnapshots && name == oneKilled { // the next case finds them, too
			if err := c.snapshotsWritten(ctx); err != nil {
				return nil, err
			}
		}
		for _, node := range c.nodes[:nodes] {
			node.kill()
		}
		start := time.Now()
		for node := range nodes {
			if err := c.startAgain(node); err != nil {
				return nil, err
			}
		}
		err := c.await(ctx, func(ctx context.Context) error { return back(c, ctx) })
		return []reading{{unit: seconds, value: time.Since(start).Seconds()}}, err
	}}.with(entries, func(c *cluster) float64 { return float64(c.lab.entries) })
}

// caughtUp returns nil if all replicas have applied what their leaders have.
func (c *cluster) caughtUp(ctx context.Context) error {
	s, err := c.status(ctx)
	for _, g := range s.Groups {
		for _, r := range g.Replicas {
			if g.Leader == "" || r.Role != "leader" && r.Role != "follower" || r.Lag > 0 {
				return fmt.Errorf("group %d: the replica on %s is %s, and %d entries behind", g.ID, r.Node, r.Role, r.Lag)
			}
		}
	}
	return err
}

// serves returns nil if the latest values of keys in all groups can be read.
func (c *cluster) serves(ctx context.Context) error {
	args := []string{"exists", "--timeout", "500ms"}
	for i := range 100 {
		args = append(args, fmt.Sprint("bench:", i))
	}
	return c.tell(ctx, args...)
}
