package fronts

import (
	"net"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
)

// TestIdleClientsLeaveFilesForTheLog: a node that may open a hundred files goes on storing while
// more clients than that hold connections to all of its ports.
func TestIdleClientsLeaveFilesForTheLog(t *testing.T) {
	t.Parallel()
	c := livecluster.New(t, 1, "--groups", "1", "--replicas", "1")
	node, web := c.Nodes[0], livecluster.FreeAddresses(t, 1)[0]
	node.Args = append(node.Args, "--http", web)
	node.Wrapper = []string{"sh", "-c", `ulimit -n 100 && exec "$0" "$@"`}
	node.Start()
	c.Connect()
	redis := redisconn.Dial(t, node.RESP)
	redis.Must(t, "PING")
	for range 50 {
		for _, addr := range []string{node.Native, node.RESP, web} {
			conn, err := net.Dial("tcp", addr)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { conn.Close() })
		}
	}
	value := strings.Repeat("v", 1<<20)
	for i := range 40 { // more than two files of the log
		if got := redis.Must(t, "SET", "k", value); got != "+OK\r\n" {
			t.Fatalf("write %d: %q", i+1, got)
		}
	}
}
