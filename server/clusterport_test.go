package server

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/internal/testkit/cluster"
	"github.com/ringraft/ringraft/internal/testkit/oracle"
)

// startClusterOracle returns a Redis Cluster of one master.
func startClusterOracle(t *testing.T) redis.Conn {
	bus := cluster.FreePort(t)
	conn := redis.NewConn(oracle.Start(t, "--cluster-enabled", "yes", "--bind", "127.0.0.1", "--cluster-port", bus), time.Minute, time.Minute)
	_, err := conn.Do("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
	for info := ""; err == nil && !strings.Contains(info, "state:ok"); time.Sleep(50 * time.Millisecond) {
		info, err = redis.String(conn.Do("CLUSTER", "INFO"))
	}
	if err != nil {
		t.Fatal(err)
	}
	return conn
}

func TestClusterPortAnswersLikeRedisCluster(t *testing.T) {
	t.Parallel()
	const commands = `SET a 1; MGET a b; MSET {a}1 1 {a}2 2; MSET a 1 b 2; DEL a b; EXISTS a {a}1; RENAME a b; COPY a b; SUNION a b
		ZUNIONSTORE a 1 b; ZUNION 2 a b; BLPOP a b 1; LMPOP 2 a b LEFT; XREAD STREAMS a b 0 0; BITOP AND a b; PFCOUNT a b; LCS a b
		SORT x STORE b; GEORADIUS x 0 0 1 m STORE b; EVAL return 2 a b; EVAL return 2 a {a}1; EVAL return 0; SSUBSCRIBE a b; SPUBLISH a 1
		WATCH a b; MULTI; SET a 2; SET b 2; EXEC; GET a; MULTI; MGET a b; EXEC; MULTI; INCR a; PING; INCR {a}1; EXEC
		WATCH b; MULTI; INCR a; EXEC; SELECT 0; SELECT 1; SELECT x; MOVE a 1; COPY a {a}3 DB 1; COPY a {a}3 DB 0
		ASKING; ASKING 1; READONLY; INCR a; READWRITE; DBSIZE; CONFIG GET cluster-enabled
		SET b 1; CLUSTER KEYSLOT b; CLUSTER COUNTKEYSINSLOT 15495; CLUSTER COUNTKEYSINSLOT 15494; CLUSTER COUNTKEYSINSLOT 16384
		CLUSTER COUNTKEYSINSLOT x; CLUSTER GETKEYSINSLOT 3300 5; CLUSTER GETKEYSINSLOT 3300 0; CLUSTER GETKEYSINSLOT 3300 -1
		CLUSTER GETKEYSINSLOT 16383 1; CLUSTER GETKEYSINSLOT 1; CLUSTER REPLICAS nobody; FUNCTION DELETE none; FLUSHALL; DBSIZE`
	theirs := startClusterOracle(t)
	node, err := New(Config{RedisCluster: anyPort})
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	if err := node.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	ours, err := redis.Dial("tcp", node.RedisCluster())
	if err != nil {
		t.Fatal(err)
	}
	defer ours.Close()
	for command := range strings.SplitSeq(strings.ReplaceAll(commands, "\n", ";"), ";") {
		words := strings.Fields(command)
		args := redis.Args{}.AddFlat(words[1:])
		got := fmt.Sprint(ours.Do(words[0], args...))
		want := fmt.Sprint(theirs.Do(words[0], args...))
		if got != want {
			t.Errorf("%s: got %s, want %s", command, got, want)
		}
	}
}
