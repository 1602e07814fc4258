package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// This file measures clusters that change while clients write to them.

const (
	elasticClients = "64"
	elasticValue   = "1024" // so a million records are 1 GiB

	elasticWait = 2 * time.Hour    // for all that is done in a case
	changeWait  = 20 * time.Minute // for a change to end
	changePoll  = time.Second      // between looks: each one costs the processors some milliseconds
)

// disturbed is writes by 64 clients while something is done to the cluster, and the same writes before.
func disturbed(name string, args func(*cluster) []string, what func(context.Context, *cluster) error) measure {
	units := []string{failures, gap, longest, p99 + " before", p99 + " beside", ratioOfP99, seconds}
	return measure{name, units, func(ctx context.Context, c *cluster) ([]reading, error) {
		writes := append(args(c), "--op", "set", "--clients", elasticClients)
		usual, err := c.load(ctx, c.lab.duration, warmup, writes...)
		if err != nil {
			return nil, err
		}
		var took time.Duration
		beside, err := c.loadDuring(ctx, elasticWait, func(ctx context.Context) error {
			start := time.Now()
			err := what(ctx, c)
			took = time.Since(start)
			return err
		}, writes...)
		return []reading{
			beside.read(failures, float64(beside.Errors+beside.Unknown)), beside.read(gap, beside.MaxGroupGap), beside.read(longest, beside.Max),
			usual.read(p99+" before", usual.P99), beside.read(p99+" beside", beside.P99), beside.read(ratioOfP99, beside.P99/usual.P99),
			beside.read(seconds, took.Seconds()),
		}, err
	}}
}

// with adds what else a case reads.
func (m measure) with(unit string, value func(*cluster) float64) measure {
	return measure{m.name, append(slices.Clone(m.units), unit), func(ctx context.Context, c *cluster) ([]reading, error) {
		readings, err := m.measure(ctx, c)
		return append(readings, reading{unit: unit, value: value(c)}), err
	}}
}

const (
	nodeJoins    = "a node joins"
	nodeReplaced = "a node is replaced"
	nodeLeaves   = "a node leaves"
	nodesRestart = "nodes restart in turn"
)

func memberChanges() []measure {
	usual := func(*cluster) []string { return nil }
	return []measure{
		disturbed(nodesRestart, usual, restartInTurn).with(restarts, func(c *cluster) float64 { return float64(c.lab.restarts) }),
		disturbed(nodeJoins, usual, func(ctx context.Context, c *cluster) error { return c.join(ctx, "n4") }),
		disturbed(nodeReplaced, usual, func(ctx context.Context, c *cluster) error { return c.replaceLast(ctx) }),
		disturbed(nodeLeaves, usual, removeLast),
	}
}

// restartInTurn stops one node after the other, as for a new version, and starts it again.
func restartInTurn(ctx context.Context, c *cluster) error {
	for i := range c.lab.restarts {
		node := i % len(c.nodes)
		if err := c.nodes[node].stop(); err != nil {
			return err
		}
		if err := c.restart(ctx, node); err != nil {
			return err
		}
	}
	return nil
}

// join starts a node with an empty directory, and waits until it has its share of the replicas.
func (c *cluster) join(ctx context.Context, id string, flags ...string) error {
	addresses, err := freeAddresses(2)
	if err != nil {
		return err
	}
	args := []string{"server", "--id", id, "--data", "data", "--native", addresses[0], "--peer", addresses[1], "--join", c.peers}
	if err := c.start(id, ringraft, append(args, flags...)...); err != nil {
		return err
	}
	return c.awaitSpread(ctx)
}

// replaceLast kills the last node, whose data is lost then, and lets a new one take its name and replicas.
func (c *cluster) replaceLast(ctx context.Context, flags ...string) error {
	left := len(c.nodes) - 1
	old := c.nodes[left]
	old.Kill()
	c.nodes = c.nodes[:left]
	if err := c.tell(ctx, "cluster", "replace", old.name, "--no-wait"); err != nil {
		return err
	}
	return c.join(ctx, old.name, flags...)
}

// removeLast moves everything away from the last node, and takes it out of the cluster.
func removeLast(ctx context.Context, c *cluster) error {
	left := len(c.nodes) - 1
	last := c.nodes[left]
	if err := c.tell(ctx, "cluster", "drain", last.name); err != nil {
		return err
	}
	if err := c.insist(ctx, "cluster", "remove", last.name); err != nil { // it may still vote on the cluster map
		return err
	}
	c.nodes = c.nodes[:left]
	return c.awaitSpread(ctx)
}

// awaitSpread waits until the groups are spread evenly over all nodes, and nothing changes any more.
func (c *cluster) awaitSpread(ctx context.Context) error {
	return c.awaitWithin(ctx, changeWait, changePoll, func(ctx context.Context) error {
		s, err := c.status(ctx)
		if err != nil {
			return err
		}
		return s.spread(len(c.nodes))
	})
}

// spread returns nil if the groups are spread evenly over so many nodes, and nothing changes.
func (s status) spread(nodes int) error {
	has := map[string]int{}
	for _, g := range s.Groups {
		for _, r := range g.Replicas {
			has[r.Node]++
		}
	}
	least, most := len(s.Groups), 0
	for _, n := range has {
		least, most = min(least, n), max(most, n)
	}
	switch {
	case len(s.Changes) > 0:
		return fmt.Errorf("in progress: %s", s.Changes[0])
	case s.State != "healthy":
		return errors.New(s.Summary)
	case len(has) != nodes || most > least+1:
		return fmt.Errorf("the nodes have %v replicas", has)
	}
	return s.inPlace()
}
