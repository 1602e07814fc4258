package fronts

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

const mostClients = 10_000 // that a node takes

// TestNodeServesTenThousandConnections at once, within the memory that it may use. Whoever comes after them is told why there is no place. If
// the process may open too few files for so many, the node takes fewer.
func TestNodeServesTenThousandConnections(t *testing.T) {
	suite.OnlyLong(t, "TestPlacesForClientsLeaveFilesForTheNode checks the number of places")
	t.Parallel()
	var files syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files); err != nil {
		t.Fatal(err)
	}
	want := int(min(mostClients, files.Max/2))
	const memory = mostClients * 64 << 10 // as much as that number needs
	c := livecluster.New(t, 1, "--client-memory", strconv.Itoa(memory))
	n := c.Nodes[0]
	n.HTTP = livecluster.FreeAddresses(t, 1)[0]
	n.Args = append(n.Args, "--http", n.HTTP)
	n.Start()
	c.Connect()

	var conns []*redisconn.Conn
	for refused := ""; refused == "" && len(conns) <= want; {
		var next []*redisconn.Conn // a few at once
		for range 100 {
			conn, err := net.Dial("tcp", n.RESP)
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			next = append(next, &redisconn.Conn{Socket: conn, In: bufio.NewReader(conn)})
			_ = next[len(next)-1].Send("PING") // if it was refused, it has an answer already
		}
		for _, one := range next {
			switch answer, err := one.Read(); {
			case answer == "+PONG\r\n":
				conns = append(conns, one)
			case answer != "-ERR max number of clients reached\r\n":
				t.Fatalf("connection %d: %q, %v", len(conns)+1, answer, err)
			default:
				refused = answer
			}
		}
	}
	if len(conns) < want-10 || len(conns) > want { // the client that connect has made needs a few
		t.Fatalf("the node takes %d connections, want %d", len(conns), want)
	}
	for _, one := range conns {
		if err := one.Send("INCR", "crowd"); err != nil {
			t.Fatal(err)
		}
	}
	served := map[string]bool{}
	for _, one := range conns {
		answer, err := one.Read()
		if err != nil {
			t.Fatal(err)
		}
		served[answer] = true
	}
	if last := fmt.Sprintf(":%d\r\n", len(conns)); len(served) != len(conns) || !served[last] {
		t.Errorf("%d connections count at once, and get %d different numbers", len(conns), len(served))
	}
	if v, err := c.Client.Get(t.Context(), "crowd"); err != nil || string(v.Bytes) != strconv.Itoa(len(conns)) {
		t.Errorf("an older client: %q, %v", v.Bytes, err)
	}

	operator, err := c.Dial(client.Config{})
	if err != nil {
		t.Fatalf("an administrator is told: %v", err)
	}
	defer operator.Close()
	web, err := net.Dial("tcp", n.HTTP)
	if err != nil {
		t.Fatal(err)
	}
	defer web.Close()
	if text, _ := io.ReadAll(web); !strings.Contains(string(text), "there are too many connections") {
		t.Errorf("an HTTP client is told: %s", text)
	}
	peak, most := livecluster.PeakMemory(t, n), memory+ownMemory
	t.Logf("%d connections: the node took up to %d MiB; it may take %d", len(conns), peak/mib, most/mib)
	if peak > most {
		t.Error("that is too much")
	}
}
