package resp

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/op"
)

// countedCommands have the key K, by the type that they need there.
var countedCommands = map[string]string{
	"string": "GET K;STRLEN K;GETRANGE K 5 9;GETBIT K 99;BITCOUNT K;BITPOS K 1;BITFIELD_RO K GET u8 0;MGET K;MGET K missing string;EXISTS K;" +
		"EXISTS K missing hash;TOUCH K missing;TYPE K;TTL K;PEXPIRETIME K;DUMP K;OBJECT ENCODING K;MEMORY USAGE K;GETEX K;SET K 1 XX GET;" +
		"COPY K new REPLACE;BITOP OR new string K;PERSIST K",
	"hash":   "HGET K f;HGET K other;HGETALL K;HMGET K f other;HKEYS K;HLEN K;HEXISTS K other;HSCAN K 0;HRANDFIELD K;HDEL K other",
	"list":   "LRANGE K 0 -1;LRANGE K 7 9;LINDEX K 9;LLEN K;LPOS K x;SORT K",
	"set":    "SMEMBERS K;SISMEMBER K other;SMISMEMBER K other;SCARD K;SINTER set K;SUNIONSTORE new set K",
	"zset":   "ZSCORE K other;ZRANK K m;ZRANGE K 0 -1;ZCOUNT K 7 9;ZUNION 2 zset K;GEOPOS K other",
	"stream": "XLEN K;XRANGE K - +;XINFO STREAM K",
}

var (
	nodeCounts   = regexp.MustCompile(`(keyspace_\w+|total_error_replies|errorstat_\w+):\S+`)
	commandTimes = regexp.MustCompile(`usec\w*=[\d.]+,`)
)

// countsOf runs a pipeline, and returns what INFO has counted in all, and for the command with a name.
func (c *testClient) countsOf(name string, lines ...string) (counts []string) {
	c.want("CONFIG RESETSTAT", "+OK")
	c.send(lines...)
	c.readReplies(len(lines))
	for line := range strings.FieldsSeq(c.do("INFO stats errorstats commandstats")) {
		if nodeCounts.MatchString(line) || strings.HasPrefix(line, "cmdstat_"+name+":") {
			counts = append(counts, commandTimes.ReplaceAllString(line, ""))
		}
	}
	slices.Sort(counts)
	return counts
}

// TestEachWayCountsAsRedis, for a key of the right type, a missing one, and one of another type.
func TestEachWayCountsAsRedis(t *testing.T) {
	t.Parallel()
	for _, bursts := range []bool{false, true} {
		node := newTestNode(t)
		node.look = func(op.Lookup) bool { return bursts }
		c := connect(t, node)
		redis := dialOracle(t)
		compare := func(name string, lines ...string) {
			got := c.countsOf(name, lines...)
			want := redis.countsOf(name, lines...)
			if !slices.Equal(got, want) {
				t.Errorf("bursts %v, %q: %v, want %v", bursts, lines, got, want)
			}
		}
		compare("set", "SET string 1", "HSET hash f 1", "RPUSH list 1", "SADD set m", "ZADD zset 1 m", "XADD stream 1-1 f v")
		for kind, commands := range countedCommands {
			otherType := "list"
			if kind == otherType {
				otherType = "string"
			}
			for command := range strings.SplitSeq(commands, ";") {
				name := strings.ToLower(strings.Fields(command)[0])
				if slices.Contains([]string{"object", "memory", "xinfo"}, name) { // Redis counts their subcommands apart
					name = "exec"
				}
				for _, key := range []string{kind, "missing", otherType} {
					line := strings.Replace(command, " K", " "+key, 1)
					if name == "mget" && key == otherType { // a group reports such a key as missing
						continue
					}
					compare(name, line, line)
					compare(name, "SET new 1", line, "PERSIST "+key)
					compare(name, "MULTI", line, "EXEC")
					if key != otherType && line != "XINFO STREAM missing" { // Redis also counts the errors within a script
						compare("eval", "EVAL redis.pcall(unpack(ARGV)) 0 "+line)
						compare(name, "EVAL redis.pcall(unpack(ARGV)) 0 "+line)
					}
				}
			}
		}
		compare("incr", "MULTI", "EVAL redis.call('incr','a')redis.call('get','a')redis.call('incr','b') 0", "INCR a", "EXEC")
		compare("eval", "EVAL return{err=ARGV[1]} 0 Rate:limit#1", `EVAL return{err=ARGV[1].."\32reached"} 0 Rate:limit#1`)
		compare("get", "GET", "NOSUCH", "MULTI", "GET", "EXEC")
		compare("get", "SUBSCRIBE news", "GET string", "UNSUBSCRIBE")
	}
}

func TestTimeThatCommandsShareCountsOnce(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	c.want("CONFIG SET slowlog-log-slower-than 1", "+OK")
	c.want("CONFIG RESETSTAT", "+OK")
	c.want("SLOWLOG RESET", "+OK")
	lines := slices.Repeat([]string{"SET key value"}, 1000)
	began := time.Now()
	c.send(lines...)
	c.readReplies(len(lines))
	took := time.Since(began).Microseconds()

	var calls, counted int64
	_, stat, _ := strings.Cut(c.do("INFO commandstats"), "cmdstat_set:")
	_, err := fmt.Sscanf(stat, "calls=%d,usec=%d", &calls, &counted)
	if err != nil || calls != int64(len(lines)) || counted == 0 || counted > took {
		t.Errorf("%d calls count as %d µs, and have taken %d (%v)", calls, counted, took, err)
	}
	var logged int64
	entries := regexp.MustCompile(`:(\d+) \[set `).FindAllStringSubmatch(strings.ToLower(c.do("SLOWLOG GET -1")), -1)
	for _, entry := range entries {
		micros, _ := strconv.ParseInt(entry[1], 10, 64)
		logged += micros
	}
	if len(entries) == 0 || logged > took {
		t.Errorf("the slow log has %d entries with %d µs, of %d", len(entries), logged, took)
	}
}

// loadingNode is starting until it has been asked a number of times.
type loadingNode struct {
	*testNode
	refusals atomic.Int64
}

func (n *loadingNode) Starting() error {
	left := n.refusals.Add(-1)
	if left >= 0 {
		return errors.New("not yet")
	}
	return nil
}

func TestNoWriteRunsBehindLoading(t *testing.T) {
	t.Parallel()
	node := &loadingNode{testNode: newTestNode(t)}
	_, addr := startServer(t, ServerConfig{Node: node})
	for refusals, lines := range map[int64][]string{
		1: {"SET data 1", "LPUSH queue data", "INCR count"},
		2: {"MULTI", "SET data 1", "EXEC", "LPUSH queue data"},
		3: {"PING", "PING", "PING", "MULTI", "INCR count", "EXEC"},
	} {
		c := dial(t, addr)
		node.refusals.Store(refusals)
		c.send(lines...)
		replies := c.readReplies(len(lines))
		if replies[len(replies)-1] != "-LOADING not yet" {
			t.Errorf("%q: %q, want LOADING at the end", lines, replies)
		}
		dial(t, addr).want("EXISTS data queue count", ":0")
		c.want("SET later 1", "+OK")
	}
}

func TestBurstsOfReadsAreAdmittedLikeOtherCommands(t *testing.T) {
	t.Parallel()
	node := &loadingNode{testNode: newTestNode(t)}
	node.look = func(op.Lookup) bool { return true }
	c := connect(t, node)
	c.want("READMODE local", "+OK")
	node.refusals.Store(1 << 40)
	got := fmt.Sprint(c.countsOf("get", "GET k", "GET k", "HGETALL k"))
	const want = "[cmdstat_get:calls=0,rejected_calls=2,failed_calls=0 errorstat_LOADING:count=3 keyspace_hits:0 keyspace_misses:0 total_error_replies:3]"
	if got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
