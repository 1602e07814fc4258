package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"sync"
	"time"
)

// freshness is reads that show the latest from a node's memory, and what they cost writes.
func freshness() []measure {
	list := append(nodeReads("", wireReads("fresh")), readsOfEach(1), readsOfEach(16), pacedReads(respReads("fresh")))
	for _, clients := range []int{64, 256} {
		for _, level := range []string{"local", "fresh"} {
			list = append(list, writesBesideReads(clients, level))
		}
	}
	return list
}

func besideReads(clients int, level string) string {
	return fmt.Sprintf("%d writers beside %s reads", clients, level)
}

func eachNode(pipeline int) string {
	return fmt.Sprintf("RESP, 64 connections × %d to each node", pipeline)
}

func eachNodeArgs(pipeline int) []string {
	return []string{"--op", "get", "--clients", "64", "--pipeline", strconv.Itoa(pipeline)}
}

// readsOfEach is reads of one node after the other, each time of local values and then of the latest. The
// slowest node counts.
func readsOfEach(pipeline int) measure {
	return measure{eachNode(pipeline), []string{localPerS, opsPerS}, func(ctx context.Context, c *cluster) ([]reading, error) {
		slowest := []reading{{unit: localPerS, value: math.Inf(1)}, {unit: opsPerS, value: math.Inf(1)}}
		for _, address := range c.resp {
			for i, level := range []string{"local", "fresh"} {
				r, err := c.load(ctx, c.lab.duration, warmup, append(eachNodeArgs(pipeline), "--resp", address, "--read", level)...)
				if err != nil {
					return nil, err
				}
				if r.OpsPerS < slowest[i].value {
					slowest[i] = r.read(slowest[i].unit, r.OpsPerS)
				}
			}
		}
		return slowest, nil
	}}
}

// writesBesideReads is writes while somebody reads at each node.
func writesBesideReads(clients int, level string) measure {
	m := loaded(besideReads(clients, level))
	m.measure = func(ctx context.Context, c *cluster) ([]reading, error) {
		stop := c.readEverywhere(ctx, level)
		got, err := loaded(m.name, "--op", "set", "--clients", strconv.Itoa(clients)).measure(ctx, c)
		return got, errors.Join(stop(), err)
	}
	return m
}

// readEverywhere reads 200 times per second at each node, until stop is called. At level fresh, all
// replicas then have leases.
func (c *cluster) readEverywhere(ctx context.Context, level string) (stop func() error) {
	end := make(chan struct{})
	nodes := strings.Split(c.loadArgs[2], ",")
	failed := make([]error, len(nodes))
	var readers sync.WaitGroup
	for i, node := range nodes {
		readers.Go(func() {
			_, failed[i] = c.loadUntil(ctx, end, time.Hour, 0,
				"--read", level, "--wire", "--endpoints", node, "--op", "get", "--no-fill", "--clients", "4", "--rate", "200")
		})
	}
	return func() error {
		close(end)
		readers.Wait()
		return errors.Join(failed...)
	}
}

const pacedCase = "50 connections at 80 % of the highest rate"

// pacedReads are single reads over 50 connections. First they are sent as fast as they are answered, and then at 80 % of
// that rate. There the latency counts.
func pacedReads(args func(*cluster) []string) measure {
	return measure{pacedCase, []string{opsPerS, ofRate, p99}, func(ctx context.Context, c *cluster) ([]reading, error) {
		all := append(args(c), "--op", "get", "--clients", "50")
		highest, err := c.load(ctx, c.lab.duration, warmup, all...)
		if err != nil {
			return nil, err
		}
		rate := math.Round(0.8 * highest.OpsPerS)
		r, err := c.load(ctx, c.lab.duration, warmup, append(all, "--rate", fmt.Sprint(int(rate)))...)
		return []reading{r.read(opsPerS, r.OpsPerS), r.read(ofRate, 100*r.OpsPerS/rate), r.read(p99, r.P99)}, err
	}}
}

func freshTargets() []target {
	of := func(name, system, unit string) key { return key{rowFresh, name, system, unit} }
	list := []target{{"p99 of single reads, redis to ours", of(pacedCase, redis, p99), of(pacedCase, ringraft, p99), 0.67}}
	for _, to := range []struct {
		pipeline int
		redis    float64
	}{{1, 1}, {16, 1.5}} {
		name := eachNode(to.pipeline)
		list = append(list,
			target{fmt.Sprintf("latest reads × %d at the slowest node, to local", to.pipeline), of(name, ringraft, opsPerS), of(name, ringraft, localPerS), 0.95},
			target{fmt.Sprintf("latest reads × %d at the slowest node, to redis", to.pipeline), of(name, ringraft, opsPerS), of(name, redis, opsPerS), to.redis})
	}
	for _, n := range []int{64, 256} {
		list = append(list, target{
			fmt.Sprintf("writes beside latest reads to those beside local ones, %d clients", n),
			of(besideReads(n, "fresh"), ringraft, opsPerS), of(besideReads(n, "local"), ringraft, opsPerS), 0.9,
		})
	}
	return list
}
