package resp

import (
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/server/resp/script"
)

// TestServerCommandsAnswer what is real here, of which a Redis server says something else.
func TestServerCommandsAnswer(t *testing.T) {
	const recordCost = 64 // bytes, without the key and value
	t.Parallel()
	node := newTestNode(t)
	c := connect(t, node)
	_, port, err := net.SplitHostPort(c.conn.RemoteAddr().String())
	if err != nil {
		t.Fatal(err)
	}
	c.want("SET k value", "+OK")
	for _, tc := range []struct{ line, want string }{ // want is part of the answer
		{"CLIENT ID", ":1"},
		{"CLIENT SETINFO LIB-NAME lib", "+OK"},
		{"CLIENT SETINFO lib-ver 1.2", "+OK"},
		{"CLIENT SETINFO OTHER x", "-ERR Unrecognized option 'OTHER'"},
		{"CLIENT INFO", "lib-name=lib lib-ver=1.2"},
		{"CLIENT LIST ID 1 2", "id=1 addr=" + c.conn.LocalAddr().String()},
		{"CLIENT LIST ID x", "-ERR Invalid client ID"},
		{"CLIENT NO-TOUCH ON", "+OK"},
		{"COMMAND INFO get nothing", "[[get :2 [+readonly +fast] :1 :1 :1"},
		{"COMMAND INFO dbsize", "[[dbsize :1 [+readonly +fast] :0 :0 :0 [+@keyspace +@read +@fast] [] [] []]]"}, // each master counts all keys
		{"COMMAND DOCS get nothing", "[get [summary Reads a string.]]"},
		{"COMMAND LIST FILTERBY PATTERN gets*", "[getset]"},
		{"COMMAND LIST FILTERBY MODULE x", "[]"},
		{"COMMAND LIST FILTERBY OTHER x", "-ERR syntax error"},
		{"COMMAND LIST FILTERBY PATTERN CONFIG?G*", "[config|get]"},
		{"COMMAND LIST FILTERBY ACLCAT Transaction", "[discard exec multi unwatch watch]"},
		{"COMMAND GETKEYS SORT a BY store STORE x STORE b", "[a b]"},
		{"COMMAND GETKEYS GEORADIUS a 1 1 1 km STORE b", "[a b]"},
		{"COMMAND GETKEYS GEORADIUSBYMEMBER a store 1 km STOREDIST b", "[a b]"},
		{"COMMAND GETKEYS ZUNION 3 a", "-ERR Invalid arguments"},
		{"COMMAND GETKEYS SPUBLISH a b", "-ERR The command has no key"},
		{"ACL USERS", "[default]"},
		{"ACL LIST", "[user default on nopass ~* &* +@all]"},
		{"ACL DELUSER nobody", ":0"},
		{"ACL DELUSER default", "cannot be removed"},
		{"CONFIG GET MAX-b*", "[max-bytes 256MiB]"},
		{"CONFIG GET appendonly databases", "[appendonly yes databases 16]"},
		{"CONFIG SET nothing no", "-ERR Unknown option or number of arguments for CONFIG SET - 'nothing'"},
		{"INFO", "tcp_port:" + port},
		{"INFO server", "ringraft_node:n1"},
		{"INFO memory", "maxmemory_policy:volatile-allstrings-lru"},
		{"CONFIG GET maxmemory-policy", "[maxmemory-policy volatile-allstrings-lru]"},
		{"INFO keyspace", "db0:keys=1,expires=0,"},
		{"INFO nothing", ""},
		{"ROLE", "[master :"},
		{"ROLE", " []]"},
		{"WAITAOF 1 x 0", "-ERR value is not an integer or out of range"},
		{"READONLY", "+OK"},
		{"READWRITE", "+OK"},
		{"LATENCY HISTORY command", "[]"},
		{"MEMORY USAGE k SAMPLES 5", ":" + strconv.Itoa(len("k")+len("value")+recordCost)},
		{"MEMORY USAGE missing", "nil"},
		{"FUNCTION LIST", "[]"},
		{"HELLO 3", "[server redis version " + script.RedisVersion + " proto :3 id :1 mode "},
		{"CONFIG GET databases", "[databases 16]"},
		{"GET missing", "nil"},
		{"READMODE local", "+OK"},
		{"RESET", "+RESET"},
		{"READMODE", "fresh"},
		{"READMODE bounded=2s", "+OK"},
		{"READMODE", "bounded 2000"},
		{"READMODE BOUNDED 30", "+OK"},
		{"READMODE", "bounded 30"},
		{"READMODE bounded=0s", "-ERR"},
		{"HELLO", "proto :2"},
	} {
		if got := c.do(tc.line); !strings.Contains(got, tc.want) {
			t.Errorf("%s: %.300q, want %q in it", tc.line, got, tc.want)
		}
	}
	list := slices.DeleteFunc(strings.Fields(c.do("COMMAND LIST")), func(name string) bool { return strings.Contains(name, "|") })
	if count := c.do("COMMAND COUNT"); count != ":"+strconv.Itoa(len(list)) {
		t.Errorf("COMMAND COUNT is %s, and COMMAND LIST has %d", count, len(list))
	}
	before := time.Now().Unix()
	var seconds int64
	if now := strings.Fields(strings.Trim(c.do("TIME"), "[]")); len(now) == 2 {
		seconds, _ = strconv.ParseInt(now[0], 10, 64)
	}
	if seconds < before || seconds > time.Now().Unix() {
		t.Errorf("TIME is %d, want the time", seconds)
	}
}
