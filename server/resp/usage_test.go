package resp

import (
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
)

// TestInfoCounts what was asked, found and refused, whichever way the answer took.
func TestInfoCounts(t *testing.T) {
	t.Parallel()
	for name, look := range map[string]func(op.Lookup) bool{"served": nil, "looked up": func(op.Lookup) bool { return true }} {
		node := newTestNode(t)
		node.look = look
		server, addr := startServer(t, ServerConfig{Node: node})
		gone, c := dial(t, addr), dial(t, addr)
		c.want("SET k v", "+OK")
		gone.want("GET k", "v")
		gone.want("QUIT", "+OK")
		gone.ended()
		c.want("GET k", "v")
		c.want("GET missing", "nil")
		c.want("INCR k", "-ERR value is not an integer or out of range")
		c.want("INCR", "-ERR wrong number of arguments for 'incr' command")
		c.want("EVALSHA 0 0", "-NOSCRIPT No matching script. Please use EVAL.")
		info := c.do("INFO all")
		for _, want := range []string{
			"keyspace_hits:2\r\n", "keyspace_misses:1\r\n", "total_error_replies:3\r\n",
			"cmdstat_get:calls=3,usec=", "cmdstat_incr:calls=1,usec=", ",rejected_calls=1,failed_calls=1\r\n",
			"errorstat_ERR:count=2\r\n", "errorstat_NOSCRIPT:count=1\r\n",
			"latency_percentiles_usec_set:p50=", "evicted_keys:0\r\n", "maxmemory:", "used_cpu_user:", "db0:keys=1,",
		} {
			if !strings.Contains(info, want) {
				t.Errorf("%s: INFO all has no %q:\n%s", name, want, info)
			}
		}
		c.want("CONFIG RESETSTAT", "+OK")
		if info := c.do("INFO all"); !strings.Contains(info, "keyspace_hits:0\r\n") || strings.Contains(info, "cmdstat_get") {
			t.Errorf("%s: after CONFIG RESETSTAT:\n%s", name, info)
		}
		for command, counts := range server.Usage {
			if calls := counts.Calls.Load(); command == "get" && calls != 3 {
				t.Errorf("%s: the metrics have %d calls of GET after the reset, want 3", name, calls)
			}
		}
		if info := c.do("INFO"); strings.Contains(info, "cmdstat") || !strings.Contains(info, "# Errorstats") {
			t.Errorf("%s: INFO without arguments:\n%s", name, info)
		}
	}
}

func TestTheSlowLogKeepsWhatTookLong(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	c.want("SLOWLOG GET", "[]")
	c.want("CONFIG SET slowlog-log-slower-than 0 slowlog-max-len 2", "+OK")
	c.want("SLOWLOG RESET", "+OK")
	c.want("CLIENT SETNAME me", "+OK")
	c.want("SET k "+strings.Repeat("v", 130), "+OK")
	c.want("DEL"+strings.Repeat(" k", 40), ":1")
	c.want("CONFIG SET slowlog-log-slower-than -1", "+OK")
	c.want("SLOWLOG LEN", ":2")
	got := c.do("SLOWLOG GET -1")
	// On a busy machine, a last word tells where the time went.
	for _, want := range []string{"[del" + strings.Repeat(" k", 30) + " ... (10 more arguments)", "[set k " + strings.Repeat("v", 128) + "... (2 more bytes)", "] " + c.conn.LocalAddr().String() + " me]"} {
		if !strings.Contains(got, want) {
			t.Errorf("SLOWLOG GET: %s, want %s in it", got, want)
		}
	}
	if got := c.do("SLOWLOG GET 1"); strings.Contains(got, "set k") {
		t.Errorf("SLOWLOG GET 1: %s", got)
	}
	c.want("SLOWLOG GET x", "-ERR count should be greater than or equal to -1")
	c.want("CONFIG SET slowlog-max-len 1", "+OK")
	c.want("SLOWLOG LEN", ":1")
}

// TestTheSlowLogTellsWhereTheTimeWent, also if several commands or operations share an entry.
func TestTheSlowLogTellsWhereTheTimeWent(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	node.slow = clusterop.Stages{Log: time.Hour.Microseconds(), Apply: 2}.Encode()
	c := connect(t, node)
	c.want("CONFIG SET slowlog-log-slower-than 0", "+OK")
	c.want("SET k v", "+OK")
	c.want("MSETNX a 1 {a}b 2", ":1")
	c.want("GET k", "v")
	for name, want := range map[string]bool{"set k v": true, "msetnx a 1 {a}b 2": true, "get k": false} {
		got := c.do("SLOWLOG GET -1")
		if !strings.Contains(got, "["+name) || strings.Contains(got, "["+name+" ... (waited 0 µs, log 3600000000 µs, applied 2 µs)]") != want {
			t.Errorf("%s: want the stages: %v, in %s", name, want, got)
		}
	}
}

func TestClientListTellsOfTransactions(t *testing.T) {
	t.Parallel()
	_, addr := startServer(t, ServerConfig{Node: newTestNode(t)})
	c, other := dial(t, addr), dial(t, addr)
	c.want("WATCH a b", "+OK")
	c.want("MULTI", "+OK")
	c.want("SET k v", "+QUEUED")
	list := other.do("CLIENT LIST ID 1")
	for _, want := range []string{"flags=x ", "multi=1 ", "watch=2 ", "cmd=set ", "fd="} {
		if !strings.Contains(list, want) {
			t.Errorf("CLIENT LIST: %s, want %s", list, want)
		}
	}
	c.want("EXEC", "[+OK]")
	if list := other.do("CLIENT LIST ID 1"); !strings.Contains(list, "flags=N ") || !strings.Contains(list, "multi=-1 watch=0 ") {
		t.Errorf("CLIENT LIST after EXEC: %s", list)
	}
}
