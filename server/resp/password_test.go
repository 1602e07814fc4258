package resp

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"
)

// It runs alone: under the race detector, beside other tests, hashing a password can outlast the command's time limit.
func TestConfigSetChangesThePassword(t *testing.T) {
	node := newTestNode(t)
	_, addr := startServer(t, ServerConfig{Node: node, Users: node.Users()})
	c := dial(t, addr)
	c.want("CONFIG SET requirepass ", "+OK")
	c.wantPrefix("CONFIG SET requirepass "+strings.Repeat("x", 513), "-ERR CONFIG SET failed")
	c.want("CONFIG SET slowlog-log-slower-than 0 requirepass hunter1 maxmemory-policy noeviction", "+OK")
	c.want("ACL LIST", "[user default on ~* &* +@all]")
	c.want("ACL GETUSER default", "[flags [on sanitize-payload] passwords [] commands +@all keys ~* channels &* selectors []]")
	dial(t, addr).wantPrefix("GET k", "-NOAUTH")

	m := dial(t, addr)
	m.want("AUTH hunter1", "+OK")
	m.want("MONITOR", "+OK")
	c.want("CONFIG SET REQUIREPASS hunter2", "+OK")
	c.want("GET k", "nil")
	if line := m.read(); !strings.Contains(line, "GET") {
		t.Errorf("MONITOR shows %s", line)
	}
	c.transaction("CONFIG SET requirepass hunter3")
	if log := c.do("SLOWLOG GET -1"); strings.Contains(log, "hunter") || !strings.Contains(log, "(redacted)") {
		t.Errorf("the slow log is %s", log)
	}
	dial(t, addr).want("AUTH hunter3", "+OK")
	dial(t, addr).wantPrefix("AUTH hunter2", "-WRONGPASS")
	c.want("ACL SETUSER default >short <hunter3", "+OK")
	dial(t, addr).wantPrefix("AUTH hunter3", "-WRONGPASS")
	dial(t, addr).want("AUTH short", "+OK")
	c.want(fmt.Sprintf("ACL SETUSER default !%x", sha256.Sum256([]byte("short"))), "+OK")
	dial(t, addr).wantPrefix("AUTH short", "-WRONGPASS")
	c.want("CONFIG SET requirepass ", "+OK")
	dial(t, addr).want("GET k", "nil")
}

func TestAnEmptyPasswordCreatesNoUser(t *testing.T) {
	t.Parallel()
	admin, addr := withAdministrator(t)
	admin.want("CONFIG SET requirepass ", "+OK")
	dial(t, addr).wantPrefix("GET k", "-NOAUTH")
}
