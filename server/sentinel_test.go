package server

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/shard/storage"
	"github.com/ringraft/ringraft/transport/caller"
	"github.com/ringraft/ringraft/transport/peer"
)

// sayTo sends lines to a port for Redis or Sentinel, and returns the connection.
func sayTo(t *testing.T, address, lines string) net.Conn {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	if err == nil {
		t.Cleanup(func() { conn.Close() })
		err = conn.SetDeadline(time.Now().Add(localPatience))
	}
	if err != nil {
		t.Fatal(err)
	}
	fmt.Fprintln(conn, lines)
	return conn
}

// replies returns an error unless the replies to lines contain want. Spaces stand for line ends.
func replies(t *testing.T, address, lines, want string) error {
	t.Helper()
	conn := sayTo(t, address, lines+"\nQUIT")
	defer conn.Close()
	text, err := io.ReadAll(conn)
	if got := strings.ReplaceAll(string(text), "\r\n", " "); !strings.Contains(got, want) {
		return fmt.Errorf("%.200q: got %.2000q, %v; want %q in it", lines, got, err, want)
	}
	return nil
}

// readLine reads until a line begins with prefix.
func readLine(t *testing.T, lines *bufio.Scanner, prefix string) {
	t.Helper()
	for lines.Scan() {
		if strings.HasPrefix(lines.Text(), prefix) {
			return
		}
	}
	t.Fatalf("no line begins with %q: %v", prefix, lines.Err())
}

func soon(t *testing.T, n *Node, probe func() error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), localPatience)
	defer cancel()
	if err := n.await(ctx, probe); err != nil {
		t.Fatal(err)
	}
}

// agreedMaster waits until one of the nodes leads all groups, and all of them name it.
func agreedMaster(t *testing.T, nodes ...*Node) (master *Node, others []*Node) {
	t.Helper()
	soon(t, nodes[0], func() error {
		i := slices.IndexFunc(nodes, func(n *Node) bool {
			return n.shard.Ready() == nil && !slices.ContainsFunc(n.shard.Status().Replicas, func(r clusterop.ReplicaStatus) bool { return r.Role != "leader" })
		})
		if i < 0 {
			return fmt.Errorf("no node leads all groups: %+v", nodes[0].shard.Status().Replicas)
		}
		master, others = nodes[i], slices.Delete(slices.Clone(nodes), i, i+1)
		for _, n := range nodes {
			if err := replies(t, n.Sentinel(), "INFO", "address="+master.Redis()+","); err != nil {
				return err
			}
		}
		return nil
	})
	return master, others
}

func TestAllSentinelsNameTheNodeThatLeads(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	fabric, members := peer.NewFabric(), []Member{{ID: "n1", Peer: anyPort}, {ID: "n2", Peer: anyPort}, {ID: "n3", Peer: anyPort}}
	var nodes []*Node
	for _, m := range members {
		n, err := open(Config{ID: m.ID, Init: members, Groups: 3, Heartbeat: localHeartbeat, Redis: anyPort, Sentinel: anyPort}, parts{fabric: fabric})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = n.close(n.kill) })
		nodes = append(nodes, n)
	}
	for _, n := range nodes {
		n.start()
	}
	first, others := agreedMaster(t, nodes...)

	t.Log("Sentinel, INFO, ROLE and WAIT agree about replicas")
	says := func(address, lines, want string) {
		t.Helper()
		soon(t, first, func() error { return replies(t, address, lines, want) })
	}
	says(first.Redis(), "INFO replication", "role:master connected_slaves:2 slave0:")
	soon(t, first, func() error {
		var offset uint64
		for _, group := range first.shard.Map().Groups {
			offset += first.shard.Replicas().Applied(group.ID)
		}
		text := fmt.Sprint(offset)
		return errors.Join(
			replies(t, first.Redis(), "ROLE", "master :"+text+" *2 "),
			replies(t, others[0].Redis(), "ROLE", "connected :"+text+" "),
			replies(t, others[0].Redis(), "INFO replication", "slave_repl_offset:"+text+" "),
			replies(t, others[0].Sentinel(), "SENTINEL replicas mymaster", fmt.Sprintf("slave-repl-offset $%d %s ", len(text), text)),
		)
	})
	says(first.Redis(), "MSET a 1 b 2 c 3\nWAIT 2 0\nINCR a\nWAITAOF 1 2 0", "+OK :2 :2 *2 :1 :2 ")
	for _, replica := range others {
		says(first.Sentinel(), "SENTINEL replicas mymaster", replica.Redis())
		says(replica.Redis(), "ROLE", "slave $9 "+strings.Replace(first.Redis(), ":", " :", 1)+" $9 connected")
		says(replica.Redis(), "HELLO", "role $7 replica")
		runID := replica.shard.Front().Roster().RunID(replica.cfg.ID)
		says(replica.Redis(), "INFO server", "run_id:"+runID+" ")
		says(first.Sentinel(), "SENTINEL replicas mymaster", "runid $40 "+runID+" ")
	}

	t.Log("a transfer moves the master")
	events := bufio.NewScanner(sayTo(t, others[0].Sentinel(), "PSUBSCRIBE +switch-*"))
	readLine(t, events, ":1")
	soon(t, first, func() error {
		return first.ask(t.Context(), clusterop.Transfer{Group: 1, To: others[1].cfg.ID}, new(any))
	})
	readLine(t, events, strings.ReplaceAll("mymaster "+first.Redis()+" "+others[1].Redis(), ":", " "))
	second, others := agreedMaster(t, nodes...)

	t.Log("a stop hook pauses the master, and asks any Sentinel for a failover")
	says(second.Redis(), "CLIENT PAUSE 3600000 WRITE", "+OK +OK")
	says(others[0].Sentinel(), "SENTINEL FAILOVER mymaster", "+OK +OK")
	agreedMaster(t, others...)
	for _, n := range nodes {
		says(n.Redis(), "SET a 1", "+OK +OK")
	}
	second, others = agreedMaster(t, nodes...)

	t.Log("a master that is cut off sends its clients away")
	client := sayTo(t, second.Redis(), "BLPOP jobs 0")
	fabric.Isolate(second.cfg.ID)
	if reply, err := io.ReadAll(client); err != nil || len(reply) > 0 {
		t.Errorf("got %q, %v; want a closed connection", reply, err)
	}
	says(second.Redis(), "INFO replication", "role:slave master_host:? master_port:0 master_link_status:down")
	third, _ := agreedMaster(t, others...)
	says(third.Redis(), "INFO replication", "role:master connected_slaves:1 ")
	says(third.Redis(), "SET a 1\nWAIT 2 0", "+OK :1 ")
	fabric.HealAll()
	still, others := agreedMaster(t, nodes...)
	if still != third {
		t.Errorf("after the return of %s the master is %s, want still %s", second.cfg.ID, still.cfg.ID, third.cfg.ID)
	}

	t.Log("a priority moves the master, and all ports report it")
	says(still.Redis(), "CONFIG SET replica-priority 0", "+OK +OK")
	chosen, _ := agreedMaster(t, others...)
	says(still.Redis(), "INFO replication", "slave_priority:0 ")
	says(chosen.Sentinel(), "SENTINEL replicas mymaster", "slave-priority $1 0 ")
	res := chosen.caller.Do(t.Context(), clusterop.SetPriority{Node: still.cfg.ID, Priority: 10}, caller.Options{User: access.System})
	if res.Err != nil {
		t.Fatal(res.Err)
	}
	says(still.Redis(), "CONFIG GET replica-priority", "$2 10 ")
	says(still.Redis(), "ROLE", "master :")

	t.Log("a master that stops has a successor")
	if err := still.Close(); err != nil {
		t.Error(err)
	}
	agreedMaster(t, others...)
}

func TestAStandaloneNodeIsOneRedis(t *testing.T) {
	t.Parallel()
	n, err := New(Config{Redis: anyPort, RedisMode: "standalone"})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	soon(t, n, n.shard.Ready)
	for _, c := range []struct{ lines, want string }{
		{"INFO", "redis_mode:standalone"}, {"INFO", "cluster_enabled:0"}, {"HELLO", "standalone"},
		{"CONFIG GET cluster-enabled", "$2 no"}, {"CLUSTER SLOTS", "cluster support disabled"},
		{"SELECT 12\nSET a 1 EX 1000\nRPUSH b x\nDBSIZE\nSELECT 0\nDBSIZE", ":2 +OK :0"},
		{"SET a 1\nINFO keyspace", "db0:keys=1,expires=0,avg_ttl=0 db12:keys=2,expires=1,"},
		{"WAITAOF 1 0 0\nCONFIG SET durability os\nWAITAOF 1 0 0", "*2 :1 :0 +OK -ERR WAITAOF cannot be used when numlocal is set"},
		{"WAITAOF 0 0 0\nWAITAOF 0 1 0\nWAITAOF 0 0 -1", "*2 :0 :0 *2 :0 :0 -ERR timeout is negative"},
		{"INFO persistence", "aof_enabled:0"},
		{"CONFIG GET appendonly", "appendonly $2 no"},
		{"CONFIG SET maxmemory much", "is not a size"},
		{"CONFIG SET maxmemory 8gb", "+OK +OK"}, {"CONFIG GET maxmemory", " 85899345"},
	} {
		if err := replies(t, n.Redis(), c.lines, c.want); err != nil {
			t.Error(err)
		}
	}
}

func TestMaxMemoryIsTheRoomForRecords(t *testing.T) {
	t.Parallel()
	n, err := New(Config{Redis: anyPort, MaxMemory: 8 << 20})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	soon(t, n, func() error { return replies(t, n.Redis(), "INFO memory", "maxmemory_human:8.") })
	// 4,096 records of 2 KiB would fill it. The last ones evict others.
	for round, want := range []string{":1900 ", ":3800 ", ":4"} {
		lines := []string{"WRITEORDER key"} // a transaction over several groups needs room of its own
		for i := range 1900 {
			lines = append(lines, fmt.Sprintf("SET %d:%d %s", round, i, strings.Repeat("x", 1978)))
		}
		if err := replies(t, n.Redis(), strings.Join(append(lines, "DBSIZE"), "\n"), want); err != nil {
			t.Error(err)
		}
	}
}

func TestPasswordAndMaxMemoryChangeWithARestart(t *testing.T) {
	t.Parallel()
	store, err := storage.NewMemory(storage.Config{Node: "n1"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		password    string
		memory      int64
		lines, want string
	}{
		{"", 0, "SET k v", "+OK +OK"},
		{"one", 5e6, "AUTH one\nGET k\nCONFIG GET maxmemory", "+OK $1 v *2 $9 maxmemory $7 5000000"},
		{"two", 0, "AUTH one\nAUTH two", "disabled. +OK +OK"},
		{"", 0, "GET k\nAUTH two\nCONFIG GET maxmemory", "required. +OK *2 $9 maxmemory $7 5000000"},
	} {
		n, err := open(Config{Init: []Member{{ID: "n1", Peer: anyPort}}, Groups: 1, Redis: anyPort, RequirePass: c.password, MaxMemory: c.memory}, parts{store: store})
		if err != nil {
			t.Fatal(err)
		}
		if c.password != "" && n.shard.Users().Anybody().MayAll() {
			t.Error("the node is open until the cluster has the password")
		}
		n.start()
		soon(t, n, n.shard.Ready)
		soon(t, n, func() error { return replies(t, n.Redis(), c.lines, c.want) })
		if err := n.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
