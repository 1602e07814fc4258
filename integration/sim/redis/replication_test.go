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
