package redisclients

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/ringraft/ringraft/internal/testkit/cluster"
)

var comparedRedis = flag.String("compare-redis", "", "run TestSentinelClientsOfRedis with this `redis-server`")

// TestSentinelClientsOfRedis measures the same with a master, two replicas and three Sentinels of Redis. These take a master for dead
// after 1 s. All writers must get over each failover. Lost writes are only logged: Redis does not promise to keep them.
func TestSentinelClientsOfRedis(t *testing.T) {
	if *comparedRedis == "" {
		t.Skip("a measurement: run it with -compare-redis redis-server")
	}
	writers, addresses := sentinelWriters(t), unusedAddresses(t, 2*nodes)
	servers, sentinels := addresses[:nodes], addresses[nodes:]
	inConfig := func(address string) string { return strings.Replace(address, ":", " ", 1) }
	const durable = "appendonly yes\nappendfsync always\nrepl-diskless-sync-delay 0\n"
	running := map[int]*process{0: runCompared(t, servers[0], durable)}
	for _, address := range sentinels {
		runCompared(t, address, "sentinel monitor mymaster "+inConfig(servers[0])+" 2\n"+
			"sentinel down-after-milliseconds mymaster 1000\nsentinel failover-timeout mymaster 5000\n", "--sentinel")
	}
	master := func() (node int) {
		eventually(t, "the master has two replicas", func() error {
			address, err := namedMaster(t.Context(), sentinels)
			if node = slices.Index(servers, address); err != nil || running[node] == nil {
				return fmt.Errorf("the Sentinels name %q: %v", address, err)
			}
			for i, server := range servers {
				if running[i] == nil {
					running[i] = runCompared(t, server, durable+"replicaof "+inConfig(address)+"\n")
				}
			}
			return replicasAreKnown(t, sentinels)
		})
		return node
	}
	master()
	system := replicatedSystem{
		sentinels: sentinels,
		master:    master,
		pid:       func(node int) int { return running[node].Pid() },
		kill: func(node int) {
			running[node].Kill()
			delete(running, node)
		},
	}
	system.failMasters(t, writers)
}

func replicasAreKnown(t *testing.T, sentinels []string) error {
	unfit := func(r map[string]string) bool { return r["flags"] != "slave" || r["master-link-status"] != "ok" }
	for _, address := range sentinels {
		c := redis.NewSentinelClient(&redis.Options{Addr: address})
		defer c.Close()
		if all, err := c.Replicas(t.Context(), "mymaster").Result(); err != nil || len(all) != nodes-1 || slices.ContainsFunc(all, unfit) {
			return fmt.Errorf("%s knows the replicas %v, %v", address, all, err)
		}
	}
	return nil
}

func runCompared(t *testing.T, address, config string, args ...string) *process {
	dir := t.TempDir()
	host, port, _ := strings.Cut(address, ":")
	file := filepath.Join(dir, "redis.conf")
	if err := os.WriteFile(file, fmt.Appendf(nil, "bind %s\nport %s\ndir %q\n%s", host, port, dir, config), 0o600); err != nil {
		t.Fatal(err)
	}
	return startProcess(t, exec.Command(*comparedRedis, append([]string{file}, args...)...))
}

func unusedAddresses(t *testing.T, n int) []string {
	list, err := cluster.FreeAddresses(cluster.Localhost, n)
	if err != nil {
		t.Fatal(err)
	}
	return list
}
