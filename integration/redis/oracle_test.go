package redis

import (
	"bufio"
	_ "embed"
	"fmt"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/oracle"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
)

//go:embed testdata/redis.txt
var redisCommands string

// TestRedisAnswersAreThoseOfRedis sends the same commands to a Redis server and to a
// node, and compares the answers byte for byte, except times to live: in RESP2, and again in RESP3.
func TestRedisAnswersAreThoseOfRedis(t *testing.T) {
	t.Parallel()
	theirs, address := startRedisServer(t), livecluster.Start(t, 1, "--replicas", "1").Nodes[0].RESP
	compareAnswers(t, redisconn.Dial(t, address), theirs)
	ours := redisconn.Dial(t, address)
	for _, c := range []*redisconn.Conn{ours, theirs} {
		for _, line := range []string{"RESET", "FLUSHALL", "FUNCTION FLUSH", "HELLO 3"} {
			c.Must(t, strings.Fields(line)...)
		}
	}
	compareAnswers(t, ours, theirs)
}

func compareAnswers(t *testing.T, ours, theirs *redisconn.Conn) {
	t.Helper()
	lines := bufio.NewScanner(strings.NewReader(redisCommands))
	number, compared := 0, 0
	var early []string // messages that the client got before the reply to its own PUBLISH. Redis sends them behind it
	for lines.Scan() {
		number++
		switch line := lines.Text(); {
		case line == "# the same in RESP3":
			theirs.Must(t, "HELLO", "3")
			ours.Must(t, "HELLO", "3")
		case line == "# one more answer" && len(early) > 0:
			if want, err := theirs.Read(); err != nil || early[0] != want {
				t.Errorf("line %d: %q; Redis answers %q, %v", number, early[0], want, err)
			}
			early = early[1:]
		case line == "# one more answer":
			got, err := ours.Read()
			if want, failed := theirs.Read(); err != nil || failed != nil || got != want {
				t.Errorf("line %d: %q, %v; Redis answers %q, %v", number, got, err, want, failed)
			}
		case line == "" || line[0] == '#':
		default:
			args := redisconn.SplitLine(t, line)
			got, want := ours.Must(t, args...), theirs.Must(t, args...)
			for publishedMessage.MatchString(got) {
				early = append(early, got)
				got, _ = ours.Read() // after an error, it differs from the reply of Redis
			}
			if args[0] == "TTL" || args[0] == "EXEC" || strings.Contains(line, `\"ttl\"`) {
				got, want = roundTTLs(got), roundTTLs(want)
			}
			if line == "ROLE" { // without a replica, Redis does not count its offset
				got = positiveOffset.ReplaceAllString(got, ":0\r")
			}
			if got != want {
				t.Errorf("line %d, %s: %q, Redis answers %q", number, line, got, want)
			}
			compared++
		}
	}
	if compared < 3000 {
		t.Errorf("%d commands were compared, want 3000", compared)
	}
}

var publishedMessage = regexp.MustCompile(`^>\d\r\n\$\d\r\n[ps]?message\r`)

var positiveOffset = regexp.MustCompile(`:[1-9]\d*\r`)

var largeNumber = regexp.MustCompile(`(?m)^:\d{4,6}\r$`)

// roundTTLs rounds large numbers to multiples of 10,000. A time to live gets shorter while the test runs.
func roundTTLs(answer string) string {
	return largeNumber.ReplaceAllStringFunc(answer, func(line string) string {
		seconds, _ := strconv.Atoi(line[1 : len(line)-1]) // it has only digits
		return fmt.Sprintf(":%d\r", (seconds+5000)/10_000*10_000)
	})
}

// TestRedisDifferences: what a Redis server answers otherwise, as docs/reference/redis-commands.md says.
func TestRedisDifferences(t *testing.T) {
	t.Parallel()
	c := redisconn.Dial(t, livecluster.Start(t, 1, "--replicas", "1").Nodes[0].RESP)
	for _, tc := range []struct{ line, want string }{
		{"SWAPDB 0 1", "-ERR SWAPDB is not supported"},
		{"SELECT 1", "+OK"},
		{"SET k v", "+OK"},
		{"SELECT 0", "+OK"},
		{"GET @db1:k", "-ERR key: has the prefix of database 1"},
		{"KEYS *", "*0"},
		{"DBSIZE", ":0"},
		{"RPUSH l a", ":1"},
		{"LSET l 4294967296 x", "-ERR index out of range"}, // Redis 7.2 cuts the index to 32 bits
		{"LSET l -9223372036854775808 x", "-ERR index out of range"},
		{"FUNCTION DUMP", "$10\r\n\n\x00"}, // the format of Redis 7.0
		{"LOLWUT", "-ERR unknown command 'LOLWUT'"},
		{"SET k v PXAT 9223372036854775807", "+OK"},
		{"TTL k", ":922337"}, // 292 years
		{"SETRANGE k 16777215 x", ":16777216"},
		{"SET k v", "+OK"},
		{"SET k w IFEQ x", "$-1"},
		{"SET k w IFEQ v", "+OK"},
		{"SET k x IFNE v GET", "$1\r\nw"},
		{"SET k y IFNE w", "+OK"},
		{"GET k", "$1\r\ny"},
		{"SET k y IFEQ v NX", "-ERR syntax error"},
		{"OBJECT IDLETIME k", ":0"},
		{"MEMORY USAGE k", ":66"},
		{"WAIT 1 1000", ":0"},
		{"PEXPIREAT k 4102450000000", ":1"},
		{"PEXPIRETIME k", ":41024"}, // and not to the millisecond
		{"READMODE", "$5\r\nfresh"},
		{"READMODE linearizable", "+OK"},
		{"GET k", "$1\r\ny"},
		{"READMODE bounded 100", "+OK"},
		{"READMODE", "$11\r\nbounded 100"},
		{"READMODE bounded 0", "-ERR READMODE bounded"},
		{"READMODE never", "-ERR READMODE is"},
		{"CLUSTER KEYSLOT foo{bar}", ":5061"},
		{"CLUSTER KEYSLOT 123456789", ":12739"},
		{"MULTI", "+OK"},
		{"SUBSCRIBE news", "-ERR Command not allowed inside a transaction"},
		{"EXEC", "-EXECABORT"},
		{"CONFIG SET max-value-bytes 4KiB", "+OK"},
		{"CONFIG SET nothing 1", "-ERR Unknown option"},
		{`EVAL "return loadstring" 0`, "-ERR user_script:1: Script attempted to access nonexistent global variable 'loadstring'"},
		{`EVAL "return coroutine" 0`, "-ERR user_script:1: Script attempted to access nonexistent global variable 'coroutine'"},
		{`EVAL "return 1 +" 0`, "-ERR Error compiling script (new function): user_script:1: syntax error near '<eof>'"},
		{`EVAL "return redis.call('swapdb', 0, 1)" 0`, "-ERR This Redis command is not allowed from script"},
		{`EVAL "return redis.call('lolwut')" 0`, "-ERR Unknown Redis command called from script"},
		{`EVAL "redis.call('set', 'partial', 1) return string.rep('x', 1e9)" 0`, "-ERR the script needs too much memory"},
		{`EXISTS partial`, ":0"},
	} {
		if got := c.Must(t, redisconn.SplitLine(t, tc.line)...); !strings.HasPrefix(got, tc.want) {
			t.Errorf("%s: %q, want %q", tc.line, got, tc.want)
		}
	}
}

// startRedisServer returns a connection to the oracle. Without one the test is skipped.
func startRedisServer(t *testing.T) *redisconn.Conn {
	t.Helper()
	path := oracle.Path(t)
	host, port, _ := strings.Cut(livecluster.FreeAddresses(t, 1)[0], ":")
	cluster.Run(t, exec.Command(path, "--bind", host, "--port", port, "--save", "", "--dir", t.TempDir()))
	return redisconn.Dial(t, host+":"+port)
}
