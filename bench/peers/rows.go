package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The rows: what can be measured.
const (
	rowWrites       = "writes"
	rowGroups       = "groups"
	rowReads        = "reads"
	rowFresh        = "fresh"
	rowShared       = "shared"
	rowIoredis      = "ioredis"
	rowBullMQ       = "bullmq"
	rowLinearizable = "linearizable"
	rowTxns         = "transactions"
	rowLocks        = "locks"
	rowCounters     = "counters"
	rowHot          = "hot"
	rowQueues       = "queues"
	rowDurability   = "durability"
	rowEviction     = "eviction"
	rowSecure       = "secure"
	rowMixed        = "mixed"
	rowKill         = "kill"
	rowFailover     = "failover"
	rowRestart      = "restart"
	rowSilence      = "silence"
	rowSteady       = "steady"
	rowSnapshot     = "snapshot"
	rowElastic      = "elastic"
	rowMemory       = "memory"
	rowTypes        = "types"
	rowTypeMemory   = "typesmemory"
	rowIdle         = "idle"
	rowBare         = "bare"
)

func rowNames() []string {
	return []string{rowWrites, rowGroups, rowReads, rowFresh, rowShared, rowIoredis, rowBullMQ, rowLinearizable, rowTxns, rowLocks, rowCounters, rowHot, rowQueues, rowDurability, rowEviction, rowSecure, rowMixed, rowKill, rowFailover, rowRestart, rowSilence, rowSteady, rowSnapshot, rowElastic, rowMemory, rowTypes, rowTypeMemory, rowIdle, rowBare}
}

func systemNames() []string { return []string{ringraft, etcd, nats, redis, valkey, echo, bare} }

// The units of what is read.
const (
	opsPerS    = "ops/s"
	eventsPerS = "events/s"
	localPerS  = "local ops/s"
	p50        = "p50 ms"
	p99        = "p99 ms"
	gap        = "gap ms"
	unsent     = "not sent"
	cpu        = "% of a core"
	memory     = "MB"

	seconds = "s"
	entries = "entries"

	elections     = "elections"
	failures      = "failed calls"
	longest       = "longest ms"
	restarts      = "restarts"
	rateOfBytes   = "MiB/s"
	secondsToEnd  = "s until level"
	standstill    = "ms the slots stood still"
	snapshotsSent = "snapshots sent"
	ratioOfP99    = "ratio of p99"
	ofRate        = "% of the rate"
	answered      = "% answered"
	bytesOver     = "B over key and value"
	bytesOfEach   = "B of memory each"
	collectionCPU = "ms of CPU"
	cpuOfEach     = "µs of CPU for each"
)

// scenario is a system, started in one way, and what is measured of it. Cases of one
// row with the same name are compared, whatever their system.
type scenario struct {
	row, system, setup string
	start              func(context.Context, *lab) (*cluster, error)
	cases              []measure
}

type measure struct {
	name    string
	units   []string // of what is read
	measure func(context.Context, *cluster) ([]reading, error)
}

// read measures, and sees to it that what is read is what the measure says.
func (m measure) read(ctx context.Context, c *cluster) ([]reading, error) {
	readings, err := m.measure(ctx, c)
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

// scenarios are all measures, in the order of the table.
func scenarios() []scenario {
	peerClients := []int{64, 256, 1024}
	all := append([]int{1}, peerClients...)
	return withValkey([]scenario{
		{rowWrites, ringraft, "1 group", startRingraft(1, false), writes("", all...)},
		{rowWrites, etcd, "", startEtcd, writes("", peerClients...)},
		{rowWrites, nats, "", startNATS, writes("", peerClients...)},
		{rowWrites, redis, "2 replicas", startReplicated, writes("", peerClients...)},
		{rowGroups, ringraft, "4 groups", startRingraft(4, false), writes("4 groups, ", all...)},
		{rowGroups, ringraft, "16 groups led by one", startRingraft(16, true), writes("16 led by one, ", all...)},
		{rowGroups, ringraft, "16 groups", startRingraft(16, false), writes("16 spread, ", all...)},
		{rowReads, ringraft, "one node of three", startRingraft(4, false), append(nodeReads("", wireReads("local")), nodeReads(byRESP, respReads("local"))...)},
		{rowReads, redis, "one server", startRedis, nodeReads("", redisReads)},
		{rowReads, echo, "one server", startEcho, nodeReads("", echoReads)},
		{rowFresh, ringraft, "4 groups", startRingraft(4, false), freshness()},
		{rowFresh, redis, "one server", startRedis, []measure{loaded(eachNode(1), eachNodeArgs(1)...), loaded(eachNode(16), eachNodeArgs(16)...), pacedReads(redisReads)}},
		{rowShared, ringraft, "4 groups", startRingraft(4, false), append(sharedConnection(), measure{elsewhere, []string{p50}, readElsewhere})},
		{rowShared, redis, "one server", startRedis, sharedConnection()},
		{rowIoredis, ringraft, "4 groups", startRingraft(4, false), ioredisLoads()},
		{rowIoredis, redis, "one server", startRedis, ioredisLoads()},
		{rowBullMQ, ringraft, "3 nodes", startRingraft(1, false), []measure{bullMQ(bullOneGroup, "bull")}},
		{rowBullMQ, redis, "2 replicas", startReplicated, []measure{bullMQ(bullOneGroup, "bull")}},
		{rowBullMQ, ringraft, "3 nodes", startRingraft(4, false), []measure{bullMQ(bullTagged, "{bull}"), bullMQ(bullSpread, "bull"), bullMQGaps()}},
		{rowLinearizable, ringraft, "4 groups", startRingraft(4, false), append(nodeReads(byRESP, respReads("linearizable")), linearizable(256))},
		{rowLinearizable, etcd, "", startEtcd, []measure{linearizable(256)}},
		{rowTxns, ringraft, "4 groups", startRingraft(4, false), transactions()},
		{rowLocks, ringraft, "1 group", startRingraft(1, false), append(append(locks(), passedOn()), watched()...)},
		{rowLocks, etcd, "", startEtcd, locks()},
		{rowLocks, redis, "2 replicas", startReplicated, redisLocks()},
		{rowCounters, ringraft, "1 group", startRingraft(1, false), counters()},
		{rowHot, ringraft, "5 nodes", startFive, hotReads()},
		{rowQueues, ringraft, "1 group", startRingraft(1, false), slices.Concat(jobs("", 1), jobs("", jobsInCall), pacedJobs())},
		{rowQueues, nats, "", startNATS, jobs("natsjobs", 1)},
		{rowQueues, redis, "Asynq, one server", startAsynq, jobs("", 1)},
		{rowDurability, ringraft, "1 group", startRingraft(1, false), durableWrites(1, 64, 256)},
		{rowEviction, ringraft, "1 group", startRingraft(1, false), evicting("lru")},
		{rowEviction, ringraft, "1 group", startRingraft(1, false), evicting("s3-fifo")},
		{rowSecure, ringraft, "", startRingraft(4, false), secured(plain)},
		{rowSecure, ringraft, "", startSecured(4), secured(withTLS)},
		{rowSecure, ringraft, "", startWithUsers(4), nodeReads(withUsers+byRESP, respReads("local"))},
		{rowMixed, ringraft, "4 groups", startRingraft(4, false), []measure{mixed(mixedRate / 4), mixed(mixedRate / 2), mixed(mixedRate)}},
		{rowKill, ringraft, "16 groups", startRingraft(16, false), []measure{gaps("SIGKILL", killed)}},
		{rowFailover, ringraft, "4 groups", startRingraft(4, false), []measure{gaps("SIGKILL", killed)}},
		{rowFailover, etcd, "", startEtcd, leaderKilled()},
		{rowFailover, nats, "", startNATS, leaderKilled()},
		{rowFailover, redis, "3 Sentinels", startSentinels, leaderKilled()},
		{rowRestart, ringraft, "4 groups", startFilled(4, elasticValue), comebacks()},
		{rowSilence, ringraft, "16 groups", startRingraft(16, false), []measure{gaps("SIGSTOP", stopped(0))}},
		{rowSilence, ringraft, "16 groups led by one", startRingraft(16, true), []measure{gaps(silentFollower, stopped(1))}},
		{rowSilence, ringraft, "16 groups, a network of namespaces", startWired(16), cuts()},
		{rowSteady, ringraft, "4 groups", startRingraft(4, false), steadyLoad(4)},
		{rowSteady, ringraft, "16 groups", startRingraft(16, false), steadyLoad(16)},
		{rowSnapshot, ringraft, "4 groups", startFilled(4, snapshotValue), snapshotLoads()},
		{rowElastic, ringraft, "4 groups", startRingraft(4, false), memberChanges()},
		{rowElastic, ringraft, "1 group", startFilled(1, elasticValue), stateChanges()},
		{rowMemory, ringraft, "one process", startNothing, []measure{{memoryCase, []string{bytesOver, collectionCPU, entries}, memoryOfRecords}}},
		{rowTypes, ringraft, "1 group", startRingraft(1, false), append(typesWritten(), typesRead()...)},
		{rowTypes, redis, "2 replicas", startReplicated, typesWritten()},
		{rowTypes, redis, "one server", startRedis, typesRead()},
		{rowTypeMemory, ringraft, "1 group", startRoomy, typeMemory()},
		{rowTypeMemory, redis, "one server", startRedis, typeMemory()},
		{rowIdle, ringraft, "4 groups", startRingraft(4, false), idleness(4)},
		{rowIdle, ringraft, "16 groups", startRingraft(16, false), idleness(16)},
		{rowIdle, ringraft, "64 groups", startRingraft(64, false), idleness(64)},
		{rowBare, bare, "three processes", startBare, bareEntries()},
	})
}

// loaded is a case that a closed loop measures.
func loaded(name string, args ...string) measure {
	return measure{name, []string{opsPerS, p99}, func(ctx context.Context, c *cluster) ([]reading, error) {
		r, err := c.load(ctx, c.lab.duration, warmup, args...)
		switch {
		case err != nil:
			return nil, err
		case r.Errors+r.Unknown > r.OK/100:
			return nil, fmt.Errorf("%d of %d requests failed", r.Errors+r.Unknown, r.OK+r.Errors+r.Unknown)
		case r.EventsPerS > 0:
			return []reading{r.read(opsPerS, r.OpsPerS), r.read(p99, r.P99), r.read(eventsPerS, r.EventsPerS)}, nil
		}
		return []reading{r.read(opsPerS, r.OpsPerS), r.read(p99, r.P99)}, nil
	}}
}

// loadedBy is loaded with arguments that depend on the cluster.
func loadedBy(name string, own func(*cluster) []string, args ...string) measure {
	return measure{name, []string{opsPerS, p99}, func(ctx context.Context, c *cluster) ([]reading, error) {
		return loaded(name, append(own(c), args...)...).measure(ctx, c)
	}}
}

func writes(prefix string, clients ...int) []measure {
	var list []measure
	for _, n := range clients {
		name := prefix + strconv.Itoa(n) + " clients"
		if n == 1 {
			name = prefix + "1 client"
		}
		list = append(list, loaded(name, "--op", "set", "--clients", strconv.Itoa(n)))
	}
	return list
}

// transactions set two keys of two groups each, and so does MSET.
func transactions() []measure {
	const clients = "256"
	allNodes := func(c *cluster) []string { return []string{"--resp", strings.Join(c.resp, ",")} }
	msets := loadedBy(byRESP+"MSET, "+clients+" clients", allNodes, "--op", "txn", "--clients", clients)
	return []measure{
		loaded("64 clients", "--op", "txn", "--clients", "64"), loaded(clients+" clients", "--op", "txn", "--clients", clients), msets,
	}
}

// linearizable reads are the default of etcd. Its load has no flag for them.
func linearizable(clients int) measure {
	return loadedBy(fmt.Sprintf("%d clients", clients), func(c *cluster) []string {
		if c.loader != ringraft {
			return nil
		}
		return []string{"--read", "linearizable"}
	}, "--op", "get", "--clients", strconv.Itoa(clients))
}

// byRESP is what the names of cases begin with in which Ringraft is read as Redis is.
const byRESP = "RESP, "

func readCase(prefix string, pipeline int) string {
	return fmt.Sprintf("%s50 connections × %d", prefix, pipeline)
}

// nodeReads are asked of one node, over 50 connections. args are what the system needs for that.
func nodeReads(prefix string, args func(*cluster) []string) []measure {
	var list []measure
	for _, pipeline := range []int{1, 16} {
		list = append(list, loadedBy(readCase(prefix, pipeline), args, "--op", "get", "--clients", "50", "--pipeline", strconv.Itoa(pipeline)))
	}
	return list
}

// wireReads and respReads ask the first node, at a read level.
func wireReads(level string) func(*cluster) []string {
	return func(c *cluster) []string {
		first, _, _ := strings.Cut(c.loadArgs[2], ",")
		return []string{"--read", level, "--wire", "--endpoints", first}
	}
}

func respReads(level string) func(*cluster) []string {
	return func(c *cluster) []string { return []string{"--resp", c.resp[0], "--read", level} }
}

func redisReads(*cluster) []string { return nil }

// What the names of cases begin with in which a cluster is secured in one way.
const (
	plain     = "plain, "
	withTLS   = "TLS, "
	withUsers = "users, "
)

// secured are the loads of which it is known what certificates and users cost.
func secured(prefix string) []measure {
	return slices.Concat(writes(prefix, 256), nodeReads(prefix, wireReads("local")), nodeReads(prefix+byRESP, respReads("local")))
}

const (
	mixedRate    = 100_000 // requests/s that are to be held
	mixedClients = "256"
)

func mixedCase(rate int) string { return fmt.Sprintf("90/10, %s/s offered", commas(float64(rate))) }

// mixed is an open loop of 90 % local reads and 10 % writes.
func mixed(rate int) measure {
	units := []string{opsPerS, p99, unsent, ofRate, answered}
	return measure{mixedCase(rate), units, func(ctx context.Context, c *cluster) ([]reading, error) {
		r, err := c.load(ctx, c.lab.duration, warmup, "--reads", "90%", "--read", "local", "--rate", strconv.Itoa(rate), "--clients", mixedClients)
		return []reading{
			r.read(opsPerS, r.OpsPerS), r.read(p99, r.P99), r.read(unsent, float64(r.Unsent)),
			r.read(ofRate, 100*r.OpsPerS/float64(rate)), r.read(answered, r.answered()),
		}, err
	}}
}

func idleness(groups int) []measure {
	return []measure{{groupsCase(groups), []string{cpu, memory}, idle}}
}

// idle reads what the nodes use while nobody asks anything.
func idle(ctx context.Context, c *cluster) ([]reading, error) {
	pause(ctx, idleSettle)
	before, err := c.usage()
	if err != nil {
		return nil, err
	}
	meanwhile := watchBusy()
	start := time.Now()
	pause(ctx, max(c.lab.duration, idleLeast))
	took, b := time.Since(start), meanwhile()
	after, err := c.usage()
	if err != nil {
		return nil, err
	}
	return []reading{
		{cpu, 100 * float64(after.cpu-before.cpu) / float64(took), b},
		{memory, float64(after.rss) / 1e6, b},
	}, ctx.Err()
}

// target is a ratio of medians that is to be reached; 0: it is only shown.
type target struct {
	name   string
	of, by key
	reach  float64
}

func targets() []target {
	write := func(clients int, system string) key {
		return key{rowWrites, fmt.Sprintf("%d clients", clients), system, opsPerS}
	}
	grouped := func(name string) key { return key{rowGroups, name + ", 256 clients", ringraft, opsPerS} }
	read := func(prefix string, pipeline int, system string) key {
		return key{rowReads, readCase(prefix, pipeline), system, opsPerS}
	}
	latest := func(system string) key { return key{rowLinearizable, "256 clients", system, opsPerS} }
	shared := func(pipeline, system string) key { return key{rowShared, pipeline, system, opsPerS} }
	pairs := func(clients int, system string) key { return key{rowLocks, lockPairs(clients), system, opsPerS} }
	var list []target
	for _, t := range []struct {
		clients int
		reach   map[string]float64
	}{
		{64, map[string]float64{etcd: 6, nats: 3, redis: 1.5}},
		{256, map[string]float64{etcd: 12, nats: 4.5, redis: 2.5}},
		{1024, map[string]float64{etcd: 10, nats: 4.5, redis: 2.5}},
	} {
		for _, system := range []string{etcd, nats, redis} {
			list = append(list, target{
				fmt.Sprintf("writes, 1 group, %d clients, to %s", t.clients, system),
				write(t.clients, ringraft), write(t.clients, system), t.reach[system],
			})
		}
	}
	list = slices.Concat(list, freshTargets(), queueTargets(), durableTargets())
	list = append(list, counterTarget())
	for _, p := range pipelines() {
		list = append(list, target{"one connection, " + p.name + ", to redis", shared(p.name, ringraft), shared(p.name, redis), 0})
	}
	list = slices.Concat(list, ioredisTargets(), bullMQTargets(), typeTargets())
	for _, n := range []int{64, 256} {
		list = append(list,
			target{fmt.Sprintf("lock and unlock, %d clients, to etcd", n), pairs(n, ringraft), pairs(n, etcd), 8},
			target{fmt.Sprintf("lock and unlock, %d clients, to redis", n), pairs(n, ringraft), pairs(n, redis), 0})
	}
	secure := func(name string) key { return key{rowSecure, name, ringraft, opsPerS} }
	return append(list,
		target{"writes with TLS to plain, 256 clients", secure(withTLS + "256 clients"), secure(plain + "256 clients"), 0.85},
		target{"local reads × 16 with TLS to plain", secure(readCase(withTLS, 16)), secure(readCase(plain, 16)), 0.7},
		target{"reads through RESP × 16 with users to plain", secure(readCase(withUsers+byRESP, 16)), secure(readCase(plain+byRESP, 16)), 0.97},
		target{"writes, 1,024 clients to 256", write(1024, ringraft), write(256, ringraft), 1.35},
		target{"writes, 4 groups, 256 clients, to etcd", grouped("4 groups"), write(256, etcd), 8},
		target{"writes, 16 groups led by one to 1 group", grouped("16 led by one"), write(256, ringraft), 0.8},
		target{"writes, 16 groups spread to 1 group", grouped("16 spread"), write(256, ringraft), 0.5},
		target{"local reads × 1, to redis", read("", 1, ringraft), read("", 1, redis), 1},
		target{"local reads × 16, to redis", read("", 16, ringraft), read("", 16, redis), 1.5},
		target{"reads through RESP × 1, to redis", read(byRESP, 1, ringraft), read("", 1, redis), 0.8},
		target{"reads through RESP × 16, to redis", read(byRESP, 16, ringraft), read("", 16, redis), 1},
		target{"an echo × 1, to redis", read("", 1, echo), read("", 1, redis), 0},
		target{"an echo × 16, to redis", read("", 16, echo), read("", 16, redis), 0},
		target{"local reads × 1, to an echo", read("", 1, ringraft), read("", 1, echo), 0},
		target{"local reads × 16, to an echo", read("", 16, ringraft), read("", 16, echo), 0},
		target{"linearizable reads, 256 clients, to etcd", latest(ringraft), latest(etcd), 5},
	)
}
