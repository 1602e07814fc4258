package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/ringraft/ringraft/internal/sys/tasks"

	goredis "github.com/redis/go-redis/v9"

	launcher "github.com/ringraft/ringraft/integration/testkit/cluster"
)

// The row scale shows what a cluster client's call costs as the cluster grows. Each size has as many masters in both systems, and three
// copies of each key. Redis needs three processes for each master.

const (
	totalCPU  = "µs at all nodes"
	activeCPU = "µs above idle"
	idleCPU   = "idle % of a core"

	scaleKeys    = 10_000
	scaleCallers = 32
	// masterRate is how many calls per second each master gets in a paced load. Two cores serve that for fifty masters.
	masterRate = 100
	// scaleTime is the least time of a load. CPU time comes in ticks of 10 ms per process.
	scaleTime = 4 * time.Second
	// A cluster of more than manyNodes may take formWait to form on one machine. Each look at it asks all nodes.
	manyNodes = 12
	formWait  = 5 * time.Minute
	formPoll  = 3 * time.Second
)

func scaleScenarios() (all []scenario) {
	for _, masters := range []int{3, 12, 50} {
		all = append(all,
			scenario{rowScale, ringraft, startSharded(masters, "--resp-cluster"), scaleCalls(masters)},
			scenario{rowScale, redis, startRedisCluster(masters), scaleCalls(masters)})
	}
	return all
}

// quietHost is another host of the loopback network. On the usual one, connections of the first nodes would take the ports of later ones.
const quietHost = "127.0.0.2"

// startSharded starts nodes with one group each, and with a port for each of the flags. A node's plain port precedes its cluster port in
// cluster.resp.
func startSharded(nodes int, ports ...string) starter {
	return func(ctx context.Context, l *lab) (*cluster, error) {
		members, err := newMembers(quietHost, nodes, ports...)
		if err != nil {
			return nil, err
		}
		return l.form(ctx, nodes, members)
	}
}

func startRedisCluster(masters int) starter {
	return func(ctx context.Context, l *lab) (*cluster, error) {
		processes := 3 * masters
		addresses, err := launcher.FreeAddresses(quietHost, 2*processes)
		if err != nil {
			return nil, err
		}
		c := &cluster{lab: l, resp: addresses[:processes], loader: ringraft, loadArgs: []string{"bench"}}
		buses := addresses[processes:]
		for i, address := range c.resp {
			host, bus, _ := net.SplitHostPort(buses[i]) // a listener had it
			err := c.startServer(address, "--cluster-enabled", "yes", "--cluster-port", bus, "--cluster-announce-ip", host,
				"--appendonly", "yes", "--appendfsync", "always", "--repl-diskless-sync-delay", "0")
			if err != nil {
				return nil, err
			}
		}
		return c, c.formRedisCluster(ctx, masters, buses[0])
	}
}

// formRedisCluster makes masters of the first servers. bus is the cluster bus of the very first.
func (c *cluster) formRedisCluster(ctx context.Context, masters int, bus string) (err error) {
	ask := func(node int, want string, command ...any) (reply string) {
		if err != nil {
			return ""
		}
		client := goredis.NewClient(&goredis.Options{Addr: c.resp[node]})
		defer client.Close()
		err = c.awaitWithin(ctx, formWait, readyPoll, func(ctx context.Context) (err error) {
			reply, err = client.Do(ctx, command...).Text()
			if err == nil && !strings.Contains(reply, want) {
				return fmt.Errorf("the reply to %v lacks %s", command, want)
			}
			return err
		})
		return reply
	}
	const slots = 16384
	host, port, _ := net.SplitHostPort(c.resp[0]) // listeners had both
	_, busPort, _ := net.SplitHostPort(bus)
	for i := range c.resp {
		if i < masters {
			ask(i, "OK", "CLUSTER", "ADDSLOTSRANGE", slots*i/masters, slots*(i+1)/masters-1)
		}
		ask(i, "OK", "CLUSTER", "SET-CONFIG-EPOCH", i+1)
		ask(i, "OK", "CLUSTER", "MEET", host, port, busPort)
	}
	for i := masters; i < len(c.resp); i++ {
		master := ask(i%masters, "", "CLUSTER", "MYID")
		ask(i, "OK", "CLUSTER", "REPLICATE", master)
	}
	for i := range c.resp {
		ask(i, "state:ok", "CLUSTER", "INFO")
		ask(i, fmt.Sprint("known_nodes:", len(c.resp), "\r"), "CLUSTER", "INFO")
		if i >= masters {
			ask(i, "link_status:up", "INFO", "replication")
		}
	}
	return err
}

type clusterCall func(ctx context.Context, client goredis.Cmdable, key string) error

// clusterLoad calls with random keys.
type clusterLoad struct {
	call    clusterCall
	masters int // whose keys it uses
	rate    int // calls per second; 0: as many as possible
}

func (load clusterLoad) keys(ctx context.Context, client *goredis.ClusterClient) (keys []string, err error) {
	chosen := map[*goredis.Client]bool{}
	for i := 0; len(keys) < scaleKeys; i++ {
		key := strconv.Itoa(i)
		master, err := client.MasterForKey(ctx, key)
		if err != nil {
			return nil, err
		}
		if chosen[master] || len(chosen) < load.masters {
			chosen[master] = true
			keys = append(keys, key)
		}
	}
	return keys, nil
}

func scaleCalls(masters int) (cases []measure) {
	get := func(ctx context.Context, client goredis.Cmdable, key string) error { return client.Get(ctx, key).Err() }
	add := func(name string, load clusterLoad) {
		cases = append(cases, measure{fmt.Sprintf("%s, %d masters", name, masters), []string{opsPerS, totalCPU, activeCPU, idleCPU}, load.measure})
	}
	add("GET", clusterLoad{call: get, masters: masters})
	add("paced GET", clusterLoad{call: get, masters: masters, rate: masters * masterRate})
	add("GET at three", clusterLoad{call: get, masters: 3})
	add("SET", clusterLoad{call: setValue, masters: masters})
	return cases
}

func setValue(ctx context.Context, client goredis.Cmdable, key string) error {
	return client.Set(ctx, key, make([]byte, 128), 0).Err()
}

func (load clusterLoad) measure(ctx context.Context, c *cluster) ([]reading, error) {
	client := goredis.NewClusterClient(&goredis.ClusterOptions{Addrs: c.resp[:1], PoolSize: scaleCallers, ReadTimeout: time.Minute})
	defer client.Close()
	keys, err := load.keys(ctx, client)
	if err != nil {
		return nil, err
	}
	fill := client.Pipeline()
	for _, key := range keys {
		_ = setValue(ctx, fill, key) // Exec returns it
	}
	if _, err := fill.Exec(ctx); err != nil {
		return nil, err
	}
	period := max(c.lab.duration, scaleTime)
	tasks.Pause(ctx, idleSettle)
	idle, idleErr := c.idleFor(ctx, period)
	_, warmupErr := load.repeat(ctx, client, keys, time.Second)
	var calls int
	loaded, err := c.during(func() (err error) {
		calls, err = load.repeat(ctx, client, keys, period)
		return err
	})
	rate := float64(calls) / loaded.took.Seconds()
	return []reading{
		{opsPerS, rate, loaded.busy},
		{unit: totalCPU, value: 1e6 * loaded.cores() / rate},
		{unit: activeCPU, value: 1e6 * (loaded.cores() - idle.cores()) / rate},
		{unit: idleCPU, value: 100 * idle.cores()},
	}, errors.Join(idleErr, warmupErr, err)
}

// repeat runs a closed loop, and returns the number of its calls.
func (load clusterLoad) repeat(ctx context.Context, client goredis.Cmdable, keys []string, period time.Duration) (int, error) {
	begun := time.Now()
	return closedLoop(period, scaleCallers, func(_, number int) error {
		if load.rate > 0 {
			tasks.Pause(ctx, time.Duration(number)*time.Second/time.Duration(load.rate)-time.Since(begun))
		}
		return load.call(ctx, client, keys[rand.N(len(keys))])
	})
}
