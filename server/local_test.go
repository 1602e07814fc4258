package server_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/server"
)

func connect(t testing.TB, endpoints []string) *client.Client {
	t.Helper()
	c, err := client.New(t.Context(), client.Config{Endpoints: endpoints})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// TestLocalClustersServeAllClients runs clusters of several sizes at once. What one client
// writes, the others read at every node.
func TestLocalClustersServeAllClients(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{1, 1, 2, 3} {
		t.Run(fmt.Sprintf("%d nodes", nodes), func(t *testing.T) {
			t.Parallel()
			cluster := server.NewLocal(t, server.LocalConfig{Nodes: nodes})
			if n := len(cluster.Endpoints()); n != nodes {
				t.Fatalf("%d nodes, want %d", n, nodes)
			}
			if _, err := connect(t, cluster.Endpoints()).Set(t.Context(), "k", []byte("v")); err != nil {
				t.Fatal(err)
			}
			for i := range nodes {
				if got := overRedis(t, cluster.Redis()[i], "GET k"); got != "$1 v" {
					t.Errorf("node %d answers Redis clients %q", i+1, got)
				}
				if got := overHTTP(t, cluster.HTTP()[i], "k"); got != `{"value":"v"}`+"\n" {
					t.Errorf("node %d answers over HTTP %q", i+1, got)
				}
			}
			messagePasses(t, cluster.Redis()[0], cluster.Redis()[nodes-1])
		})
	}
}

// messagePasses subscribes at one node, and publishes at another one until somebody gets the message.
func messagePasses(t *testing.T, from, to string) {
	t.Helper()
	dial := func(address string) (conn net.Conn, await func(line string, retry func())) {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		in := bufio.NewReader(conn)
		return conn, func(line string, retry func()) {
			for {
				got, err := in.ReadString('\n')
				if err != nil {
					t.Fatalf("wait for %q: %v", line, err)
				}
				if got == line+"\r\n" {
					return
				}
				retry()
			}
		}
	}
	subscriber, hear := dial(to)
	fmt.Fprint(subscriber, "SUBSCRIBE news\r\n")
	hear(":1", func() {})
	publisher, answered := dial(from)
	publish := func() { fmt.Fprint(publisher, "PUBLISH news hello\r\n") }
	publish()
	answered(":1", publish)
	hear("hello", func() {})
}

// overRedis returns the two lines that answer a command.
func overRedis(t *testing.T, address, command string) string {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	fmt.Fprintf(conn, "%s\r\n", command)
	var length, value string
	if _, err := fmt.Fscanf(bufio.NewReader(conn), "%s\r\n%s\r\n", &length, &value); err != nil {
		t.Fatal(err)
	}
	return length + " " + value
}

func overHTTP(t *testing.T, address, key string) string {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+address+"/"+key, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Close = true
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func TestLocalNodeComesBackWithWhatItKept(t *testing.T) {
	t.Parallel()
	cluster := server.NewLocal(t, server.LocalConfig{})
	if _, err := connect(t, cluster.Endpoints()).Set(t.Context(), "k", []byte("v")); err != nil {
		t.Fatal(err)
	}
	cluster.Stop("n1")
	cluster.Stop("n1")
	if left := cluster.Endpoints(); len(left) != 0 {
		t.Errorf("a stopped node is listed: %q", left)
	}
	cluster.Start("n1")
	cluster.Start("n1")
	if v, err := connect(t, cluster.Endpoints()).Get(t.Context(), "k"); err != nil || string(v.Bytes) != "v" {
		t.Errorf("%q, %v; want what was written before", v.Bytes, err)
	}
}

// round is one of many within a benchmark: what it starts ends with it.
type round struct {
	*testing.B
	cleanups []func()
}

func (r *round) Cleanup(f func()) { r.cleanups = append(r.cleanups, f) }

func (r *round) end() {
	for _, f := range slices.Backward(r.cleanups) {
		f()
	}
}

// BenchmarkFirstWrite is the time from nothing to a write that is acknowledged, and to the end of
// the cluster.
func BenchmarkFirstWrite(b *testing.B) {
	for _, nodes := range []int{1, 3} {
		b.Run(fmt.Sprintf("nodes=%d", nodes), func(b *testing.B) {
			for range b.N {
				r := &round{B: b}
				cluster := server.NewLocal(r, server.LocalConfig{Nodes: nodes})
				if _, err := connect(r, cluster.Endpoints()).Set(b.Context(), "k", []byte("v")); err != nil {
					b.Fatal(err)
				}
				r.end()
			}
		})
	}
}

func TestALocalClusterWithAWitnessSurvivesAStop(t *testing.T) {
	t.Parallel()
	local := server.NewLocal(t, server.LocalConfig{Nodes: 3, Witness: true})
	c := connect(t, local.Endpoints())
	// A node that has just started may not know the leader yet. It then notices its end only by the election timeout.
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, id := range []string{"n1", "n2", "n3"} {
		local.Stop(id)
		if _, err := c.Set(ctx, id, []byte("down")); err != nil {
			t.Fatalf("without %s: %v", id, err)
		}
		local.Start(id)
	}
	m, err := c.Map(ctx)
	if err != nil || !m.Nodes.IsWitness("n3") {
		t.Errorf("the nodes are %+v, %v; want n3 as a witness", m.Nodes, err)
	}
}
