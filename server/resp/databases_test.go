package resp

import (
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/rule"
	"github.com/ringraft/ringraft/transport/caller"
)

// transaction sends commands between MULTI and EXEC, and returns the answer to EXEC.
func (c *testClient) transaction(lines ...string) string {
	c.t.Helper()
	c.do("MULTI")
	for _, line := range lines {
		c.do(line)
	}
	return c.do("EXEC")
}

func TestSelectInATransactionHoldsForWhatFollows(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	got := c.transaction("SET {t}k zero", "SELECT 3", "SET {t}k three", "EVAL return(redis.call('get',KEYS[1])) 1 {t}k")
	if want := "[+OK +OK +OK three]"; got != want {
		t.Errorf("EXEC: %s, want %s", got, want)
	}
	c.want("GET {t}k", "three")
	c.want("EVAL redis.call('select',0);return(redis.call('get',KEYS[1])) 1 {t}k", "zero")
	c.want("GET {t}k", "three")

	c.do("WATCH {t}k")
	c.do("SET {t}k changed")
	if got := c.transaction("SELECT 0", "DEL {t}k"); got != "nil" {
		t.Errorf("EXEC after a watched key has changed: %s, want nil", got)
	}
	c.want("GET {t}k", "changed")
}

func TestErrorsNameAKeyAsItsClientDoes(t *testing.T) {
	t.Parallel()
	const (
		noGroup      = "-NOGROUP No such consumer group '@db1:g' for key name 'KEY'"
		noKeyOrGroup = "-NOGROUP No such key 'KEY' or consumer group '@db1:g'"
	)
	replies := map[string]string{
		"XINFO CONSUMERS KEY @db1:g":                      noGroup,
		"XGROUP SETID KEY @db1:g 0":                       noGroup,
		"XGROUP CREATECONSUMER KEY @db1:g c":              noGroup,
		"XGROUP DELCONSUMER KEY @db1:g c":                 noGroup,
		"XPENDING KEY @db1:g":                             noKeyOrGroup,
		"XCLAIM KEY @db1:g c 0 1-1":                       noKeyOrGroup,
		"XAUTOCLAIM KEY @db1:g c 0 0":                     noKeyOrGroup,
		"XREADGROUP GROUP @db1:g c STREAMS KEY >":         noKeyOrGroup + " in XREADGROUP with GROUP option",
		"XREADGROUP GROUP @db1:g c BLOCK 1 STREAMS KEY >": noKeyOrGroup + " in XREADGROUP with GROUP option",
	}
	c := connect(t, newTestNode(t))
	for _, tc := range []struct{ db, key string }{{"1", "s"}, {"12", "@db1:s"}, {"0", "s"}} {
		c.want("SELECT "+tc.db, "+OK")
		c.do("XADD " + tc.key + " * f v")
		for line, want := range replies {
			line = strings.ReplaceAll(line, "KEY", tc.key)
			want = strings.ReplaceAll(want, "KEY", tc.key)
			c.want(line, want)
			if got := c.transaction(line); got != "["+want+"]" {
				t.Errorf("%s in a transaction: %s, want %s", line, got, want)
			}
			if !strings.Contains(line, "BLOCK") { // scripts cannot block
				c.want("EVAL return(redis.pcall(unpack(ARGV))) 0 "+line, want)
			}
		}
	}
}

func TestNothingRunsIfACommandCannotDoWhatRedisDoes(t *testing.T) {
	t.Parallel()
	c := connect(t, newTestNode(t))
	c.do("SETRANGE full 1048575 x")
	for _, line := range []string{
		"SELECT 16", "SELECT x", "SWAPDB 0 1", "CLIENT PAUSE 10", "ACL NONSENSE", "SCRIPT LOAD", "CLIENT TRACKING ON",
		"SET " + strings.Repeat("k", 40_000) + " v", "SETRANGE big 100000000 x", "SETBIT big 80000000 1", "APPEND full x", "LCS full full", "RPUSH list " + strings.Repeat("x", 1<<20+1),
		"EVAL return(string.rep('x',1e9)) 0", "EVAL pcall(redis.call,'swapdb',0,1) 0",
		"EVAL --" + strings.Repeat("x", 1<<20) + " 0",
	} {
		if got := c.transaction("SET before 1", line, "SET after 1", "GET after"); !strings.HasPrefix(got, "-EXECABORT") {
			t.Errorf("%.40s: EXEC answers %.200s, want EXECABORT", line, got)
		}
		c.want("DEL before after", ":0")
	}
	if got, want := c.transaction("LPUSH full x", "SET after 1"), "[-WRONGTYPE Operation against a key holding the wrong kind of value +OK]"; got != want {
		t.Errorf("after an error that Redis has too: %s, want %s", got, want)
	}
}

func TestCachingInATransactionTracksItsReads(t *testing.T) {
	t.Parallel()
	_, addr := startServer(t, ServerConfig{Node: newTestNode(t)})
	c, other := tracker(t, addr, " OPTIN"), dial(t, addr)
	other.do("SET k 1")
	if got := c.transaction("CLIENT CACHING YES", "GET k"); got != "[+OK 1]" {
		t.Fatalf("EXEC: %s", got)
	}
	other.do("SET k 2")
	c.gets("[invalidate [k]]")
}

func TestFlushesKeepWhatRulesProtect(t *testing.T) {
	t.Parallel()
	for flush, want := range map[string]string{"FLUSHALL": "[nil v nil v nil]", "FLUSHDB": "[nil v nil v v]"} {
		node := newTestNode(t)
		for _, r := range []rule.Rule{{Prefix: "job:", NoFlush: true}, {Prefix: "job:log:"}, {Prefix: "@db1:", NoFlush: true}} {
			if res := within(t, node.Node).Do(t.Context(), clusterop.SetRule{Rule: r}, caller.Options{User: access.System}); res.Err != nil {
				t.Fatal(res.Err)
			}
		}
		c := connect(t, node)
		c.want(`MSET  v job:1 v job:log:1 v`, "+OK")
		c.want("EVAL redis.call('select',1)redis.call('set','k','v')redis.call('select',2)return(redis.call('set','job:1','v')) 0", "+OK")
		c.want(flush, "+OK")
		c.want("EVAL local\tc,a=redis.call;a=c('mget','','job:1','job:log:1')c('select',1)a[4]=c('get','k')c('select',2)a[5]=c('get','job:1')return(a) 0", want)
	}
}

func TestDatabase0CannotNameTheKeysOfAnother(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	node.look = func(op.Lookup) bool { return true } // for bursts of reads
	zero, one := connect(t, node), connect(t, node)
	one.want("SELECT 1", "+OK")
	one.want("MSET token private @db1:token other", "+OK")
	zero.want("RPUSH list token", ":1")
	zero.want("GEOADD places 1 1 here", ":1")
	const refusal = "has the prefix of database 1"
	for _, line := range []string{
		"GET @db1:token", "MGET list @db1:token", "SET @db1:token forged", "DEL @db1:token", "RENAME list @db1:token", "WATCH @db1:token",
		"SORT list BY nosort GET @db1:*", "SORT list ALPHA STORE @db1:token", "GEORADIUS places 1 1 1 km STORE @db1:token",
		"ZUNIONSTORE to 1 @db1:token", "BLPOP @db1:token 1", "XREAD STREAMS @db1:token 0", "EVAL return(redis.call('get',KEYS[1])) 1 @db1:token",
	} {
		if got := zero.do(line); !strings.Contains(got, refusal) {
			t.Errorf("%s: %s", line, got)
		}
	}
	for _, line := range []string{"MOVE @db1:token 0", "COPY token @db1:token DB 0 REPLACE"} {
		if got := one.do(line); !strings.Contains(got, refusal) {
			t.Errorf("%s in database 1: %s", line, got)
		}
	}
	zero.want("MSET @db0:k @db1:token @db16:k v @db1 v", "+OK")
	zero.want("PUBLISH @db1:channel m", ":0")
	one.want("MGET token @db1:token", "[private other]")
}
