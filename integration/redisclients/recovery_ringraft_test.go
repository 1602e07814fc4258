package redisclients

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
)

// ringraftSystem is a fleet in TestRecovery. Each node is in a zone of its own, which has the node's name.
type ringraftSystem struct{ *fleet }

// startRingraft starts three nodes, or four if one is to be drained.
func startRingraft(t *testing.T, m mode, drains bool) *ringraftSystem {
	f := newFleet(t, cluster.Program(t), "--groups", "2")
	f.mode = m
	if m != sentinelMode {
		f.flags = append(f.flags, "--archive", t.TempDir())
	}
	size := nodes
	if drains {
		size++
	}
	for range size {
		n := f.newNode()
		n.flags = append(n.flags, "--zone", n.id)
	}
	f.form(size)
	s := &ringraftSystem{f}
	s.addTenant()
	return s
}

func (s *ringraftSystem) addTenant() {
	l := s.admin.asTenant()
	eventually(s.t, "the tenant is added", func() error {
		return s.do(s.nodes[0], "ACL", "SETUSER", l.user, "on", ">"+l.password, "~*", "&*", "+@all", fmt.Sprint("db=", l.database)).Err()
	})
	for _, n := range s.nodes {
		eventually(s.t, n.id+" knows the tenant", func() error { return s.do(n, "AUTH", l.user, l.password).Err() })
	}
}

func (s *ringraftSystem) access() access { return accessTo(s.nodes, s.mode, s.admin) }

func (s *ringraftSystem) members() []*fleetNode { return s.nodes }

func (s *ringraftSystem) master() *fleetNode { return s.access().master(s.t, s.nodes) }

func (s *ringraftSystem) moveLeader() {
	if s.mode == sentinelMode {
		s.access().failOver(s.t, s.nodes, s.admin)
	} else {
		s.run("cluster", "transfer", "1")
	}
}

func (s *ringraftSystem) split() {
	s.run("cluster", "groups", "4")
	s.run("cluster", "watch", "--until-settled")
}

func (s *ringraftSystem) drainMaster() {
	n := s.master()
	s.run("cluster", "drain", n.id, "--wait", patience.String())
	s.nodes = slices.DeleteFunc(s.nodes, func(other *fleetNode) bool { return other == n })
	s.run("cluster", "remove", n.id)
	n.process.ends(0)
}

// checkAfterwards uses the cluster that the faults have left.
func (s *ringraftSystem) checkAfterwards() {
	if s.mode == sentinelMode {
		s.checkSentinels()
		return
	}
	keys := s.keepLastingKeys()
	s.checkWithRedisCLI(keys)
	eventually(s.t, "each master is flushed", s.flushEachMaster)
	s.run("undo", "--db", "0", "--to", "before-flush", "--yes", "--timeout", patience.String())
	s.checkWithRedisCLI(keys)
}

func (s *ringraftSystem) checkSentinels() {
	c := open(s.t, s.access().connect(patience))
	eventually(s.t, "a write succeeds", func() error { return c.SAdd(s.t.Context(), "set", "member").Err() })
	readFromReplica(s.t, s.access(), "set")
}

// keepLastingKeys deletes the keys that would expire, and counts the others.
func (s *ringraftSystem) keepLastingKeys() (count int) {
	const script = `
		local lasting = 0
		for _, key in ipairs(KEYS) do
			if redis.call('ttl', key) == -1 then lasting = lasting + 1 else redis.call('del', key) end
		end
		return lasting`
	c := open(s.t, s.nodes[0].connect(s.admin))
	eventually(s.t, "the keys are counted", func() error {
		keys, err := c.Keys(s.t.Context(), "*").Result()
		if err == nil {
			count, err = c.Eval(s.t.Context(), script, keys).Int()
		}
		return err
	})
	return count
}

// flushEachMaster takes one after the other, as redis-py does.
func (s *ringraftSystem) flushEachMaster() error {
	c := s.access().connectToCluster(patience)
	defer c.Close()
	var turn sync.Mutex
	return c.ForEachMaster(s.t.Context(), func(ctx context.Context, master *redis.Client) error {
		turn.Lock()
		defer turn.Unlock()
		return master.FlushAll(ctx).Err()
	})
}

// checkWithRedisCLI waits for a moment in which no leader moves.
func (f *fleet) checkWithRedisCLI(keys int) {
	eventually(f.t, "redis-cli finds each key and slot once", func() error {
		out, err := tryTool(f.t, "redis-cli", "", "--tls", "--cacert", f.admin.caFile, "-a", f.admin.password, "--cluster", "check", f.nodes[0].cluster)
		for _, want := range []string{fmt.Sprintf("[OK] %d keys in", keys), "All nodes agree", "All 16384 slots covered"} {
			if !strings.Contains(out, want) {
				return fmt.Errorf("no %q in %s (%v)", want, out, err)
			}
		}
		return err
	})
}
