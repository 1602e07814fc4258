package redisclients

import (
	"flag"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
)

// Redis is the control of TestRecovery: if a client recovers there and not with Ringraft, the fault is Ringraft's.

var comparedRedis = flag.String("compare-redis", "", "run TestRecovery with this `redis-server` in place of Ringraft")

// redisServers are the processes that hold the data.
type redisServers struct {
	t       *testing.T
	program string
	admin   login
	certs   string // directory
	nodes   []*fleetNode
}

func startControl(t *testing.T, program string, m mode) system {
	f := newFleet(t, cluster.Program(t))
	f.run("cert", "node", "redis", cluster.Localhost)
	servers := redisServers{t: t, program: program, admin: f.admin, certs: filepath.Join(f.dir, "certs", "node-redis")}
	if m == sentinelMode {
		return startRedisSentinel(servers)
	}
	if m == portMode {
		return rebalancedRedis{startRedisCluster(servers)}
	}
	return startRedisCluster(servers)
}

// configure returns the name of a new configuration file.
func (s *redisServers) configure(address string, lines ...string) string {
	dir := s.t.TempDir()
	lines = append(lines, "bind "+hostOf(address), "port 0", "tls-port "+portOf(address), "dir "+dir, "tls-auth-clients no", "tls-replication yes",
		"tls-ca-cert-file "+s.admin.caFile, "tls-cert-file "+s.certs+"/tls.crt", "tls-key-file "+s.certs+"/tls.key")
	return replaceFile(s.t, filepath.Join(dir, "redis.conf"), strings.Join(lines, "\n"))
}

func (s *redisServers) add(m machine, lines ...string) {
	lines = append(lines, "appendonly yes", "appendfsync always", "repl-diskless-sync-delay 0", "requirepass "+firstPassword, "masterauth "+firstPassword)
	tenant := s.admin.asTenant()
	lines = append(lines, fmt.Sprintf("user %s on >%s ~* &* +@all", tenant.user, tenant.password))
	n := &fleetNode{machine: m, id: m.redis, flags: []string{s.configure(m.redis, lines...)}}
	s.nodes = append(s.nodes, n)
	s.start(n)
	eventually(s.t, "Redis starts", func() error {
		n.process.mustRun()
		return s.do(n, "PING").Err()
	})
}

func (s *redisServers) start(n *fleetNode) {
	n.process = startProcess(s.t, n.command(s.program, n.flags...))
}

func (s *redisServers) remove(n *fleetNode) {
	s.nodes = slices.DeleteFunc(s.nodes, func(other *fleetNode) bool { return other == n })
	n.process.signal(syscall.SIGTERM).ends(0)
}

func (s *redisServers) members() []*fleetNode { return s.nodes }

func (s *redisServers) do(n *fleetNode, args ...any) *redis.Cmd {
	c := n.connect(s.admin)
	defer c.Close()
	return c.Do(s.t.Context(), args...)
}

// having returns the nodes whose reply to a command contains a text.
func (s *redisServers) having(text string, command ...any) []*fleetNode {
	return slices.DeleteFunc(slices.Clone(s.nodes), func(n *fleetNode) bool {
		return !strings.Contains(fmt.Sprint(s.do(n, command...).Val()), text)
	})
}

// await waits until so many nodes have a text in their reply.
func (s *redisServers) await(want int, text string, command ...any) {
	eventually(s.t, fmt.Sprint(want, " nodes report ", text), func() error {
		got := len(s.having(text, command...))
		if got != want {
			return fmt.Errorf("%d do", got)
		}
		return nil
	})
}

// redisSentinel has servers and Sentinels. The latter stay alive, and take a master for dead after 1 s.
type redisSentinel struct {
	redisServers
	way access
}

func startRedisSentinel(servers redisServers) *redisSentinel {
	next := cluster.ReservePorts(servers.t).NextAddress
	all := []machine{{redis: next()}}
	for range nodes {
		all = append(all, machine{redis: next(), sentinel: next()})
	}
	return startRedisSentinelOn(servers, all)
}

// startRedisSentinelOn starts a server on each machine, and a Sentinel on those with an address for one. The first is the master.
func startRedisSentinelOn(servers redisServers, all []machine) *redisSentinel {
	s := &redisSentinel{redisServers: servers}
	s.add(all[0])
	master := hostOf(all[0].redis) + " " + portOf(all[0].redis)
	for _, m := range all[1:] {
		s.add(m, "replicaof "+master)
	}
	s.await(len(all)-1, "master_link_status:up", "INFO")
	watchers := slices.DeleteFunc(slices.Clone(s.nodes), func(n *fleetNode) bool { return n.sentinel == "" })
	s.way = accessTo(watchers, sentinelMode, s.admin)
	for _, n := range watchers {
		file := s.configure(n.sentinel, "sentinel monitor mymaster "+master+" 2", "sentinel auth-pass mymaster "+firstPassword,
			"sentinel down-after-milliseconds mymaster 1000", "sentinel failover-timeout mymaster 5000")
		startProcess(s.t, n.command(s.program, file, "--sentinel"))
	}
	s.awaitHealth()
	return s
}

func (s *redisSentinel) access() access { return s.way }

func (s *redisSentinel) master() *fleetNode { return s.way.master(s.t, s.nodes) }

func (s *redisSentinel) awaitHealth() {
	s.await(len(s.nodes)-1, "master_link_status:up", "INFO")
	unfit := func(r map[string]string) bool { return r["flags"] != "slave" || r["master-link-status"] != "ok" }
	for _, address := range s.way.addresses {
		c := redis.NewSentinelClient(&redis.Options{Addr: address, TLSConfig: s.admin.tls})
		defer c.Close()
		eventually(s.t, address+" knows the replicas", func() error {
			all, err := c.Replicas(s.t.Context(), "mymaster").Result()
			fit := slices.DeleteFunc(all, unfit)
			if len(fit) != len(s.nodes)-1 {
				return fmt.Errorf("it has %v, %v", fit, err)
			}
			return nil
		})
	}
	s.master()
}

func (s *redisSentinel) moveLeader() { s.way.failOver(s.t, s.nodes, login{}) }

func (s *redisSentinel) split() { s.t.Log("Redis with Sentinel has no split") }

func (s *redisSentinel) drainMaster() {
	n := s.master()
	s.moveLeader()
	s.remove(n)
}

// redisCluster has shards of three servers.
type redisCluster struct {
	redisServers
	ports  *cluster.Ports
	shards int
}

func startRedisCluster(servers redisServers) *redisCluster {
	s := &redisCluster{redisServers: servers, ports: cluster.ReservePorts(servers.t), shards: 3}
	for range s.shards * nodes {
		s.addServer()
	}
	s.manage("create", append(s.access().addresses, "--cluster-replicas", "2")...)
	s.awaitHealth()
	return s
}

func (s *redisCluster) addServer() *fleetNode {
	address := s.ports.NextAddress()
	s.add(machine{redis: address, cluster: address}, "cluster-enabled yes", "tls-cluster yes", "cluster-port "+s.ports.Next(),
		"cluster-node-timeout 2000", "cluster-require-full-coverage no", "cluster-allow-replica-migration no", "repl-ping-replica-period 1")
	return s.nodes[len(s.nodes)-1]
}

// manage runs redis-cli --cluster.
func (s *redisCluster) manage(command string, args ...string) {
	options := []string{"--tls", "--cacert", s.admin.caFile, "-a", firstPassword, "--cluster-yes", "--cluster", command}
	out, err := tryTool(s.t, "redis-cli", "", append(options, args...)...)
	if err != nil {
		s.t.Fatalf("%s: %v: %s", command, err, cluster.Tail(out))
	}
}

func (s *redisCluster) access() access { return accessTo(s.nodes, rangeMode, s.admin) }

func (s *redisCluster) master() *fleetNode { return s.access().master(s.t, s.nodes) }

func (s *redisCluster) idOf(n *fleetNode) string { return fmt.Sprint(s.do(n, "CLUSTER", "MYID").Val()) }

func (s *redisCluster) awaitHealth() {
	s.await(len(s.nodes)-s.shards, "master_link_status:up", "INFO")
	s.await(len(s.nodes), "cluster_state:ok", "CLUSTER", "INFO")
	s.await(len(s.nodes), fmt.Sprint("cluster_known_nodes:", len(s.nodes)), "CLUSTER", "INFO")
	s.await(0, "handshake", "CLUSTER", "NODES")
	s.await(0, "fail", "CLUSTER", "NODES")
}

func (s *redisCluster) moveLeader() {
	replicas := s.having("master_port:"+portOf(s.master().redis), "INFO")
	if err := s.do(replicas[0], "CLUSTER", "FAILOVER").Err(); err != nil {
		s.t.Fatal(err)
	}
	s.await(len(replicas), "master_port:"+portOf(replicas[0].redis), "INFO")
}

// split moves the lowest slots of a master to a new shard. They include the first shard channel.
func (s *redisCluster) split() {
	from := s.master()
	to := s.addServer()
	s.manage("add-node", to.redis, from.redis)
	s.shards++
	for range nodes - 1 {
		s.awaitHealth()
		s.manage("add-node", s.addServer().redis, from.redis, "--cluster-slave", "--cluster-master-id", s.idOf(to))
	}
	s.awaitHealth()
	s.manage("reshard", from.redis, "--cluster-from", s.idOf(from), "--cluster-to", s.idOf(to), "--cluster-slots", "2500")
}

func (s *redisCluster) drainMaster() {
	n := s.master()
	s.moveLeader()
	s.manage("del-node", n.redis, s.idOf(n))
	s.remove(n)
}
