package main

import (
	"context"
	"fmt"
	"slices"
)

// The rows. Each is printed as one table.
const (
	rowCommands   = "commands"
	rowReads      = "reads"
	rowProduction = "production"
	rowMixed      = "mixed"
	rowOverload   = "overload"
	rowGoClient   = "goclient"
	rowBullMQ     = "bullmq"
	rowMemory     = "memory"
	rowGrowth     = "growth"
	rowRestart    = "restart"
	rowFailover   = "failover"
	rowIoredis    = "ioredis"
	rowDistance   = "distance"
	rowLocks      = "locks"
	rowQueues     = "queues"
	rowSilence    = "silence"
	rowElastic    = "elastic"
	rowIdle       = "idle"
	rowScale      = "scale"
	rowLarge      = "large"
	rowSharded    = "sharded"
	rowLatency    = "latency"
	rowSweep      = "sweep"
)

func rowNames() []string { return distinct(scenarios(), func(s scenario) string { return s.row }) }

// startsOnce reports whether a row takes too long to be part of every run.
func startsOnce(row string) bool {
	return slices.Contains([]string{rowOverload, rowMemory, rowGrowth, rowRestart, rowFailover, rowLarge, rowSweep}, row)
}

// needsQuietDisk reports whether a single stall of the disk would change a row's figures.
func needsQuietDisk(row string) bool {
	return slices.Contains([]string{rowMixed, rowLatency, rowFailover, rowSilence, rowElastic}, row)
}

func systemNames() []string { return []string{ringraft, standalone, redis, valkey, etcd, nats} }

// The units of what is read.
const (
	opsPerS     = "ops/s"
	p99         = "p99 ms"
	leaderCPU   = "leader µs"
	followerCPU = "follower µs"
	gap         = "gap ms"
	cpu         = "% of a core"
	memory      = "MB"
	seconds     = "s"
	entries     = "entries"

	failures      = "failed calls"
	longest       = "longest ms"
	restarts      = "restarts"
	rateOfBytes   = "MiB/s"
	secondsToEnd  = "s until level"
	standstill    = "ms the slots stood still"
	snapshotsSent = "snapshots sent"
	ratioOfP99    = "ratio of p99"
)

type starter func(context.Context, *lab) (*cluster, error)

// scenario is a system, started in one way, and what is measured of it. Cases of one
// row with the same name are compared by their first unit.
type scenario struct {
	row, system string
	start       starter
	cases       []measure
}

type measure struct {
	name    string
	units   []string // of what is read
	measure func(context.Context, *cluster) ([]reading, error)
}

// read measures, and sees to it that what is read is what the measure says.
func (m measure) read(ctx context.Context, c *cluster) ([]reading, error) {
	readings, err := m.profiled(ctx, c)
	if err != nil {
		return nil, err
	}
	unread := slices.Clone(m.units)
	for _, r := range readings {
		if !slices.Contains(m.units, r.unit) {
			return nil, fmt.Errorf("%q is read, which is none of %q", r.unit, m.units)
		}
		unread = slices.DeleteFunc(unread, func(unit string) bool { return unit == r.unit })
	}
	if len(unread) > 0 {
		return nil, fmt.Errorf("%q is not read", unread)
	}
	return readings, nil
}

type reading struct {
	unit  string
	value float64
	busy  *busy // meanwhile; nil: that is not known
}

// scenarios are all measures, in the order of the tables.
func scenarios() []scenario {
	return append([]scenario{
		{rowCommands, ringraft, withCommandData(startDefault), commands()},
		{rowCommands, standalone, withCommandData(startDefault), commands()},
		{rowCommands, redis, withCommandData(startReplicated), commands()},
		{rowCommands, valkey, withCommandData(startReplicated), commands()},
		{rowReads, standalone, withReadData(startDefault), readLoads()},
		{rowReads, redis, withReadData(startWithoutRewrites), readLoads()},
		{rowProduction, standalone, inProduction(startArchiving), productionLoads()},
		{rowProduction, redis, inProduction(startWithoutRewrites), productionLoads()},
		{rowProduction, standalone, inProduction(startArchiving), besideVolatileRedis("a full cache")},
		{rowProduction, redis, inProduction(startVolatile), besideVolatileRedis("a full cache")},
		{rowProduction, standalone, inProduction(startCache), besideVolatileRedis("a full cache with --cache")},
		{rowProduction, redis, inProduction(startVolatile), besideVolatileRedis("a full cache with --cache")},
		{rowMixed, ringraft, startDefault, []measure{mixed(redisProtocol), mixed(goClient)}},
		{rowMixed, standalone, startDefault, []measure{mixed(redisProtocol), mixed(goClient)}},
		{rowMixed, redis, startReplicated, []measure{mixed(redisProtocol)}},
		{rowOverload, ringraft, startDefault, []measure{overload(redisProtocol, 1000), overload(goClient, 128)}},
		{rowOverload, ringraft, startShedding, []measure{shedding()}},
		{rowOverload, redis, startReplicated, []measure{overload(redisProtocol, 1000)}},
		{rowGoClient, ringraft, startDefault, writers()},
		{rowGoClient, standalone, startDefault, writers()},
		{rowGoClient, etcd, startEtcd, writers()},
		{rowGoClient, nats, startNATS, writers()},
		{rowBullMQ, ringraft, startDefault, bullMQLoads()},
		{rowBullMQ, standalone, startDefault, bullMQLoads()},
		{rowBullMQ, redis, startReplicated, bullMQLoads()},
		{rowMemory, ringraft, startSingle, elementSizes()},
		{rowMemory, redis, startRedis, elementSizes()},
		{rowGrowth, ringraft, startCollections, append(collectionGrowth(), connectionGrowth()...)},
		{rowGrowth, ringraft, startTwoSizes, keyGrowth()},
		{rowRestart, ringraft, startFilled(defaultGroups, restartScale), comebacks()},
		{rowFailover, ringraft, startDefault, []measure{gaps("SIGKILL", killed)}},
		{rowFailover, redis, startSentinels, leaderKilled()},
		{rowFailover, etcd, startEtcd, leaderKilled()},
		{rowFailover, nats, startNATS, leaderKilled()},
		{rowIoredis, ringraft, startDefault, ioredisLoads()},
		{rowIoredis, standalone, startDefault, ioredisLoads()},
		{rowIoredis, redis, startReplicated, ioredisLoads()},
		{rowDistance, ringraft, startDefault, distanceLoads()},
		{rowDistance, standalone, startDefault, distanceLoads()},
		{rowDistance, redis, startReplicated, distanceLoads()},
		{rowLocks, ringraft, startDefault, append(locks(), passedOn())},
		{rowLocks, redis, startReplicated, redisLocks()},
		{rowLocks, etcd, startEtcd, locks()},
		{rowQueues, ringraft, startDefault, append(jobs("", 1), jobs("", jobsInCall)...)},
		{rowQueues, redis, startAsynq, jobs("", 1)},
		{rowQueues, nats, startNATS, jobs("natsjobs", 1)},
		{rowSilence, ringraft, startGroups(16), []measure{gaps("SIGSTOP", stopped)}},
		{rowSilence, ringraft, startWired(16), cuts()},
		{rowElastic, ringraft, startDefault, memberChanges()},
		{rowElastic, ringraft, startFilled(1, 1), stateChanges()},
		{rowIdle, ringraft, startGroups(4), idleness(4)},
		{rowIdle, ringraft, startGroups(16), idleness(16)},
		{rowIdle, ringraft, startGroups(64), idleness(64)},
		{rowLarge, ringraft, startLarge, largeState()},
		{rowLarge, standalone, startLarge, largeState()},
		{rowLarge, redis, startReplicated, largeState()},
	}, slices.Concat(scaleScenarios(), shardedScenarios(), sweepScenarios())...)
}

func writers() []measure { return []measure{loaded("256 writers", "--op", "set", "--clients", "256")} }

// loaded is a case that a closed loop measures.
func loaded(name string, args ...string) measure {
	return measure{name, []string{opsPerS, p99, leaderCPU, followerCPU}, func(ctx context.Context, c *cluster) ([]reading, error) {
		r, err := c.load(ctx, c.lab.duration, warmup, args...)
		switch {
		case err != nil:
			return nil, err
		case r.Errors+r.Unknown > r.OK/100:
			return nil, fmt.Errorf("%d of %d requests failed", r.Errors+r.Unknown, r.OK+r.Errors+r.Unknown)
		}
		return append([]reading{r.read(opsPerS, r.OpsPerS), r.read(p99, r.P99)}, r.cost()...), nil
	}}
}
