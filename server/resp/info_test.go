package resp

import (
	"bufio"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
	"github.com/ringraft/ringraft/internal/memory/budget"
	"github.com/ringraft/ringraft/internal/net/stream"
	"github.com/ringraft/ringraft/server/resp/internal/admin"
)

func TestInfoTellsThePort(t *testing.T) {
	t.Parallel()
	for _, host := range []string{"127.0.0.1", "::1"} {
		l, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
		if err != nil {
			t.Logf("no address %s here: %v", host, err)
			continue
		}
		_, addr := startServer(t, ServerConfig{Node: newTestNode(t), Listener: l})
		_, port, err := net.SplitHostPort(addr)
		if err != nil {
			t.Fatal(err)
		}
		if got := dial(t, addr).do("INFO server"); !strings.Contains(got, "\r\ntcp_port:"+port+"\r\n") {
			t.Errorf("at %s: %q, want tcp_port:%s", addr, got, port)
		}
	}
}

func (c *testClient) infoField(name string) string {
	c.t.Helper()
	_, rest, found := strings.Cut(c.do("INFO"), "\n"+name+":")
	if !found {
		c.t.Fatalf("INFO has no %s", name)
	}
	value, _, _ := strings.Cut(rest, "\r")
	return value
}

func TestInfoCountsTrafficAndKeepsThePeak(t *testing.T) {
	t.Parallel()
	_, address := startServer(t, ServerConfig{Node: newTestNode(t), Places: stream.NewPlaces(1, slog.New(slog.DiscardHandler))})
	c := dial(t, address)
	want := func(field string, value any) {
		t.Helper()
		if got := c.infoField(field); got != fmt.Sprint(value) {
			t.Errorf("%s is %s, want %v", field, got, value)
		}
	}
	c.want("SET k value", "+OK")
	want("total_net_output_bytes", len("+OK\r\n"))
	want("total_net_input_bytes", len(bulks("SET", "k", "value"))+2*len(bulks("INFO")))
	used := c.infoField("used_memory")
	c.want("DEL k", ":1")
	want("used_memory_peak", used)
	dial(t, address).read()
	want("rejected_connections", 1)
	c.want("CONFIG RESETSTAT", "+OK")
	want("rejected_connections", 0)
}

func TestClientListFlagsABlockedClient(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		l := newPipes()
		startServer(t, ServerConfig{Node: newTestNode(t), Listener: l})
		var clients []*testClient
		for range 2 {
			conn := l.dial()
			defer conn.Close()
			clients = append(clients, &testClient{t, conn, bufio.NewReader(conn)})
		}
		clients[0].send("BLPOP jobs 0")
		time.Sleep(time.Second)
		if list := clients[1].do("CLIENT LIST"); strings.Count(list, " flags=b ") != 1 || strings.Count(list, " flags=N ") != 1 {
			t.Errorf("%q, want one blocked client", list)
		}
	})
}

func TestInfoCountsClientsWithoutLookingAtEach(t *testing.T) {
	t.Parallel()
	bubble.Test(t, func(t *testing.T) {
		l := newPipes()
		server, _ := startServer(t, ServerConfig{Node: newTestNode(t), Listener: l, Memory: budget.New(64 << 20)})
		server.admin.Clients = func() []*admin.Client {
			t.Error("INFO lists all clients")
			return nil
		}
		var clients []*testClient
		for _, line := range []string{"", "BLPOP a 0", "BLPOP b 0", "SUBSCRIBE c d", "WATCH k", "WATCH k l"} {
			conn := l.dial()
			defer conn.Close()
			c := &testClient{t, conn, bufio.NewReader(conn)}
			clients = append(clients, c)
			if line != "" {
				c.send(line)
				go io.Copy(io.Discard, conn)
			}
		}
		wantLines := func(lines ...string) {
			t.Helper()
			time.Sleep(5 * time.Second)
			info := clients[0].do("INFO everything")
			for _, line := range lines {
				if !strings.Contains(info, "\n"+line+"\r") {
					t.Errorf("INFO lacks %s:\n%.1200s", line, info)
				}
			}
		}
		wantLines("connected_clients:6", "blocked_clients:2", "pubsub_clients:1", "watching_clients:2")
		clients[0].want("RPUSH a x", ":1")
		clients[4].send("UNWATCH")
		wantLines("blocked_clients:1", "watching_clients:1")
		clients[0].want("RPUSH b x", ":1")
		for _, c := range clients[1:] {
			c.conn.Close()
		}
		wantLines("connected_clients:1", "blocked_clients:0", "pubsub_clients:0", "watching_clients:0")
	})
}
