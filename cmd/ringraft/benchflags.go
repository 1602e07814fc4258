package main

import (
	"context"
	"math"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/bench"
	"github.com/ringraft/ringraft/client"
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
		&cli.StringFlag{Name: "op", Usage: "`OPERATION`: set, get, mixed, txn: set two keys in a transaction, lock: acquire and release a lock, count: add 1 to a counter, incr: the same in a write of its own, or job: push a job, which 64 workers claim and settle", Value: opSet},
		&cli.StringFlag{Name: "reads", Usage: "`PERCENT` of reads among the operations, for example 90%; implies --op mixed", DefaultText: "50% of mixed"},
		&cli.IntFlag{Name: "clients", Usage: "`NUMBER` of clients, 1 to 65536", Value: 64},
		&cli.IntFlag{Name: "pipeline", Usage: "`NUMBER` of requests that each client has in flight, 1 to 1024", Value: 1},
		&cli.IntFlag{Name: "connections", Usage: "`NUMBER` of connections to each node, shared by all clients, 1 to 64", Value: 2},
		&cli.Float64Flag{Name: "rate", Usage: "target `REQUESTS` per second", DefaultText: "unlimited"},
		&cli.IntFlag{Name: "backlog", Usage: "with --rate: `REQUESTS` that may wait for a free client", DefaultText: "one second of --rate"},
		&cli.IntFlag{Name: "keys", Usage: "`NUMBER` of keys, 1 to 100000000", Value: 100_000},
		&cli.BoolFlag{Name: "no-fill", Usage: "do not store the keys before reading them"},
		&cli.Float64Flag{Name: "zipf", Usage: "`EXPONENT` of the distribution of keys, 0 to 5: with 0 all keys are equally likely, 0.99 is typical for caches"},
		&cli.StringFlag{Name: "value-size", Usage: "`BYTES` of a value: a length, a range such as 64-1024, or a list with weights such as 100:9,4096:1", Value: "128"},
		&cli.StringFlag{Name: "ttl", Usage: "`TIME` to live of the records, at least 1ms", DefaultText: "for ever"},
		&cli.DurationFlag{Name: "duration", Usage: "`TIME` to measure for", Value: defaultRun},
		&cli.Int64Flag{Name: "requests", Usage: "stop after `NUMBER` requests. Without --duration there is no other limit", DefaultText: "no limit"},
		&cli.DurationFlag{Name: "warmup", Usage: "`TIME` to run before measuring", Value: 2 * time.Second},
		&cli.BoolFlag{Name: "wire", Usage: "use a plain connection per client instead of the Go client"},
		&cli.StringFlag{Name: "resp", Usage: "measure the Redis servers, or Redis ports of Ringraft, at `HOST:PORT,…`. --read works with Ringraft only"},
		&cli.IntFlag{Name: "resp-wait", Usage: "after each write, WAIT for `NUMBER` replicas, 0 to 64"},
		&cli.IntFlag{Name: "watchers", Usage: "`NUMBER` of watches of all keys meanwhile, 0 to 1000"},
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
	load      bench.Load // its Store is set by connect
	warmup    time.Duration
	described bench.Description
	level     client.Level
	ttl       time.Duration
	fill      bool        // put the keys first
	filler    bench.Store // that they are put to; set by connect
}

// newBenchRun reads the flags. connect returns the first mistake.
func newBenchRun(f *flags) *benchRun {
	b := &benchRun{warmup: f.time("warmup", 0, time.Hour)}
	b.readTarget(f)
	b.readWork(f)
	b.readPace(f)
	return b
}

// readTarget reads what the load is put on, and refuses what does not fit to it.
func (b *benchRun) readTarget(f *flags) {
	d := &b.described
	d.Target, d.Clients, d.Pipeline = onCluster, f.number("clients", 1, bench.MaxCallers), f.number("pipeline", 1, bench.MaxBatch)
	d.Wait = f.number("resp-wait", 0, 64)
	d.Watchers = f.number("watchers", 0, 1000)
	d.Locks, d.Jobs = f.c.String("op") == opLock, f.c.String("op") == opJob
	d.Txns = f.c.String("op") == opTxn
	if name := f.c.String("op"); name == opCount || name == opIncr {
		d.Adds = name
	}
	f.number("connections", 1, 64)
	b.load.Callers, b.load.Batch = d.Clients, d.Pipeline
	switch {
	case f.c.Bool("wire") && f.c.IsSet("resp"):
		f.refuse(usagef("--wire and --resp cannot be used together"))
	case f.c.Bool("wire"):
		d.Target = onWire
	case f.c.IsSet("resp"):
		d.Target = onRESP
	case d.Jobs && d.Pipeline <= queue.MaxJobs: // a client pushes them in one call
	default:
		b.load.Callers, b.load.Batch = d.Clients*d.Pipeline, 1
	}
	switch {
	case b.load.Callers > bench.MaxCallers:
		f.refuse(usagef("--clients times --pipeline is %d; it must be at most %d", b.load.Callers, bench.MaxCallers))
	case d.Target != onCluster && f.c.IsSet("connections"):
		f.refuse(usagef("--connections cannot be used with --wire and --resp, where each client has its own connection"))
	case d.Target != onCluster && (d.Locks || d.Jobs || d.Adds != "" || d.Watchers > 0):
		f.refuse(usagef("--op lock, job, count and incr, and --watchers cannot be used with --wire and --resp"))
	case d.Txns && f.c.IsSet("ttl"):
		f.refuse(usagef("--ttl cannot be used with --op txn"))
	case d.Target != onRESP && f.c.IsSet("resp-wait"):
		f.refuse(usagef("--resp-wait needs --resp"))
	}
}

// readWork reads what is asked.
func (b *benchRun) readWork(f *flags) {
	reads := f.readShare()
	keys, err := bench.NewKeys(f.number("keys", 1, bench.MaxKeys), f.c.Float64("zipf"))
	if err != nil {
		f.refuse(usagef("--zipf: %w", err))
	}
	sizes, err := bench.ParseSizes(f.c.String("value-size"))
	if err != nil {
		f.refuse(usagef("--value-size %w", err))
	}
	if f.c.IsSet("ttl") {
		b.ttl = f.ttl("--ttl", f.c.String("ttl"))
	}
	b.level = f.level()
	d := &b.described
	if d.Target == onWire && (reads < 1 || b.level == client.Linearizable || b.level == client.Session || b.level == client.Available) {
		f.refuse(usagef("--wire needs --op get, and --read fresh, local or bounded=AGE"))
	}
	if reads == 0 && f.c.IsSet("no-fill") {
		f.refuse(usagef("--no-fill needs reads"))
	}
	b.fill = reads > 0 && !f.c.Bool("no-fill")
	b.load.Work = bench.NewWorkload(reads, keys, sizes)
	d.Reads, d.Keys, d.Zipf, d.ValueSize, d.TTL = reads, keys.Len(), f.c.Float64("zipf"), sizes.String(), b.ttl.Seconds()
	if reads > 0 && (d.Target != onRESP || f.c.IsSet("read")) {
		d.Level = b.level.String()
	}
}

// readShare returns the share of operations that read, 0 to 1.
func (f *flags) readShare() float64 {
	name := f.choice("op")
	if !f.c.IsSet("reads") {
		return map[string]float64{opSet: 0, opGet: 1, opMixed: 0.5}[name]
	}
	if f.c.IsSet("op") && name != opMixed {
		f.refuse(usagef("--reads needs --op mixed, not %s", name))
	}
	text := f.c.String("reads")
	percent, err := strconv.ParseFloat(strings.TrimSuffix(text, "%"), 64)
	if err != nil || !(percent >= 0 && percent <= 100) {
		f.refuse(usagef("--reads is %q; it must be a number between 0%% and 100%%", text))
	}
	return percent / 100
}

// readPace reads how fast, and how long.
func (b *benchRun) readPace(f *flags) {
	rate, backlog, requests := f.c.Float64("rate"), f.c.Int("backlog"), f.c.Int64("requests")
	switch {
	case !(rate >= 0 && rate <= maxRate) || rate > 0 && rate < 0.1:
		f.refuse(usagef("--rate is %v; it must lie between 0.1 and %d, or be 0", rate, maxRate))
	case rate == 0 && f.c.IsSet("backlog"):
		f.refuse(usagef("--backlog needs --rate"))
	case f.c.IsSet("requests") && (requests < 1 || requests > maxRequests):
		f.refuse(usagef("--requests is %d; it must lie between 1 and %d", requests, int64(maxRequests)))
	}
	if !f.c.IsSet("backlog") {
		backlog = max(1, int(rate))
	}
	f.refuse(within("backlog", backlog, 1, maxBacklog))
	b.load.Rate, b.load.Backlog, b.load.Requests = rate, backlog, requests
	b.load.Duration = f.time("duration", 10*time.Millisecond, longestRun)
	if f.c.IsSet("requests") && !f.c.IsSet("duration") {
		b.load.Duration = longestRun
	}
	b.described.Rate = rate
}

// connect joins the load with its store. The session closes what it opens.
func (b *benchRun) connect(ctx context.Context, cmd *command) error {
	timeout := cmd.time("timeout", minTimeout, maxTimeout)
	tls, user := cmd.tls(), cmd.c.String("user")
	if b.described.Target == onRESP {
		secret, _ := cmd.lookupEnv("RINGRAFT_SECRET")
		servers := bench.NewRESP(bench.RESP{
			Nodes: cmd.addresses("resp"), TTL: b.ttl, Wait: b.described.Wait, Pairs: b.described.Txns, Read: b.described.Level, Timeout: timeout, User: user, Secret: secret,
		})
		servers.TLS = tls
		b.load.Store, b.filler = servers, servers
		return cmd.mistake
	}
	nodes := cmd.addresses("endpoints")
	if b.described.Target == onWire && user != "" {
		cmd.refuse(usagef("--wire cannot log in with a secret; leave --user out, and give the user's certificate with --certs"))
	}
	if cmd.mistake != nil {
		return cmd.mistake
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
	if err := cmd.connect(); err != nil {
		return err
	}
	m, err := cmd.client.Map(ctx)
	if err != nil {
		return err
	}
	cluster, err := bench.NewCluster(cmd.client, b.level, b.ttl, m.Slots)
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
func (f *flags) addresses(name string) []string {
	var list []string
	for a := range strings.SplitSeq(f.c.String(name), ",") {
		a = strings.TrimSpace(a)
		if host, port, err := net.SplitHostPort(a); err != nil || host == "" || port == "" {
			f.refuse(usagef("--%s has %q; it must be a list HOST:PORT,HOST:PORT,…", name, a))
		}
		list = append(list, a)
	}
	return list
}
