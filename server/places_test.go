package server

import (
	"bufio"
	"math"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/transport"
)

func TestPlacesForClientsLeaveFilesForTheNode(t *testing.T) {
	t.Parallel()
	if few, many := countPeerConns(100), countPeerConns(1<<20); few != 12 || many != 256 {
		t.Errorf("%d and %d connections for other nodes, want 12 and 256", few, many)
	}
	for _, test := range []struct {
		files  uint64
		memory int64
		want   int
	}{
		{math.MaxUint64, 1 << 40, 10_000}, {1 << 20, 512 << 20, 8192}, {1024, 512 << 20, 512}, {100, 512 << 20, 36}, {100_000, 64 << 20, 1024}, {10, 512 << 20, 1},
	} {
		if got := countPlaces(test.files, test.memory); got != test.want {
			t.Errorf("%d files and %d bytes: %d places, want %d", test.files, test.memory, got, test.want)
		}
	}
}

// loggedIn opens a Redis connection, and returns the reply to its login.
func loggedIn(t *testing.T, n *Node, user string) string {
	t.Helper()
	in := bufio.NewReader(sayTo(t, n.Redis(), "AUTH "+user+" a-long-password"))
	reply, err := in.ReadString('\n')
	succeed(t, err)
	return strings.TrimSpace(reply)
}

func TestAFullNodeAdmitsAdministratorsAndSentinelClients(t *testing.T) {
	t.Parallel()
	n := alone(t, Config{Sentinel: anyPort}, parts{})
	const rules = " on >a-long-password ~* &* +@all"
	admin := bufio.NewScanner(sayTo(t, n.Redis(), "ACL SETUSER ops"+rules+"\nAUTH ops a-long-password\nACL SETUSER default"+rules+
		"\nACL SETUSER shop on >a-long-password ~shop:* +@read\nCONFIG SET maxclients 1\nECHO done"))
	readLine(t, admin, "done")

	const full = "-ERR max number of clients reached"
	for user, want := range map[string]string{"shop": full, "default": full, "ops": "+OK"} {
		got := loggedIn(t, n, user)
		if got != want {
			t.Errorf("Redis, user %s: got %q, want %q", user, got, want)
		}
	}
	succeed(t, replies(t, n.Redis(), "PING", full))
	succeed(t, replies(t, n.Redis(), "HELLO 2 AUTH ops a-long-password\nPING", "+PONG"))
	succeed(t, replies(t, n.Sentinel(), "PING", "+PONG"))
	succeed(t, replies(t, n.Sentinel(), "AUTH a-long-password\nSENTINEL FAILOVER mymaster", "-NOGOODSLAVE"))
	for user, admitted := range map[string]bool{"shop": false, "ops": true} {
		conn, err := transport.Dial(t.Context(), n.Native(), transport.ConnConfig{})
		succeed(t, err)
		defer conn.Close()
		res, err := conn.Do(t.Context(), &op.Request{Op: clusterop.Login{Name: user, Secret: "a-long-password"}})
		succeed(t, err)
		if admitted != (res.Err == nil) || !admitted && !strings.Contains(res.Err.Message, "too many connections") {
			t.Errorf("native, user %s: %v; want admitted: %v", user, res.Err, admitted)
		}
	}
}
