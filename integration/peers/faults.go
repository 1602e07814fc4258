package main

import (
	"context"
	"errors"
	"strings"
	"sync"
	"syscall"
	"time"
)

const (
	faultClients = "64"
	faultAfter   = 1500 * time.Millisecond // from the load's start
	killLoad     = 4 * time.Second
	silenceLoad  = 7 * time.Second
)

// killed kills the leader while others write, and reads the longest gap in the
// acknowledgements of the group for which it is longest.
func killed(ctx context.Context, c *cluster) ([]reading, error) {
	return c.eachFault(ctx, killLoad, func(node int) error { c.nodes[node].Kill(); return nil }, c.restart)
}

// stopped does the same with a node that stands still, and keeps its connections.
func stopped(ctx context.Context, c *cluster) ([]reading, error) {
	stop := func(node int) error { return c.nodes[node].Signal(syscall.SIGSTOP) }
	return c.eachFault(ctx, silenceLoad, stop, func(_ context.Context, node int) error {
		return c.nodes[node].Signal(syscall.SIGCONT)
	})
}

// gaps is a case whose faults make gaps.
func gaps(name string, fault func(context.Context, *cluster) ([]reading, error)) measure {
	return measure{name, []string{gap, failures}, fault}
}

// cuts are the ways in which a node's link is cut.
func cuts() []measure {
	return []measure{
		gaps("cut off", cutAway(cutOff)), gaps("mute", cutAway(mute)), gaps("deaf", cutAway(deaf)),
		gaps("mute among nodes", cutAway(muteAmong)), gaps("deaf among nodes", cutAway(deafAmong)),
	}
}

// cutAway does the same with nodes whose links are cut.
func cutAway(how cut) func(context.Context, *cluster) ([]reading, error) {
	return func(ctx context.Context, c *cluster) ([]reading, error) {
		fault := func(node int) error { return c.wire.cut(ctx, how, node, len(c.nodes)) }
		return c.eachFault(ctx, silenceLoad, fault, func(ctx context.Context, _ int) error { return c.wire.heal(ctx) })
	}
}

// eachFault brings a fault upon the leader, as often as the flags say, and mends it.
func (c *cluster) eachFault(ctx context.Context, duration time.Duration, fault func(node int) error, mend func(context.Context, int) error) ([]reading, error) {
	var readings []reading
	for range c.lab.kills {
		if err := c.await(ctx, c.inPlace); err != nil {
			return nil, err
		}
		node, failed := c.leader, make(chan error, 1)
		stop := c.readEverywhere(ctx)                                // so that all replicas have leases
		time.AfterFunc(faultAfter, func() { failed <- fault(node) }) // in the midst of the load
		r, err := c.load(ctx, duration, 0, "--op", "set", "--clients", faultClients)
		_ = stop() // readers of a node that is gone fail
		if err := errors.Join(err, <-failed); err != nil {
			return nil, err
		}
		readings = append(readings, r.read(gap, r.MaxGroupGap), r.read(failures, float64(r.Errors+r.Unknown)))
		if err := mend(ctx, node); err != nil {
			return nil, err
		}
	}
	return readings, c.await(ctx, c.inPlace)
}

// readEverywhere reads 200 times per second at each node, until stop is called. At level fresh, all
// replicas then have leases.
func (c *cluster) readEverywhere(ctx context.Context) (stop func() error) {
	end := make(chan struct{})
	nodes := strings.Split(c.loadArgs[2], ",")
	failed := make([]error, len(nodes))
	var readers sync.WaitGroup
	for i, node := range nodes {
		readers.Go(func() {
			_, failed[i] = c.loadUntil(ctx, end, time.Hour, 0,
				"--wire", "--endpoints", node, "--op", "get", "--no-fill", "--clients", "4", "--rate", "200")
		})
	}
	return func() error {
		close(end)
		readers.Wait()
		return errors.Join(failed...)
	}
}
