package redis

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/server/resp"
	"github.com/ringraft/ringraft/shard"
)

const (
	machineTrip = 2 * time.Millisecond // there and back between two nodes
	slowSync    = 200 * time.Millisecond
)

// machines is a cluster with fronts for Redis, and a delay between its nodes. The master leads all groups.
type machines struct {
	*simcluster.Cluster
	fronts    map[string]*simcluster.Front
	master    string
	followers []string
}

type masterObserver struct{ *shard.Master }

func (o masterObserver) Topology() resp.Topology {
	return resp.Topology{Master: resp.Instance{Node: o.Leader()}}
}

func onMachines(t *testing.T, scenario func(*testing.T, *machines)) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.NewUnformed(t, 3, 2)
		c.Tune = func(cfg *shard.Config) {
			cfg.Standalone = true
			cfg.Redis = cfg.ID + ":6379"
		}
		c.TuneFront = func(node *shard.Node, cfg *resp.ServerConfig) { cfg.Observer = masterObserver{node.Master()} }
		scenario(t, formMachines(c))
	})
}

// formMachines forms the cluster, starts its fronts, and waits until the master leads all groups.
func formMachines(c *simcluster.Cluster) *machines {
	m := &machines{Cluster: c, fronts: map[string]*simcluster.Front{}}
	m.Form()
	for id := range m.Nodes {
		m.fronts[id] = m.ServeRedis(id)
	}
	m.Fabric.SetDelay(machineTrip / 2)
	time.Sleep(10 * time.Second)
	m.master = m.Leader(0)
	m.followers = m.Without(m.master)
	return m
}

func (m *machines) delaySyncs(id string, took time.Duration) {
	fault := func(string) error {
		time.Sleep(took)
		return nil
	}
	m.Nodes[id].Fault.Store(&fault)
}

// timed returns the reply to a command, and its fake time.
func (m *machines) timed(conn *redisconn.Conn, command string) (string, time.Duration) {
	m.T.Helper()
	began := time.Now()
	reply := conn.Must(m.T, strings.Fields(command)...)
	if strings.HasPrefix(reply, "-") && !strings.HasPrefix(reply, "-NOSCRIPT") {
		m.T.Errorf("%s: %s", command, reply)
	}
	return reply, time.Since(began)
}

func (m *machines) wantRounds(conn *redisconn.Conn, command, wantReply string, rounds time.Duration) {
	m.T.Helper()
	reply, took := m.timed(conn, command)
	if !strings.Contains(reply, wantReply) || took > rounds*machineTrip {
		m.T.Errorf("%s: %.200q after %v, want %q after %d round trips", command, reply, took, wantReply, rounds)
	}
}

// repeat sends a command to a node again and again, until the test ends.
func (m *machines) repeat(id, command string) {
	conn := m.fronts[id].Dial()
	ctx, cancel := context.WithCancel(context.Background())
	var client sync.WaitGroup
	client.Go(func() {
		for tasks.Pause(ctx, 20*time.Millisecond) {
			_, _ = conn.Do(strings.Fields(command)...) // its node may be cut off
		}
	})
	m.T.Cleanup(client.Wait)
	m.T.Cleanup(cancel)
}

func TestSimReadsAndMessagesNeedNoRoundTripAtTheMaster(t *testing.T) {
	onMachines(t, func(t *testing.T, m *machines) {
		conn := m.fronts[m.master].Dial()
		m.wantRounds(conn, "PUBLISH room hello", ":0", 0)
		for keys := 1; keys <= 4; keys++ {
			time.Sleep(5 * time.Second) // all leases end
			m.timed(conn, fmt.Sprintf("SET key%d value", keys))
			time.Sleep(time.Microsecond)
			m.wantRounds(conn, "DBSIZE", fmt.Sprint(":", keys), 0)
			m.wantRounds(conn, "INFO", fmt.Sprint("db0:keys=", keys), 0)
		}
		for range 10 {
			time.Sleep(time.Second)
			m.wantRounds(conn, "GET key1", "value", 0)
		}

		subscriber := m.fronts[m.followers[0]].Dial()
		m.wantRounds(subscriber, "SUBSCRIBE room", "subscribe", 1)
		m.wantRounds(conn, "PUBLISH room hello", ":1", 1)
		m.wantRounds(conn, "PUBLISH hall hello", ":0", 0)
	})
}

func TestSimDBSizeShowsAllAcknowledgedWrites(t *testing.T) {
	onMachines(t, func(t *testing.T, m *machines) {
		conns := []*redisconn.Conn{m.fronts["n1"].Dial(), m.fronts["n2"].Dial(), m.fronts["n3"].Dial()}
		for i := range 45 {
			writer := conns[i%3]
			m.timed(writer, "MULTI")
			m.timed(writer, fmt.Sprintf("SET a%d value", i))
			m.timed(writer, fmt.Sprintf("SET b%d value", i))
			m.timed(writer, "EXEC")
			if got, want := conns[i/3%3].Must(t, "DBSIZE"), fmt.Sprintf(":%d\r\n", 2*i+2); got != want {
				t.Fatalf("DBSIZE is %q, want %q", got, want)
			}
		}
	})
}

// followerFaults make a node slow.
var followerFaults = map[string]func(m *machines, id string){
	"silent":      func(m *machines, id string) { m.Fabric.Isolate(id) },
	"200 ms disk": func(m *machines, id string) { m.delaySyncs(id, slowSync) },
	"200 ms link": func(m *machines, id string) { m.Fabric.SetNodeDelay(id, 100*time.Millisecond) },
}

// TestSimSlowFollowerDelaysNoCommand: the follower has a reader, a subscriber and a blocked worker.
func TestSimSlowFollowerDelaysNoCommand(t *testing.T) {
	commands := []string{
		"SET key value", "PUBLISH room hello", "PUBSUB NUMSUB room", "PUBSUB CHANNELS", "INFO", "ROLE", "DBSIZE", "SCRIPT LOAD return",
		"SCRIPT FLUSH", "EVALSHA " + strings.Repeat("0", 40) + " 0", "CLUSTER SLOTS", "CLUSTER NODES", "LPUSH jobs job", "GET key",
		"SCAN 0", "WAIT 1 0", "SUBSCRIBE hall", "UNSUBSCRIBE hall",
	}
	for name, fault := range followerFaults {
		for _, pause := range []time.Duration{100 * time.Millisecond, 2500 * time.Millisecond} {
			t.Run(fmt.Sprint(name, ", every ", pause), func(t *testing.T) {
				onMachines(t, func(t *testing.T, m *machines) {
					slow := m.followers[0]
					m.repeat(slow, "GET key")
					m.repeat(slow, "BRPOP jobs 5")
					m.timed(m.fronts[slow].Dial(), "SUBSCRIBE room")
					conn := m.fronts[m.master].Dial()
					time.Sleep(time.Second)
					fault(m, slow)
					for round := range 8 {
						for _, command := range commands {
							limit := 5 * machineTrip // a push takes several. To recall a lease takes longer
							if round == 0 {
								limit += 150 * time.Millisecond
							}
							if _, took := m.timed(conn, command); took > limit {
								t.Errorf("round %d: %s took %v, want at most %v", round, command, took, limit)
							}
						}
						time.Sleep(pause)
					}
				})
			})
		}
	}
}

func TestSimSlowFollowerDelaysNoAdministration(t *testing.T) {
	commands := []string{
		"ACL SETUSER app# on ~a* +@read", "ACL SETUSER app# ~b* +@write", "CONFIG SET maxmemory 10#mb", "CONFIG SET maxmemory-policy allkeys-lru",
		"CONFIG SET maxmemory-policy noeviction", "CONFIG SET notify-keyspace-events Ex", "FUNCTION FLUSH", "FLUSHALL",
	}
	for name, fault := range followerFaults {
		t.Run(name, func(t *testing.T) {
			onMachines(t, func(t *testing.T, m *machines) {
				conn := m.fronts[m.master].Dial()
				m.timed(conn, "ACL SETUSER default on nopass ~* &* +@all")
				fault(m, m.followers[0])
				for round := range 3 {
					for i, command := range commands {
						limit := 100 * time.Millisecond // the node polls the others
						if round == 0 && i == 0 {
							limit += 150 * time.Millisecond
						}
						if strings.Contains(command, "maxmemory") { // leaders take new limits at their next beat
							limit += 300 * time.Millisecond
						}
						if _, took := m.timed(conn, strings.ReplaceAll(command, "#", fmt.Sprint(round))); took > limit {
							t.Errorf("round %d: %s took %v, want at most %v", round, command, took, limit)
						}
					}
					if users, _ := m.timed(m.fronts[m.followers[1]].Dial(), "ACL USERS"); !strings.Contains(users, fmt.Sprint("app", round)) {
						t.Errorf("round %d: the fast follower has the users %q", round, users)
					}
					time.Sleep(2 * time.Second)
				}
			})
		})
	}
}

func TestSimSlowFollowerKnowsOfALostRightBeforeTheReply(t *testing.T) {
	onMachines(t, func(t *testing.T, m *machines) {
		slow := m.followers[0]
		conn := m.fronts[m.master].Dial()
		m.delaySyncs(slow, slowSync)
		m.timed(conn, "CONFIG SET maxmemory 100mb") // now it is known to be slow
		for _, command := range []string{
			"ACL SETUSER default on nopass ~* &* +@all", "ACL SETUSER app resetkeys", "ACL SETUSER app -@read", "ACL SETUSER app off",
			"ACL SETUSER app resetpass", "ACL SETUSER app >a-third-password", "ACL DELUSER app",
		} {
			m.timed(conn, command)
			if got, want := m.Nodes[slow].Node.Map().Epoch, m.Nodes[m.master].Node.Map().Epoch; got != want {
				t.Errorf("%s: the slow follower has the map of epoch %d, want %d", command, got, want)
			}
			m.timed(conn, "ACL SETUSER app on >a-long-password ~a* +@read")
		}
		for _, command := range []string{"ACL SETUSER app resetkeys", "ACL SETUSER app off"} {
			m.timed(conn, command)
			if _, took := m.timed(conn, command); took < slowSync {
				t.Errorf("%s took %v when it was repeated, want a wait for the slow follower", command, took)
			}
		}
	})
}

// TestSimWatchOfAMissingKeyHoldsAtALaggingFollower. The transaction reads only that key. It is tracked, so the master answers the read.
func TestSimWatchOfAMissingKeyHoldsAtALaggingFollower(t *testing.T) {
	onMachines(t, func(t *testing.T, m *machines) {
		slow := m.followers[0]
		writer := m.fronts[m.master].Dial()
		client := m.fronts[slow].Dial()
		m.timed(client, "HELLO 3")
		m.timed(client, "CLIENT TRACKING ON")
		m.timed(client, "WATCH key")
		m.delaySyncs(slow, time.Second)
		m.timed(writer, "SET key value")
		m.timed(writer, "DEL key")
		m.timed(client, "MULTI")
		m.timed(client, "GET key")
		if reply := client.Must(t, "EXEC"); reply != "_\r\n" {
			t.Errorf("EXEC: %q, want null", reply)
		}
	})
}

func TestSimLaggingFollowerGetsALeaseOnlyIfThatDelaysNobody(t *testing.T) {
	short.Skip(t)
	onMachines(t, func(t *testing.T, m *machines) {
		slow := m.followers[0]
		writer := m.fronts[m.master].Dial()
		reader := m.fronts[slow].Dial()
		m.repeat(slow, "GET key")
		lag := func() {
			m.delaySyncs(slow, 30*time.Millisecond)
			for i := range 8 {
				time.Sleep(2 * time.Second)
				if _, took := m.timed(writer, "SET key value"); i >= 3 && took > machineTrip {
					t.Errorf("write %d took %v, want %v", i, took, machineTrip)
				}
			}
			time.Sleep(100 * time.Millisecond)
		}
		lag()
		m.delaySyncs(slow, 0)
		time.Sleep(2 * time.Second)
		m.wantRounds(reader, "GET key", "value", 0)
		lag()
		time.Sleep(65 * time.Second)
		m.wantRounds(reader, "GET key", "value", 0)
	})
}

func TestSimMasterOnASlowDiskHandsOverWithinFiveSeconds(t *testing.T) {
	short.Skip(t)
	onMachines(t, func(t *testing.T, m *machines) {
		conn := m.fronts[m.followers[1]].Dial()
		m.delaySyncs(m.master, slowSync)
		count := 0
		for began := time.Now(); time.Since(began) < 4800*time.Millisecond; count++ {
			m.timed(conn, "INCR count")
			time.Sleep(10 * time.Millisecond)
		}
		next := m.Leader(0)
		if next == m.master || m.LedBy(next) != 3 {
			t.Fatalf("%s is the master and leads %d groups, want another node than %s with all 3", next, m.LedBy(next), m.master)
		}
		m.wantRounds(conn, "INCR count", fmt.Sprint(":", count+1), 2)
		terms := m.Terms(next)
		for _, want := range []string{"degraded: disk slow on " + m.master, "healthy"} {
			time.Sleep(70 * time.Second) // without writes
			if got := m.Health(m.master).String(); !strings.HasPrefix(got, want) {
				t.Errorf("the status is %q, want %q", got, want)
			}
			m.delaySyncs(m.master, 0)
		}
		if got := m.Terms(next); !maps.Equal(got, terms) {
			t.Errorf("the terms went from %v to %v", terms, got)
		}
	})
}

func TestSimPreferredLeaderStaysAwayWhileItsDiskIsSlow(t *testing.T) {
	short.Skip(t)
	simcluster.Run(t, 3, func(t *testing.T, c *simcluster.Cluster) {
		m := &machines{Cluster: c}
		time.Sleep(10 * time.Second)
		slow := c.Leader(1)
		m.delaySyncs(slow, slowSync)
		c.Do(op.Set{Key: workload.KeyOf(c.ClusterMap(), 1)}, op.Local)
		for range 20 {
			time.Sleep(4500 * time.Millisecond)
			if led := c.LedBy(slow); led != 0 {
				t.Fatalf("%s leads %d groups, want none", slow, led)
			}
		}
		m.delaySyncs(slow, 0)
		time.Sleep(65 * time.Second)
		if got := c.Leader(1); got != slow {
			t.Errorf("%s leads, want %s again", got, slow)
		}
	})
}

// TestSimLeadershipStaysIfAllDisksAreSlow, and a write through a follower takes one sync.
func TestSimLeadershipStaysIfAllDisksAreSlow(t *testing.T) {
	short.Skip(t)
	onMachines(t, func(t *testing.T, m *machines) {
		conn := m.fronts[m.followers[0]].Dial()
		m.timed(conn, "SET key value") // opens a session
		terms := m.Terms(m.master)
		for id := range m.Nodes {
			m.delaySyncs(id, slowSync)
		}
		for range 20 {
			for _, command := range []string{"SET key value", "SET key " + strings.Repeat("x", 70_000)} { // in a write batch, and alone
				if _, took := m.timed(conn, command); took > slowSync+2*machineTrip {
					t.Fatalf("%.20s took %v, want one sync", command, took)
				}
				time.Sleep(time.Second)
			}
		}
		if got := m.Terms(m.master); !maps.Equal(got, terms) {
			t.Errorf("the terms went from %v to %v", terms, got)
		}
	})
}
