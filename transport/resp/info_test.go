package resp

import (
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/internal/stream"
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
