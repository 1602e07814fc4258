package redisclients

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
)

// A test must not set the machine's clock. So the month's program adds the duration in the file ID.skew to its system clock.

const skewedClock = `package clustertime

import (
	"os"
	"time"
)

func (c *Clock) skewedNow() time.Time {
	text, _ := os.ReadFile(c.cfg.Self + ".skew")
	skew, _ := time.ParseDuration(string(text))
	return time.Now().Add(skew)
}
`

func buildWithSkewedClocks(t *testing.T) (path string) {
	const systemClock = "useSystemClock(time.Now)"
	clock := string(readFile(t, "../../shard/clustertime/clock.go"))
	if !strings.Contains(clock, systemClock) {
		t.Fatalf("clock.go lacks %s", systemClock)
	}
	return cluster.ProgramWith(t, map[string]string{
		"shard/clustertime/clock.go":  strings.Replace(clock, systemClock, "useSystemClock(c.skewedNow)", 1),
		"shard/clustertime/skewed.go": skewedClock,
	})
}

// replaceFile writes atomically, and returns the path.
func replaceFile(t *testing.T, path, text string) string {
	if err := os.WriteFile(path+".next", []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(path+".next", path); err != nil {
		t.Fatal(err)
	}
	return path
}

func (m *month) setClock(n *fleetNode, skew time.Duration) {
	replaceFile(m.t, filepath.Join(m.dir, n.id+".skew"), skew.String())
}

// holdLock takes a lock for half an hour. check fails the test unless it has most of that left.
func (m *month) holdLock() (check func()) {
	m.administer("SET", "month:lock", "holder", "EX", 1800)
	return func() {
		m.t.Helper()
		for _, n := range m.nodes {
			eventually(m.t, n.id+" has the lock", func() error {
				left, err := m.do(n, "TTL", "month:lock").Int()
				if err == nil && (left < 1200 || left > 1800) {
					return fmt.Errorf("its TTL is %d", left)
				}
				return err
			})
		}
	}
}

func (m *month) awaitWallTime(skew time.Duration) {
	m.t.Helper()
	for _, n := range m.nodes {
		c := n.connect(m.admin)
		defer c.Close()
		eventually(m.t, n.id+" tells the majority's time", func() error {
			now, err := c.Time(m.t.Context()).Result()
			if err == nil && (time.Until(now)-skew).Abs() > time.Minute {
				return fmt.Errorf("TIME is %v", now)
			}
			return err
		})
	}
}

// breakMastersClock lets that clock run a year ahead, also through a restart.
func (m *month) breakMastersClock() {
	checkLock := m.holdLock()
	bad := m.master()
	m.setClock(bad, 365*24*time.Hour)
	eventually(m.t, "another node is the master", func() error {
		if m.master() == bad {
			return fmt.Errorf("it is still %s", bad.id)
		}
		return nil
	})
	bad.process.Kill()
	m.start(bad)
	m.awaitWallTime(0)
	allProceed(m.t, m.jobs())
	checkLock()
	m.setClock(bad, 0)
}

// stepAllClocks sets them an hour ahead, and back again.
func (m *month) stepAllClocks() {
	checkLock := m.holdLock()
	for _, skew := range []time.Duration{time.Hour, 0} {
		for _, n := range m.nodes {
			m.setClock(n, skew)
		}
		m.awaitWallTime(skew)
		allProceed(m.t, m.jobs())
		checkLock()
	}
}
