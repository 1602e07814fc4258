package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"
)

// The rows sharded and latency put the same pipelines on clusters of several shapes. A plain client sends all keys to one node, beside one
// Redis server with two replicas. A cluster client is measured beside a Redis Cluster with as many masters.

const (
	usualClients = " --clients 50 --pipeline 16"
	// latencyLimit is the p99 under which the row latency finds the highest rate.
	latencyLimit = "10ms"
)

// access is a kind of client.
type access string

const (
	plainAccess   access = "plain client"
	clusterAccess access = "cluster client"
	goAccess      access = "Go client"
)

func shardedScenarios() (all []scenario) {
	for _, nodes := range []int{6, 12} {
		all = append(all,
			scenario{rowSharded, ringraft, startSharded(nodes, "--resp", "--resp-cluster"), throughputs(nodes, plainAccess, clusterAccess, goAccess)},
			scenario{rowSharded, redis, startWithoutRewrites, throughputs(nodes, plainAccess)},
			scenario{rowSharded, redis, startRedisCluster(nodes), throughputs(nodes, clusterAccess)})
	}
	return append(all,
		scenario{rowLatency, standalone, startDefault, highestRates(3, plainAccess, goAccess)},
		scenario{rowLatency, ringraft, startDefault, highestRates(3, plainAccess, goAccess)},
		scenario{rowLatency, redis, startWithoutRewrites, highestRates(3, plainAccess)},
		scenario{rowLatency, ringraft, startSharded(6, "--resp", "--resp-cluster"), highestRates(6, plainAccess, clusterAccess, goAccess)},
		scenario{rowLatency, redis, startRedisCluster(6), highestRates(6, clusterAccess)})
}

func (a access) load(ctx context.Context, c *cluster, flags string) (loadResult, error) {
	switch a {
	case plainAccess:
		flags += " --resp " + c.primary()
	case clusterAccess:
		flags += " --cluster-client --resp " + c.resp[1]
	}
	r, err := c.load(ctx, c.lab.duration, warmup, strings.Fields(flags+usualClients)...)
	if err == nil && r.Errors+r.Unknown > 0 {
		err = fmt.Errorf("%d requests failed", r.Errors+r.Unknown)
	}
	return r, err
}

func (a access) on(nodes int) string { return strconv.Itoa(nodes) + " nodes, " + string(a) }

func throughputs(nodes int, clients ...access) (cases []measure) {
	for _, a := range clients {
		cases = append(cases, a.throughput(a.on(nodes)+", SET", "--op set"), a.throughput(a.on(nodes)+", 90 % reads", "--reads 90%"))
	}
	return cases
}

func (a access) throughput(name, flags string) measure {
	return measure{name, []string{opsPerS, totalCPU}, func(ctx context.Context, c *cluster) ([]reading, error) {
		r, err := a.load(ctx, c, flags)
		return []reading{r.read(opsPerS, r.OpsPerS), {unit: totalCPU, value: float64(r.cpu.sum().Microseconds()) / r.OpsPerS}}, err
	}}
}

func highestRates(nodes int, clients ...access) (cases []measure) {
	for _, a := range clients {
		cases = append(cases, measure{a.on(nodes), []string{opsPerS, p99}, func(ctx context.Context, c *cluster) ([]reading, error) {
			r, err := a.load(ctx, c, "--reads 90% --max-p99 "+latencyLimit)
			return []reading{r.read(opsPerS, r.OpsPerS), r.read(p99, r.P99)}, err
		}})
	}
	return cases
}
