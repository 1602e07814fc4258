package server

import (
	"errors"
	"fmt"
	"testing"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
	"github.com/ringraft/ringraft/placement/portrange"
)

func TestBadRangesOfClusterPortsAreRefused(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ listened, advertised, field string }{
		{"127.0.0.1:7003-7000", "", "RedisCluster"},
		{"0.0.0.0:7000-7003", "", "RedisCluster"},
		{"127.0.0.1:7000-7003", "cache:8000-8002", "AdvertiseRedisCluster"},
		{"127.0.0.1:7000", "cache:8000-8002", "AdvertiseRedisCluster"},
		{"127.0.0.1:7000-7003", "cache:65533", "AdvertiseRedisCluster"},
	} {
		_, err := Config{RedisCluster: tc.listened, AdvertiseRedisCluster: tc.advertised}.withDefaults()
		refusal, _ := errors.AsType[*ConfigError](err)
		if refusal == nil || refusal.Field != tc.field {
			t.Errorf("%v: %v", tc, err)
		}
	}
}

func TestANodeUsesItsSavedClusterPorts(t *testing.T) {
	t.Parallel()
	ports := cluster.ReservePorts(t)
	cfg := Config{
		ID: "n1", Data: t.TempDir(), Peer: ports.Address(9), Init: []Member{{ID: "n1", Peer: ports.Address(9)}}, Groups: 1,
		RedisCluster: fmt.Sprint(ports.Address(1), "-", ports.Base+3), AdvertiseRedisCluster: "cache:8000-8002",
	}
	for _, want := range []string{"MOVED 15495 cache:8000", "MOVED 15495 cache:8002"} {
		node, err := New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer node.Close()
		readyErr := node.Ready(t.Context())
		conn, err := redis.Dial("tcp", ports.Address(2))
		if readyErr != nil || err != nil {
			t.Fatal(readyErr, err)
		}
		for err == nil || len(node.settings.last().ClusterPorts) == 0 { // any port serves a group without a leader
			_, err = conn.Do("GET", "a")
		}
		if err.Error() != want {
			t.Errorf("an unused port answers %v, want %s", err, want)
		}
		err = errors.Join(conn.Close(), node.settings.saveClusterPorts(portrange.Table{0, 0, 1}), node.Close())
		if err != nil {
			t.Fatal(err)
		}
	}
}
