package resp

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

func TestAFlushIsUndoneWithItsTransaction(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	c.want("MSET a 1 b 2", "+OK")
	for _, failing := range []string{"SETRANGE big 100000000 x", "CONFIG SET timeout 1"} {
		got := c.transaction("FLUSHALL", failing)
		if !strings.HasPrefix(got, "-EXECABORT") {
			t.Errorf("%s: got %s, want EXECABORT", failing, got)
		}
		c.want("MGET a b", "[1 2]")
	}
}

// TestAFlushInATransactionSplitsNoOtherOne, which writes an old and a new key after the flush has listed the keys.
func TestAFlushInATransactionSplitsNoOtherOne(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	other := connect(t, node)
	other.want("SET {t}old 1", "+OK")
	interfere := sync.OnceFunc(func() { other.want("MSET {t}old 2 {t}new 2", "+OK") })
	_, addr := startServer(t, ServerConfig{Node: node, Replicas: hookedReplicas{node.Shard.Replicas(), interfere}})
	got := dial(t, addr).transaction("FLUSHDB", "SET own 1")
	if got != "[+OK +OK]" {
		t.Errorf("got %s, want two OK", got)
	}
	other.want("KEYS *", "[own]")
}

func TestAFlushInATransactionGivesUpIfKeysKeepComing(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	other := connect(t, node)
	other.want("SET {t}old 1", "+OK")
	var created atomic.Int64
	create := func() { other.want(fmt.Sprint("SET {t}", created.Add(1), " 1"), "+OK") }
	_, addr := startServer(t, ServerConfig{Node: node, Replicas: hookedReplicas{node.Shard.Replicas(), create}})
	c := dial(t, addr)
	got := c.transaction("FLUSHDB", "PING")
	if !strings.HasPrefix(got, "-ERR transaction: cannot flush") {
		t.Errorf("got %s, want an error", got)
	}
	other.want("GET {t}old", "1")
	got = c.transaction("FLUSHDB")
	if got != "[+OK]" {
		t.Errorf("by itself: got %s, want OK", got)
	}
	other.want("DBSIZE", ":0")
}

// The pop has run in the pusher's transaction, which the flush must not take for its own.
func TestAFlushWorksAfterAPushHasServedItsClient(t *testing.T) {
	t.Parallel()
	_, address := startServer(t, ServerConfig{Node: newTestNode(t)})
	worker := dial(t, address)
	pusher := dial(t, address)
	for range 5 {
		worker.send("BLPOP jobs 0")
		for blocked := false; !blocked; {
			blocked = strings.Contains(pusher.do("INFO clients"), "blocked_clients:1")
		}
		pusher.want("SET k v", "+OK")
		pusher.want("RPUSH jobs a", ":1")
		if got := worker.read(); got != "[jobs a]" {
			t.Fatal(got)
		}
		worker.want("FLUSHDB", "+OK")
		pusher.want("EXISTS k", ":0")
	}
}
