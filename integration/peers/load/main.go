// Load puts a closed loop of requests on etcd, NATS or Asynq, through their own Go clients,
// with the loop and the output of ringraft bench. It takes the flags of ringraft
// bench that it needs.
//
// Invariant: requests go to the leader, except in a failover, where they go to a node that survives.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/ringraft/ringraft/internal/net/loadgen"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

const (
	connectTimeout = 60 * time.Second // that a cluster may take to serve after its start
	retryEvery     = 200 * time.Millisecond
)

// store is a connection to a system. Any number of goroutines call it. It ends with the process.
type store interface {
	set(ctx context.Context, key string, value []byte) error
	get(ctx context.Context, key string) error   // the latest value
	lock(ctx context.Context, name string) error // and unlock
	job(ctx context.Context, body []byte) error  // push it, and wait until a worker has claimed it
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "load:", err)
		stop()
		os.Exit(1)
	}
}

func run(ctx context.Context) error {
	system := flag.String("system", "", "`SYSTEM`: etcd, nats, natsjobs, asynq, or with -kill sentinel")
	endpoints := flag.String("endpoints", "", "`HOST:PORT,…` of its nodes")
	connections := flag.Int("connections", 8, "`NUMBER` of connections that the clients share")
	kill := flag.String("kill", "", "`PID,…` of the nodes: measure nothing but the gap after the leader is killed")
	var l load
	flag.StringVar(&l.op, "op", "set", "`OPERATION`: set, get, lock or job")
	flag.IntVar(&l.clients, "clients", 64, "`NUMBER` of clients")
	flag.IntVar(&l.keys, "keys", 100_000, "`NUMBER` of keys")
	flag.IntVar(&l.valueSize, "value-size", 128, "`BYTES` of a value")
	flag.DurationVar(&l.duration, "duration", 10*time.Second, "`TIME` to measure for")
	flag.DurationVar(&l.warmup, "warmup", 2*time.Second, "`TIME` to run for before measuring")
	flag.Parse()
	if err := l.check(*connections); err != nil {
		return err
	}
	nodes, pids := strings.Split(*endpoints, ","), strings.Split(*kill, ",")
	if *kill != "" && len(pids) < len(nodes) {
		return errors.New("-kill needs a process id for each endpoint")
	}
	stores, leader, err := connect(ctx, *system, nodes, *connections, *kill != "")
	if err != nil {
		return err
	}
	if *kill != "" {
		gap, err := l.failover(ctx, stores[0], pids[leader])
		if err != nil {
			return err
		}
		return json.NewEncoder(os.Stdout).Encode(map[string]int64{"max_group_gap_ms": gap.Milliseconds()})
	}
	r, err := l.run(ctx, stores...)
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(struct {
		loadgen.Result
		Leader int `json:"leader"` // index of its endpoint
	}{r, leader})
}

// connect waits until one of the endpoints leads, and opens connections to it. For a failover, it opens them to the next endpoint.
func connect(ctx context.Context, system string, endpoints []string, connections int, failover bool) (stores []store, leader int, err error) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	leads, open := etcdLeads, openEtcd
	switch {
	case system == "etcd":
	case system == "nats":
		leads, open = natsLeads, openNATS
	case system == "natsjobs":
		leads, open = natsJobsLeads, openNATSJobs
	case system == "asynq":
		leads, open = asynqServes, openAsynq
	case system == "sentinel" && failover:
		leads, open = sentinelServes, openSentinel
	default:
		return nil, 0, fmt.Errorf("-system is %q; it is etcd, nats, natsjobs, asynq, or with -kill sentinel", system)
	}
	endpoint, err := leaderOf(ctx, endpoints, leads)
	if err != nil {
		return nil, 0, fmt.Errorf("waiting for the leader of %s: %w", system, err)
	}
	if leader = slices.Index(endpoints, endpoint); failover {
		endpoint = endpoints[(leader+1)%len(endpoints)]
	}
	stores = make([]store, connections)
	for i := range stores {
		if stores[i], err = open(ctx, endpoint); err != nil {
			return nil, 0, fmt.Errorf("connecting to %s: %w", system, err)
		}
	}
	return stores, leader, nil
}

func leaderOf(ctx context.Context, endpoints []string, leads func(context.Context, string) (bool, error)) (string, error) {
	reason := errors.New("no leader yet")
	for ctx.Err() == nil {
		for _, e := range endpoints {
			does, err := leads(ctx, e)
			if does {
				return e, nil
			}
			if err != nil {
				reason = err
			}
		}
		tasks.Pause(ctx, retryEvery)
	}
	return "", fmt.Errorf("%w: %w", ctx.Err(), reason)
}
