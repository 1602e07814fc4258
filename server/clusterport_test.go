package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
	"github.com/ringraft/ringraft/integration/testkit/oracle"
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
		WATCH b; MULTI; INCR a; EXEC; SELECT 0; SELECT 1; SELECT 99; SELECT x; SWAPDB 0 1; MOVE a 1; COPY a {a}3 DB 1; COPY a {a}3 DB 0
		ASKING; ASKING 1; READONLY; INCR a; READWRITE; DBSIZE; CONFIG GET cluster-enabled
		SET b 1; CLUSTER KEYSLOT b; CLUSTER COUNTKEYSINSLOT 15495; CLUSTER COUNTKEYSINSLOT 15494; CLUSTER COUNTKEYSINSLOT 16384
		CLUSTER COUNTKEYSINSLOT x; CLUSTER GETKEYSINSLOT 3300 5; CLUSTER GETKEYSINSLOT 3300 0; CLUSTER GETKEYSINSLOT 3300 -1
		MULTI; DEL b; SET {b}1 1; CLUSTER GETKEYSINSLOT 3300 5; SET {b}2 1; CLUSTER COUNTKEYSINSLOT 3300; DBSIZE; EXEC
		MULTI; SET a 1; SPUBLISH b 1; EXEC
		CLUSTER GETKEYSINSLOT 16383 1; CLUSTER GETKEYSINSLOT 1; CLUSTER REPLICAS nobody; FUNCTION DELETE none; FLUSHALL; DBSIZE`
	compare := compareWithRedisCluster(t, Config{RedisCluster: anyPort})
	for command := range strings.SplitSeq(strings.ReplaceAll(commands, "\n", ";"), ";") {
		compare(strings.Fields(command)...)
	}
}

func TestScriptsInARangeAnswerLikeRedisCluster(t *testing.T) {
	t.Parallel()
	const commands = `SELECT 0; SELECT 1; MOVE a 1; COPY a {a}1 DB 1; COPY a {a}1 DB 0; INCR {a}2; INCR b; MGET a {a}1; MGET a b; SORT {a}3 STORE b;
		SPUBLISH a 1; SPUBLISH b 1; PUBLISH b 1; PUBSUB SHARDNUMSUB b; DBSIZE; KEYS b; CLUSTER COUNTKEYSINSLOT 15495; FLUSHDB`
	const body = "redis.call('set', 'a', 1) return redis.pcall(unpack(ARGV))"
	ports := cluster.ReservePorts(t)
	compare := compareWithRedisCluster(t, Config{Groups: 1, RedisCluster: fmt.Sprint(ports.Address(1), "-", ports.Base+2)})
	calls := [][]string{{"EVAL", body, "1", "b"}, {"EVAL", "#!lua\nreturn redis.pcall(unpack(ARGV))", "1", "b"}}
	for i, flag := range []string{"allow-oom", "allow-cross-slot-keys", "no-cluster"} {
		name := fmt.Sprint("f", i)
		compare("FUNCTION", "LOAD", fmt.Sprintf("#!lua name=%s\nredis.register_function{function_name=%[1]q, flags={%q}, callback=function(_, ARGV) %s end}", name, flag, body))
		calls = append(calls, []string{"FCALL", name, "1", "a"}, []string{"EVAL", "#!lua flags=" + flag + "\n" + body, "0"})
	}
	for _, call := range calls {
		for command := range strings.SplitSeq(commands, ";") {
			compare(slices.Concat(call, strings.Fields(command))...)
		}
		compare("MULTI")
		compare(slices.Concat(call, []string{"SELECT", "1"})...)
		compare("EXEC")
	}
}

// compareWithRedisCluster returns a function that sends a command to the first cluster port of a node, and to Redis.
func compareWithRedisCluster(t *testing.T, cfg Config) func(words ...string) {
	theirs := startClusterOracle(t)
	node, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { node.Close() })
	if err := node.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	ours, err := redis.Dial("tcp", node.RedisCluster())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ours.Close() })
	return func(words ...string) {
		args := redis.Args{}.AddFlat(words[1:])
		got := fmt.Sprint(ours.Do(words[0], args...))
		want := fmt.Sprint(theirs.Do(words[0], args...))
		if got != want {
			t.Errorf("%q: got %s, want %s", words, got, want)
		}
	}
}
