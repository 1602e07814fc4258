package redis

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server/resp"
	"github.com/ringraft/ringraft/shard"
)

// onStandalone is onMachines with so many nodes, whose fronts list their replicas.
func onStandalone(t *testing.T, nodes, groups int, scenario func(*testing.T, *machines)) {
	t.Parallel()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := simcluster.NewUnformed(t, nodes, groups)
		makeStandalone(c)
		scenario(t, formMachines(c))
	})
}

// replicationFigure returns the number behind a pattern in a node's INFO.
func (m *machines) replicationFigure(id, pattern string) int {
	m.T.Helper()
	info, _ := m.timed(m.fronts[id].Dial(), "INFO replication")
	match := regexp.MustCompile(pattern + `(\d+)`).FindStringSubmatch(info)
	if match == nil {
		m.T.Fatalf("INFO of %s has no %s: %q", id, pattern, info)
	}
	figure, _ := strconv.Atoi(match[1]) // it has only digits
	return figure
}

func TestSimWaitUsesTheAcknowledgementsOfTheWrite(t *testing.T) {
	onStandalone(t, 3, 2, func(t *testing.T, m *machines) {
		for id, rounds := range map[string]time.Duration{m.master: 0, m.followers[0]: 1} {
			conn := m.fronts[id].Dial()
			for _, write := range []string{"SET a 1", "EVAL redis.call('hincrby',KEYS[1],'owner',1) 1 lock", "MSET a 1 b 2 c 3 d 4 e 5"} {
				m.timed(conn, write)
				m.wantRounds(conn, "WAITAOF 1 2 5000", ":1\r\n:2", rounds)
				m.timed(conn, write)
				m.wantRounds(conn, "WAIT 2 5000", ":2", rounds)
			}
		}
	})
}

// TestSimEveryNodeSeesAReplicaLag: two of the five nodes have no replica.
func TestSimEveryNodeSeesAReplicaLag(t *testing.T) {
	const stall = 4 * time.Second
	onStandalone(t, 5, 1, func(t *testing.T, m *machines) {
		var slow string
		for _, replica := range m.Nodes[m.master].Node.Map().Groups[0].Replicas {
			if replica.Node != m.Leader(1) && replica.Node != m.master {
				slow = replica.Node
			}
		}
		before := m.replicationFigure(slow, "master_repl_offset:")
		m.delaySyncs(slow, stall)
		conns := map[string]*redisconn.Conn{}
		for _, id := range m.Without(slow) {
			conns[id] = m.fronts[id].Dial()
			m.timed(conns[id], "SET key value")
			m.wantRounds(conns[id], "WAIT 2 500", ":1", 500*time.Millisecond/machineTrip)
		}
		for id := range conns {
			own := m.replicationFigure(id, "master_repl_offset:")
			offset := m.replicationFigure(id, "ip="+slow+",.*offset=")
			lag := m.replicationFigure(id, "ip="+slow+",.*lag=")
			if own < before+len(conns) || offset != before || lag != 2 {
				t.Errorf("%s is at %d, and sees %s at %d with a lag of %d s; want it at %d with 2 s", id, own, slow, offset, lag, before)
			}
		}

		m.delaySyncs(slow, 0)
		for _, conn := range conns {
			m.wantRounds(conn, "WAIT 2 0", ":2", stall/machineTrip)
		}
		time.Sleep(time.Second)
		for id := range m.Nodes {
			info, _ := m.timed(m.fronts[id].Dial(), "INFO replication")
			applied := m.Nodes[slow].Node.Replicas().Applied(1)
			if strings.Count(info, fmt.Sprintf("offset=%d,lag=0", applied)) != 2 || !strings.Contains(info, fmt.Sprintf("master_repl_offset:%d\r", applied)) {
				t.Errorf("%s: %q, want all offsets at %d", id, info, applied)
			}
		}
	})
}

// TestSimAReplicaIsInSyncOnlyIfTheOtherMayStop follows the usual rule for restarts of Redis, on a narrow link.
func TestSimAReplicaIsInSyncOnlyIfTheOtherMayStop(t *testing.T) {
	t.Parallel()
	for name, away := range map[string]struct{ begin, end func(m *machines, id string) }{
		"a restart": {
			func(m *machines, id string) { m.Halt(id) },
			func(m *machines, id string) {
				m.Restart(id)
				m.fronts[id] = m.ServeRedis(id)
			},
		},
		"a cut": {
			func(m *machines, id string) { m.Fabric.Isolate(id) },
			func(m *machines, id string) {
				for _, other := range m.Without(id) {
					m.Fabric.Heal(id, other)
				}
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simcluster.InFakeTime(t, func(t *testing.T) {
				c := simcluster.NewUnformed(t, 3, 1)
				makeStandalone(c)
				c.TuneFront = func(node *shard.Node, cfg *resp.ServerConfig) {
					cfg.Standalone = true
					cfg.Observer = sentinelObserver{simObserver{node}}
				}
				m := formMachines(c)
				late := m.followers[0]
				ask := func(id, line string) string {
					reply, _ := m.timed(m.fronts[id].Dial(), line)
					return reply
				}
				away.begin(m, late)
				time.Sleep(5 * time.Second)
				for range 24 {
					m.DoAmong(m.Without(late), op.Set{Key: []byte("page"), Value: make([]byte, 1<<20)}, op.Local)
				}
				m.Fabric.SetRate(late, 1<<20)
				away.end(m, late)
				time.Sleep(4 * time.Second)
				for _, want := range [][3]string{
					{late, "INFO replication", "master_link_status:down"}, {late, "INFO replication", "master_sync_in_progress:1"},
					{late, "INFO replication", "master_link_down_since_seconds:-1"}, {late, "ROLE", "sync"}, {m.master, "INFO replication", "state=send_bulk"},
				} {
					if got := ask(want[0], want[1]); !strings.Contains(got, want[2]) {
						t.Errorf("%s at %s: %q, want %s", want[1], want[0], got, want[2])
					}
				}
				m.Fabric.SetRate(late, 0)
				time.Sleep(30 * time.Second)
				own, masters := ask(late, "INFO replication"), ask(m.master, "INFO replication")
				if !strings.Contains(own, "master_link_status:up") || !strings.Contains(own, "master_sync_in_progress:0") || strings.Count(masters, "state=online") != 2 {
					t.Errorf("after it has caught up, %s says %q, and the master %q", late, own, masters)
				}
			})
		})
	}
}
