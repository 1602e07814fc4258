package benchmark

import (
	"context"
	"math"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/bench"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/net/loadgen"
	"github.com/ringraft/ringraft/queue"
)

const (
	opSet   = "set"
	opGet   = "get"
	opMixed = "mixed"
	opLock  = "lock"
	opJob   = "job"
	opTxn   = "txn"
	opCount = "count"
	opIncr  = "incr"

	maxRate     = 10_000_000 // requests/s
	maxBacklog  = 10_000_000 // requests
	maxRequests = math.MaxInt64 / 2
	longestRun  = 24 * time.Hour
	defaultRun  = 10 * time.Second // that no flag bounds
)

func benchFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "op", Usage: "`OPERATION`: set, get, mixed, txn: set two keys in a transaction, lock: acquire and release a lock, count: add 1 to a counter, incr: the same in a write of its own, or job: push a job, which 64 workers claim and complete", Value: opSet},
		&cli.StringFlag{Name: "reads", Usage: "`PERCENT` of reads among the operations, for example 90%; implies --op mixed", DefaultText: "50% of mixed"},
		&cli.IntFlag{Name: "clients", Usage: "`NUMBER` of clients, 1 to 65536", Value: 64},
		&cli.IntFlag{Name: "pipeline", Usage: "`NUMBER` of requests that each client has in flight, 1 to 1024", Value: 1},
		&cli.IntFlag{Name: "connections", Usage: "`NUMBER` of connections to each node, shared by all clients, 1 to 64", Value: 2},
		&cli.Float64Flag{Name: "rate", Usage: "target `REQUESTS` per second", DefaultText: "unlimited"},
		&cli.DurationFlag{Name: "max-p99", Usage: "find the highest rate whose p99 stays under `TIME`, such as 10ms", DefaultText: "no search"},
		&cli.IntFlag{Name: "backlog", Usage: "with --rate: `REQUESTS` that may wait for a free client", DefaultText: "one second of --rate"},
		&cli.IntFlag{Name: "keys", Usage: "`NUMBER` of keys, 1 to 100000000", Value: 100_000},
		&cli.BoolFlag{Name: "no-fill", Usage: "do not store the keys before reading them"},
		&cli.Float64Flag{Name: "zipf", Usage: "`EXPONENT` of the distribution of keys, 0 to 5: with 0 all keys are equally likely, 0.99 is typical for caches"},
		&cli.StringFlag{Name: "value-size", Usage: "`BYTES` of a value: a length, a range such as 64-1024, or a list with weights such as 100:9,4096:1", Value: "128"},
		&cli.StringFlag{Name: "ttl", Usage: "`TIME` to live of the records, at least 1ms", DefaultText: "forever"},
		&cli.DurationFlag{Name: "duration", Usage: "`TIME` to measure for", Value: defaultRun},
		&cli.Int64Flag{Name: "requests", Usage: "stop after `NUMBER` requests. Without --duration there is no other limit", DefaultText: "no limit"},
		&cli.DurationFlag{Name: "warmup", Usage: "`TIME` to run before measuring", Value: 2 * time.Second},
		&cli.BoolFlag{Name: "wire", Usage: "use a plain connection per client instead of the Go client"},
		&cli.StringFlag{Name: "resp", Usage: "measure the Redis servers, or Redis ports of Ringraft, at `HOST:PORT,…`. --read works with Ringraft only"},
		&cli.BoolFlag{Name: "cluster-client", Usage: "with --resp: send each request to the master of its key, as clients of Redis Cluster do"},
		console.RedisTLSFlag(),
		console.RedisCAFlag(),
		&cli.IntFlag{Name: "resp-wait", Usage: "after each write, WAIT for `NUMBER` replicas, 0 to 64"},
		&cli.IntFlag{Name: "watchers", Usage: "`NUMBER` of concurrent watches on all keys, 0 to 1000"},
		&cli.StringFlag{Name: "report", Usage: "write an HTML page with throughput and latency over time to `FILE`"},
	}
}

// The names of what a load is put on, as the result tells them.
const (
	onCluster = "cluster"
	onWire    = "wire"
	onRESP    = "resp"
)

type benchRun struct {
	load      loadgen.Load // its Store is set by connect
	warmup    time.Duration
	described loadgen.Description
	level     client.Level
	ttl       time.Duration
	fill      bool          // put the keys first
	filler    loadgen.Store // that they are put to; set by connect
}

// newBenchRun reads the flags. connect returns the first mistake.
func newBenchRun(f *console.Flags) *benchRun {
	b := &benchRun{warmup: f.Duration("warmup", 0, time.Hour)}
	b.readTarget(f)
	b.readWork(f)
	b.readPace(f)
	return b
}

// readTarget reads what the load is put on, and refuses what does not fit to it.
func (b *benchRun) readTarget(f *console.Flags) {
	d := &b.described
	d.Target, d.Clients, d.Pipeline = onCluster, f.Int("clients", 1, loadgen.MaxCallers), f.Int("pipeline", 1, loadgen.MaxBatch)
	d.Wait = f.Int("resp-wait", 0, 64)
	d.ClusterClient = f.CLI.Bool("cluster-client")
	d.Watchers = f.Int("watchers", 0, 1000)
	d.Locks, d.Jobs = f.CLI.String("op") == opLock, f.CLI.String("op") == opJob
	d.Txns = f.CLI.String("op") == opTxn
	if name := f.CLI.String("op"); name == opCount || name == opIncr {
		d.Adds = name
	}
	f.Int("connections", 1, 64)
	b.load.Callers, b.load.Batch = d.Clients, d.Pipeline
	switch {
	case f.CLI.Bool("wire") && f.CLI.IsSet("resp"):
		f.Reject(console.Usagef("--wire and --resp cannot be used together"))
	case f.CLI.Bool("wire"):
		d.Target = onWire
	case f.CLI.IsSet("resp"):
		d.Target = onRESP
	case d.Jobs && d.Pipeline <= queue.MaxJobs: // a client pushes them in one call
	default:
		b.load.Callers, b.load.Batch = d.Clients*d.Pipeline, 1
	}
	switch {
	case b.load.Callers > loadgen.MaxCallers:
		f.Reject(console.Usagef("--clients times --pipeline is %d; it must be at most %d", b.load.Callers, loadgen.MaxCallers))
	case d.Target != onCluster && f.CLI.IsSet("connections"):
		f.Reject(console.Usagef("--connections cannot be used with --wire and --resp, where each client has its own connection"))
	case d.Target != onCluster && (d.Locks || d.Jobs || d.Adds != "" || d.Watchers > 0):
		f.Reject(console.Usagef("--op lock, job, count and incr, and --watchers cannot be used with --wire and --resp"))
	case d.ClusterClient && (d.Target != onRESP || d.Txns):
		f.Reject(console.Usagef("--cluster-client needs --resp, and cannot be used with --op txn"))
	case d.Txns && f.CLI.IsSet("ttl"):
		f.Reject(console.Usagef("--ttl cannot be used with --op txn"))
	case d.Target != onRESP && f.CLI.IsSet("resp-wait"):
		f.Reject(console.Usagef("--resp-wait needs --resp"))
	}
}

// readWork reads what is asked.
func (b *benchRun) readWork(f *console.Flags) {
	reads := readShare(f)
	keys, err := loadgen.NewKeys(f.Int("keys", 1, loadgen.MaxKeys), f.CLI.Float64("zipf"))
	f.Check("--zipf", err)
	sizes, err := loadgen.ParseSizes(f.CLI.String("value-size"))
	if err != nil {
		f.Reject(console.Usagef("--value-size %w", err))
	}
	if f.CLI.IsSet("ttl") {
		b.ttl = f.TTL("--ttl", f.CLI.String("ttl"))
	}
	b.level = f.Level()
	d := &b.described
	if d.Target == onWire && (reads < 1 || b.level == client.Linearizable || b.level == client.Session || b.level == client.Available) {
		f.Reject(console.Usagef("--wire needs --op get, and --read fresh, local or bounded=AGE"))
	}
	if reads == 0 && f.CLI.IsSet("no-fill") {
		f.Reject(console.Usagef("--no-fill needs reads"))
	}
	b.fill = reads > 0 && !f.CLI.Bool("no-fill")
	b.load.Work = loadgen.NewWorkload(reads, keys, sizes)
	d.Reads, d.Keys, d.Zipf, d.ValueSize, d.TTL = reads, keys.Len(), f.CLI.Float64("zipf"), sizes.String(), b.ttl.Seconds()
	if reads > 0 && (d.Target != onRESP || f.CLI.IsSet("read")) {
		d.Level = b.level.String()
	}
}

// readShare returns the share of operations that read, 0 to 1.
func readShare(f *console.Flags) float64 {
	name := f.Choice("op")
	if !f.CLI.IsSet("reads") {
		return map[string]float64{opSet: 0, opGet: 1, opMixed: 0.5}[name]
	}
	if f.CLI.IsSet("op") && name != opMixed {
		f.Reject(console.Usagef("--reads needs --op mixed, not %s", name))
	}
	text := f.CLI.String("reads")
	percent, err := strconv.ParseFloat(strings.TrimSuffix(text, "%"), 64)
	if err != nil || !(percent >= 0 && percent <= 100) {
		f.Reject(console.Usagef("--reads is %q; it must be a number between 0%% and 100%%", text))
	}
	return percent / 100
}

// readPace reads how fast, and how long.
func (b *benchRun) readPace(f *console.Flags) {
	rate, backlog, requests := f.CLI.Float64("rate"), f.CLI.Int("backlog"), f.CLI.Int64("requests")
	switch {
	case !(rate >= 0 && rate <= maxRate) || rate > 0 && rate < 0.1:
		f.Reject(console.Usagef("--rate is %v; it must be between 0.1 and %d, or be 0", rate, maxRate))
	case rate == 0 && f.CLI.IsSet("backlog"):
		f.Reject(console.Usagef("--backlog needs --rate"))
	case f.CLI.IsSet("requests") && (requests < 1 || requests > maxRequests):
		f.Reject(console.Usagef("--requests is %d; it must be between 1 and %d", requests, int64(maxRequests)))
	}
	if !f.CLI.IsSet("backlog") {
		backlog = max(1, int(rate))
	}
	f.Reject(console.Within("backlog", backlog, 1, maxBacklog))
	b.load.Rate, b.load.Backlog, b.load.Requests = rate, backlog, requests
	b.load.Duration = f.Duration("duration", 10*time.Millisecond, longestRun)
	if f.CLI.IsSet("requests") && !f.CLI.IsSet("duration") {
		b.load.Duration = longestRun
	}
	b.described.Rate = rate
	if f.CLI.IsSet("max-p99") {
		b.readLatencyLimit(f)
	}
}

func (b *benchRun) readLatencyLimit(f *console.Flags) {
	if f.CLI.IsSet("rate") || f.CLI.IsSet("requests") {
		f.Reject(console.Usagef("--max-p99 cannot be used with --rate and --requests"))
	}
	b.described.MaxP99 = float64(f.Duration("max-p99", time.Microsecond, time.Minute)) / float64(time.Millisecond)
}

// connect joins the load with its store. The session closes what it opens.
func (b *benchRun) connect(ctx context.Context, cmd *console.Invocation) error {
	timeout := cmd.Duration("timeout", console.MinTimeout, console.MaxTimeout)
	tls, user := cmd.TLS(), cmd.CLI.String("user")
	if b.described.Target == onRESP {
		secret, _ := cmd.LookupEnv("RINGRAFT_SECRET")
		servers := bench.NewRESP(bench.RESP{
			Nodes: addresses(&cmd.Flags, "resp"), TTL: b.ttl, Wait: b.described.Wait, Pairs: b.described.Txns, Read: b.described.Level, Timeout: timeout, User: user, Secret: secret,
		})
		servers.TLS = cmd.RedisTLS()
		b.load.Store, b.filler = servers, servers
		if cmd.UsageErr != nil || !b.described.ClusterClient {
			return cmd.UsageErr
		}
		masters, err := bench.NewRedisCluster(ctx, servers)
		b.load.Store = masters
		b.filler = masters
		return err
	}
	nodes := addresses(&cmd.Flags, "endpoints")
	if b.described.Target == onWire && user != "" {
		cmd.Reject(console.Usagef("--wire cannot log in with a secret; leave --user out, and give the user's certificate with --certs"))
	}
	if cmd.UsageErr != nil {
		return cmd.UsageErr
	}
	if b.described.Target == onWire {
		wire, err := bench.NewWire(nodes, b.level, timeout)
		if err != nil {
			return err
		}
		wire.TLS = tls
		if b.load.Store = wire; !b.fill {
			return nil
		}
	}
	if err := cmd.Connect(); err != nil {
		return err
	}
	m, err := cmd.Client.Map(ctx)
	if err != nil {
		return err
	}
	cluster, err := bench.NewCluster(cmd.Client, b.level, b.ttl, m.Slots)
	b.filler = cluster
	switch {
	case b.described.Locks:
		b.load.Store = cluster.Locks()
	case b.described.Txns:
		b.load.Store = cluster.Transactions()
	case b.described.Adds != "":
		b.load.Store = cluster.Counters(b.described.Adds == opIncr)
	case b.described.Target == onCluster:
		b.load.Store = cluster
	}
	return err
}

// addresses returns the list HOST:PORT,HOST:PORT,… that a flag gives.
func addresses(f *console.Flags, name string) []string {
	var list []string
	for a := range strings.SplitSeq(f.CLI.String(name), ",") {
		a = strings.TrimSpace(a)
		if host, port, err := net.SplitHostPort(a); err != nil || host == "" || port == "" {
			f.Reject(console.Usagef("--%s has %q; it must be a list HOST:PORT,HOST:PORT,…", name, a))
		}
		list = append(list, a)
	}
	return list
}
