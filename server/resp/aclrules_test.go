package resp

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/op"
)

// withAdministrator returns the connection of the first user, and the address.
func withAdministrator(t *testing.T) (admin *testClient, addr string) {
	node := newTestNode(t)
	node.look = func(op.Lookup) bool { return true }
	_, addr = startServer(t, ServerConfig{Node: node, Users: node.Users()})
	admin = dial(t, addr)
	admin.want("ACL SETUSER ops on nopass sanitize-payload ~* &* +@all", "+OK")
	admin.want("AUTH ops anything", "+OK")
	return admin, addr
}

func TestUserNamesHaveAnyVisibleCharacters(t *testing.T) {
	t.Parallel()
	admin, addr := withAdministrator(t)
	for _, name := range []string{"app:shop", "café"} {
		admin.want("ACL SETUSER "+name+" on nopass ~* +@all", "+OK")
		c := dial(t, addr)
		c.want("AUTH "+name+" anything", "+OK")
		c.want("ACL WHOAMI", name)
	}
	admin.wantPrefix("ACL SETUSER a\u202eb on", "-ERR")
}

func TestRulesAreEnforced(t *testing.T) {
	t.Parallel()
	admin, addr := withAdministrator(t)
	const script = "EVAL return(redis.pcall(unpack(ARGV))) 0 "
	secret, _ := access.NewSecret()
	for _, tt := range []struct{ rules, allowed, refused string }{ // a comma starts the next command
		{"~* +get", "GET k", "SET k v,HGET h f,MGET k,PING,MULTI," + script + "get k"},
		{"~* +@all -GET -hget", "SET k v,ACL USERS," + script + "strlen k", "GET k,HGET h f," + script + "get k"},
		{"~* +@all -set", "DEL k", "RR.FENCED lock 1 SET k v"},
		{"~* &* +@all -@dangerous -debug +info", "INFO,SCAN 0,CLIENT ID", "FLUSHALL,KEYS *,CLIENT LIST,CLIENT LİST,CONFIG GET x,MONITOR,ACL USERS"},
		{"+config|get +client|list", "CONFIG GET timeout,CLIENT LIST", "CONFIG SET timeout 1,CLIENT KILL ID 1,GET k"},
		{"~* +@hash -@write +hdel", "HGET h f,HDEL h f", "HSET h f v,HGETDEL h FIELDS 1 f,GET k"},
		{"~a* &* +@all", "MSETEX 1 a k,PUBLISH news x", "GET k,GET ,MSETEX 2 a v k v,GEORADIUS ag 1 1 1 m STORE k,ACL SETUSER u ~*"},
		{"~* &news &a:* +@all", "PUBLISH news x,PSUBSCRIBE a:*", "PUBLISH news2 x,PSUBSCRIBE a:b*,SUBSCRIBE k,PSUBSCRIBE news*," + script + "publish k x"},
		{"%R~* %W~k* +@all", "GET k,SET k 1,RPUSH kl a", "INCR k,SET k 1 GET,GETEX k,LPOP kl,RENAME k k2"},
		{"~* resetchannels +@all", "GET k", "PUBLISH k x"},
		{"%R~k* ~a*,+get,+set", "GET k,SET a v", "SET k v,DEL a"},
		{"~k*,+@read", "GET k", "SET k v,PING"},
		{"~k* +@read +@write,-del", "SET k v,KEYS *", "DEL k,PING,CONFIG GET x," + script + "get k"},
		{"+@all,-del", "PING", "SET k v,DEL k"},
		{"~k* +@all", "SET k v", "SET other v,PUBLISH k x"},
		{"~* +@all -@dangerous", "SET k v", "FLUSHALL,KEYS *,PSUBSCRIBE *"},
	} {
		admin.want("ACL SETUSER u reset on >"+secret, "+OK")
		for rules := range strings.SplitSeq(tt.rules, ",") {
			admin.want("ACL SETUSER u "+rules, "+OK")
		}
		c := dial(t, addr)
		c.want("AUTH u "+secret, "+OK")
		for line := range strings.SplitSeq(tt.refused, ",") {
			if got := c.do(line); !strings.HasPrefix(got, "-NOPERM") {
				t.Errorf("%s: %s: %s, want NOPERM", tt.rules, line, got)
			}
		}
		for line := range strings.SplitSeq(tt.allowed, ",") {
			if got := c.do(line); strings.HasPrefix(got, "-") {
				t.Errorf("%s: %s: %s, want no error", tt.rules, line, got)
			}
		}
	}
	for _, rule := range []string{"-flushal", "-config|sett", "+@nothing", "+", "db=", "db=1,", "db=-1", "db=1024", "+select|x", "-select|1", "#abc", "(+get)"} {
		admin.wantPrefix("ACL SETUSER u "+rule, "-ERR Error in ACL SETUSER modifier")
	}
	admin.wantPrefix("ACL SETUSER ops -get", "-ERR") // the command line would have no administrator
}

func TestChangedRulesReachOpenConnections(t *testing.T) {
	t.Parallel()
	admin, addr := withAdministrator(t)
	c, m := dial(t, addr), dial(t, addr)
	c.wantPrefix("PING", "-NOAUTH")
	admin.want("ACL SETUSER default on nopass ~* &a +@all -del", "+OK")
	admin.want("ACL LIST", "[user default on nopass ~* resetchannels &a +@all -del user ops on nopass ~* &* +@all]")
	if got := c.transaction("SET k v", "DEL k"); !strings.HasPrefix(got, "-EXECABORT") {
		t.Errorf("a transaction with a refused command: %s", got)
	}
	c.want("MULTI", "+OK")
	c.want("SET k v", "+QUEUED")
	m.want("MONITOR", "+OK")
	admin.want(fmt.Sprintf("ACL SETUSER default -set -monitor #%x", sha256.Sum256([]byte("pass"))), "+OK")
	m.read()
	c.wantPrefix("EXEC", "-EXECABORT")
	m.want("GET k", "nil")
	c = dial(t, addr)
	c.wantPrefix("PING", "-NOAUTH")
	c.wantPrefix("AUTH other", "-WRONGPASS")
	c.want("AUTH pass", "+OK")
}

func TestPatternsAndPasswordsFollowRedis(t *testing.T) {
	t.Parallel()
	ours, _ := withAdministrator(t)
	theirs := dialOracle(t)
	compare := func(lines ...string) {
		t.Helper()
		for _, line := range lines {
			ours.want(line, theirs.do(line))
		}
	}
	for _, pattern := range []string{"*:x", "a?", "[a-c]*x", "[^a]*", `a\*`, "*a*b*", "a[", "ab", "**"} {
		compare("ACL SETUSER u reset resetchannels +@all %R~"+pattern+" &"+pattern, "ACL GETUSER u")
		for _, name := range []string{"a", "ab", "a*", "b:x", "a:x:b", "a[", pattern} {
			compare("ACL DRYRUN u GET "+name, "ACL DRYRUN u SET "+name+" v", "ACL DRYRUN u PUBLISH "+name+" m", "ACL DRYRUN u PSUBSCRIBE "+name)
		}
	}
	compare("ACL SETUSER u -config", "ACL DRYRUN u CONFIG GET x", "ACL DRYRUN nobody GET k", "ACL DRYRUN u nonsense", "ACL DRYRUN u GET",
		"ACL LOAD", "ACL GENPASS 0", "ACL GENPASS x", "ACL SETUSER u nonsense", "ACL SETUSER u reset on ~* &* +@all")
	for _, line := range []string{"ACL GENPASS", "ACL GENPASS 5"} {
		if got, want := ours.do(line), theirs.do(line); len(got) != len(want) {
			t.Errorf("%s: %s, want the length of %s", line, got, want)
		}
	}
	hashes := strings.NewReplacer("A", fmt.Sprintf("%x", sha256.Sum256([]byte("a"))), "B", fmt.Sprintf("%x", sha256.Sum256([]byte("b"))))
	for _, rules := range []string{"#A #B", "#B", "<a", "<a", "!A", "!abc", ">a <a", "!B #A", "<a #A", "<a <a", "resetpass <a"} {
		compare("ACL SETUSER u "+hashes.Replace(rules), "AUTH u a", "AUTH u b")
	}
}
