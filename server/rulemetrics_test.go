package server

import (
	"errors"
	"fmt"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/rule"
)

func TestCountersOfRulesDoNotJumpWhenGroupsMove(t *testing.T) {
	t.Parallel()
	replica := func(group uint64, role string, count uint64) clusterop.ReplicaStatus {
		return clusterop.ReplicaStatus{Group: group, Role: role, Rules: &clusterop.RuleReport{Rules: []rule.Status{
			{Rule: rule.Rule{Prefix: "a"}, Usage: rule.Usage{Keys: 1, Hits: count, Evicted: count}},
		}}}
	}
	var totals ruleTotals
	for _, step := range []struct {
		name     string
		replicas []clusterop.ReplicaStatus
		want     rule.Usage
	}{
		{"start", []clusterop.ReplicaStatus{replica(1, "leader", 10), replica(2, "follower", 100)}, rule.Usage{Keys: 1, Hits: 110, Evicted: 10}},
		{"it leads both", []clusterop.ReplicaStatus{replica(1, "leader", 10), replica(2, "leader", 101)}, rule.Usage{Keys: 2, Hits: 111, Evicted: 11}},
		{"a replica leaves", []clusterop.ReplicaStatus{replica(1, "leader", 10)}, rule.Usage{Keys: 1, Hits: 111, Evicted: 11}},
		{"a replica starts again", []clusterop.ReplicaStatus{replica(1, "follower", 2)}, rule.Usage{Hits: 113, Evicted: 11}},
	} {
		if got := totals.update(func() clusterop.NodeStatus { return clusterop.NodeStatus{Replicas: step.replicas} })["a"].Usage; got != step.want {
			t.Errorf("%s: %+v, want %+v", step.name, got, step.want)
		}
	}
}

// makeRule adds a rule with a quota, and waits until all groups have it.
func makeRule(t *testing.T, c *client.Client, nodes ...*Node) {
	t.Helper()
	if err := c.SetRule(t.Context(), rule.Rule{Prefix: "jobs:", Evict: "never", MaxBytes: 64 << 20}, false); err != nil {
		t.Fatal(err)
	}
	awaitSums(t, nodes, map[string]float64{`rule_quota_bytes{rule="jobs:"}`: 64 << 20})
}

// lookAt opens a key in the dashboard, which is no hit.
func lookAt(t *testing.T, n *Node, key string) {
	t.Helper()
	out := httptest.NewRecorder()
	n.newDashboard().ServeHTTP(out, httptest.NewRequestWithContext(access.With(t.Context(), access.System), "GET", "/value?key="+key, nil))
	if out.Code != 200 {
		t.Fatal(out.Code, out.Body)
	}
}

func TestNodesTogetherReportEachRuleOnce(t *testing.T) {
	t.Parallel()
	cluster := NewLocal(t, LocalConfig{Nodes: 3})
	c, err := client.New(t.Context(), client.Config{Endpoints: cluster.Endpoints(), AttemptTimeout: localPatience})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	makeRule(t, c, cluster.runningLocked()...)
	for i := range 10 {
		key := "jobs:" + strconv.Itoa(i)
		_, set := c.Set(t.Context(), key, nil)
		_, hit := c.Get(t.Context(), key)
		if _, miss := c.Get(t.Context(), key+"x"); set != nil || hit != nil || !errors.Is(miss, client.ErrNotFound) {
			t.Fatal(set, hit, miss)
		}
		lookAt(t, cluster.runningLocked()[i%3], key)
	}
	text := awaitSums(t, cluster.runningLocked(), map[string]float64{
		`rule_keys{rule="jobs:"}`: 10, `rule_hits_total{rule="jobs:"}`: 10, `rule_misses_total{rule="jobs:"}`: 10, `rule_keys{rule="(default)"}`: 0,
	})
	if got := sumOfSeries(t, text, `rule_quota_used_ratio{policy="noeviction",rule="jobs:"}`); got <= 0 || got > 0.01 {
		t.Errorf("the rule uses %v of its quota, want a little", got)
	}
}

// One of the four nodes has no replica.
func TestEveryNodeShowsAHighDatabase(t *testing.T) {
	t.Parallel()
	cluster := NewLocal(t, LocalConfig{Nodes: 4, Groups: 1})
	c, err := client.New(t.Context(), client.Config{Endpoints: cluster.Endpoints(), AttemptTimeout: localPatience})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	err = errors.Join(direct.Of(c).SetConfig(t.Context(), "databases", "300"), c.SetRule(t.Context(), rule.Rule{Prefix: string(database.Prefix(200))}, false))
	if err != nil {
		t.Fatal(err)
	}
	for i, address := range cluster.Redis() {
		conn, err := redis.Dial("tcp", address, redis.DialDatabase(200))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		_, err = conn.Do("SET", i, "v")
		size, _ := redis.Int(conn.Do("DBSIZE"))
		info, _ := redis.String(conn.Do("INFO", "keyspace"))
		if size != i+1 || !strings.Contains(info, fmt.Sprint("db200:keys=", i+1)) {
			t.Errorf("node %d: %v, DBSIZE %d, %q; want %d keys", i+1, err, size, info, i+1)
		}
	}
	awaitSums(t, cluster.runningLocked(), map[string]float64{`rule_keys{rule="(database 200)"}`: 4})
	nodes, err := direct.Of(c).Status(t.Context())
	if got := newDashboardMemory(cluster.runningLocked()[0].Map(), nodes).Databases; len(got) != 300 || got[200] != 4 {
		t.Errorf("the dashboard has %v, %v; want 4 keys in database 200 of 300", got, err)
	}
}
