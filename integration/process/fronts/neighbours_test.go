package fronts

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"syscall"
	"testing"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/rule"
)

// sharedCache is a full node. The neighbour in database 1 has the oldest keys, and the prefix big: has the others.
type sharedCache struct {
	*livecluster.Cluster
	t                 *testing.T
	neighbour, tenant *redisconn.Conn
}

const neighbourKeys = 110

func mebibytes(n int) string { return strings.Repeat("v", n*mib) }

func startSharedCache(t *testing.T) sharedCache {
	c := sharedCache{t: t, Cluster: livecluster.New(t, 1, "--memory", "384MiB", "--resp-mode", "standalone", "--groups", "1", "--maxmemory-policy", "allkeys-lru")}
	n := c.Nodes[0]
	n.HTTP = livecluster.FreeAddresses(t, 1)[0]
	n.Args = append(n.Args, "--http", n.HTTP)
	c.StartAll()
	for _, r := range []rule.Rule{
		{Prefix: "small:", MaxBytes: 8 * mib}, {Prefix: "big:", MaxBytes: 77 * mib}, {Prefix: "kept:", Evict: "never", MaxBytes: 44 * mib},
	} {
		if err := c.Client.SetRule(t.Context(), r, true); err != nil {
			t.Fatal(err)
		}
	}
	c.neighbour = redisconn.Dial(t, n.RESP)
	c.tenant = redisconn.Dial(t, n.RESP)
	c.neighbour.MustReply(t, "SELECT", "1")
	for _, key := range names("", neighbourKeys) {
		c.neighbour.MustReply(t, "SET", key, mebibytes(1))
	}
	c.want("+OK", "SET", "kept:old", mebibytes(8))
	c.fill()
	return c
}

func (c sharedCache) fill() {
	for _, key := range names("big:", 76) {
		c.want("+OK", "SET", key, mebibytes(1))
	}
}

// want sends a command of the tenant, after which the neighbour must have all its keys.
func (c sharedCache) want(reply string, command ...string) {
	c.t.Helper()
	if err := expect(c.tenant, reply, command...); err != nil {
		c.t.Fatal(err)
	}
	if err := expect(c.neighbour, fmt.Sprintf(":%d\r", neighbourKeys), "DBSIZE"); err != nil {
		c.t.Fatalf("after %s: %v", command[0], err)
	}
}

func TestARefusedWriteEvictsNothing(t *testing.T) {
	t.Parallel()
	c := startSharedCache(t)
	keys := c.tenant.Must(t, "DBSIZE")
	long := mebibytes(40)
	for _, command := range [][]string{
		{"SET", "small:a", long},
		{"SET", "small:a", mebibytes(23)}, // only its draft lacks memory
		{"SET", "kept:a", strings.Repeat("\x00", 40*mib)},
		{"RPUSH", "small:a", mebibytes(20)},
		{"MSET", "big:a", long, "small:a", mebibytes(9)},
		{"SET", "small:a", long, "NX"},
		{"SET", "kept:old", mebibytes(45), "XX"},
		{"EVAL", "return redis.call('set', KEYS[1], ARGV[1])", "1", "small:a", mebibytes(17)},
	} {
		c.want("-OOM", command...)
	}
	c.want("+OK", "MULTI")
	c.want("+QUEUED", "SET", "big:a", long)
	c.want("+QUEUED", "SET", "small:a", mebibytes(9))
	c.want("-OOM", "EXEC")

	var txn client.Txn
	var sets []string
	for _, key := range names("small:", 40) {
		txn.Then = append(txn.Then, client.SetOp(key, []byte(mebibytes(1))))
		sets = append(sets, fmt.Sprintf(`{"set":{"key":%q,"value":"%s"}}`, key, mebibytes(1)))
	}
	if _, err := c.Client.Txn(t.Context(), txn); err == nil || !strings.Contains(err.Error(), "quota") {
		t.Errorf("native: %v, want the quota's refusal", err)
	}
	c.want(keys, "DBSIZE")
	_, answer, _ := livecluster.RequestHTTP(t, c.Nodes[0].HTTP, http.MethodPost, "/-/transactions", `{"then":[`+strings.Join(sets, ",")+`]}`)
	if !strings.Contains(answer, "quota") {
		t.Errorf("HTTP: %s, want the quota's refusal", answer)
	}
	c.want(keys, "DBSIZE")

	c.neighbour.MustReply(t, "CONFIG", "SET", "requirepass", adminPassword)
	c.neighbour.MustReply(t, "ACL", "SETUSER", "blog", "on", ">"+adminPassword, "~big:*", "+@all", "-append")
	c.want("+OK", "AUTH", "blog", adminPassword)
	c.want("-NOPERM", "SET", "other", long)
	c.want("-NOPERM", "APPEND", "big:a", long)
	c.want("+OK", "MULTI")
	c.want("+QUEUED", "SET", "big:a", long)
	c.want("-NOPERM", "SET", "other", "v")
	c.want("-EXECABORT", "EXEC")
	c.want("+OK", "AUTH", adminPassword)
	c.want(keys, "DBSIZE")
}

func TestALongValueEvictsTheKeysOfItsOwnRuleFirst(t *testing.T) {
	t.Parallel()
	c := startSharedCache(t)
	c.want("+OK", "SET", "big:a", mebibytes(23))
	c.want(":1", "DEL", "big:a")
	c.fill()
	long := "first" + mebibytes(40) + "last"
	c.want("+OK", "MULTI")
	c.want("+QUEUED", "SET", "big:a", long)
	c.want("*1\r\n+OK", "EXEC")
	c.want(redisconn.Bulk(long), "GET", "big:a")
}

func TestAFullNodeTakesLongWritesThatFitTheirQuota(t *testing.T) {
	t.Parallel()
	c := startSharedCache(t)
	c.tenant.MustReply(t, "MULTI")
	c.tenant.MustReply(t, "SET", "kept:new", mebibytes(40))
	c.tenant.MustReply(t, "DEL", "kept:old")
	c.tenant.MustReply(t, "EXEC")
	c.tenant.MustReply(t, "SET", "kept:new", strings.Repeat("w", 41*mib))
	c.tenant.MustReply(t, "SET", "kept:new", mebibytes(17)+strings.Repeat("\x00", 43*mib))
}

func TestNoQuotaRefusesALongRequestThatStoresNothing(t *testing.T) {
	t.Parallel()
	c := startSharedCache(t)
	long := mebibytes(45)
	for reply, command := range map[string][]string{
		"$-1": {"SET", "small:a", long, "XX"},
		":0":  {"SETNX", "kept:old", long},
		":7":  {"EVAL", "return 7", "1", "small:a", long},
	} {
		for _, key := range names("", 2*neighbourKeys) {
			c.neighbour.MustReply(t, "SET", key, mebibytes(1))
		}
		if err := expect(c.tenant, reply, command...); err != nil {
			t.Error(err)
		}
	}
}

func TestIdleConnectionsUseFreeMemoryUntilKeysNeedIt(t *testing.T) {
	t.Parallel()
	const count, always, keys = 3500, 1100, 66
	var files syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files); err != nil || files.Max < 2*count {
		t.Skipf("ulimit -n is %d: %v", files.Max, err)
	}
	n := livecluster.Start(t, 1, "--memory", "256MiB", "--groups", "1").Nodes[0]
	idle := make([]*redisconn.Conn, count)
	for i := range idle {
		idle[i] = redisconn.Dial(t, n.RESP)
	}
	idle[count-1].MustReply(t, "PING")
	for _, key := range names("", keys) {
		idle[0].MustReply(t, "SET", key, mebibytes(1))
	}
	if _, err := idle[count-1].Read(); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("the newest connection: %v, want a reset", err)
	}
	if err := expect(idle[always], fmt.Sprint(":", keys), "DBSIZE"); err != nil {
		t.Error(err)
	}
}
