package client_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/integration/testkit/proxy"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server"
)

// names resolves host names as a name server under the test's control would.
type names struct {
	all []string // of the nodes, as host:port

	mu    sync.Mutex
	at    map[string]string     // where a name leads; "" does not resolve
	conns map[string][]net.Conn // by name
}

// move lets a name lead to another address from now on. Nobody is at the old one any more.
func (n *names) move(name, address string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.at[name] = address
	for _, conn := range n.conns[name] {
		conn.Close()
	}
	n.conns[name] = nil
}

func (n *names) dial(ctx context.Context, network, name string) (net.Conn, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.at[name] == "" {
		return nil, &net.DNSError{Err: "no such host", Name: name, IsNotFound: true}
	}
	var d net.Dialer
	conn, err := d.DialContext(ctx, network, n.at[name])
	if err == nil {
		n.conns[name] = append(n.conns[name], conn)
	}
	return conn, err
}

// startNamed starts a cluster, and a client that knows the nodes by name. The cluster map tells the
// same names or, unless told, others that do not resolve.
func startNamed(t *testing.T, told bool) (*proxy.Cluster, *names, *client.Client) {
	t.Helper()
	nodes := proxy.Start(t, server.LocalConfig{Nodes: 3, Groups: 3})
	n := &names{at: map[string]string{}, conns: map[string][]net.Conn{}}
	for i, address := range nodes.Endpoints() {
		name := address
		if !told {
			name = fmt.Sprintf("n%d.test:7401", i+1)
		}
		n.all, n.at[name] = append(n.all, name), address
	}
	c, err := client.New(t.Context(), client.Config{Endpoints: n.all, Dial: n.dial, RequestTimeout: time.Minute, BackoffMax: 20 * time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return nodes, n, c
}

// useAll writes and reads keys of all groups, each of which another node leads. What
// is under way when a node moves may have been done.
func useAll(t *testing.T, nodes *proxy.Cluster, c *client.Client) {
	t.Helper()
	seen := map[uint64]bool{}
	for i := 0; len(seen) < 3; i++ {
		key := fmt.Sprintf("key-%d", i)
		if seen[nodes.GroupOf(key)] {
			continue
		}
		seen[nodes.GroupOf(key)] = true
		if _, err := c.Set(t.Context(), key, []byte("v")); err != nil && !errors.Is(err, client.ErrUnknownOutcome) {
			t.Fatalf("set in group %d: %v", nodes.GroupOf(key), err)
		}
		must[bool](t)(c.Exists(t.Context(), key, client.At(client.Linearizable)))
	}
}

// TestNamesAreResolvedAnew when nodes move, whether the cluster map tells their names or addresses
// that are of no use, as behind a translation of addresses.
func TestNamesAreResolvedAnew(t *testing.T) {
	t.Parallel()
	for _, told := range []bool{true, false} {
		nodes, names, c := startNamed(t, told)
		useAll(t, nodes, c)
		for i, name := range names.all { // one after the other
			names.move(name, nodes.Endpoints()[i])
			useAll(t, nodes, c)
		}
		for i, name := range names.all { // and all at once
			names.move(name, nodes.Endpoints()[i])
		}
		useAll(t, nodes, c)
	}
}

// TestOnlyTheClusterItselfIsUsed, though its names do not resolve for a while, or lead to another
// cluster with nodes of the same ids.
func TestOnlyTheClusterItselfIsUsed(t *testing.T) {
	t.Parallel()
	nodes, names, c := startNamed(t, true)
	foreign := proxy.Start(t, server.LocalConfig{Nodes: 3})
	for _, elsewhere := range [][]string{{"", "", ""}, foreign.Endpoints()} {
		for i, name := range names.all {
			names.move(name, elsewhere[i])
		}
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		_, err := c.Get(ctx, "k")
		for _, err := range []error{err, direct.Of(c).SetConfig(ctx, "max-bytes", "1GiB"), c.Expire(ctx, "k", time.Hour)} {
			if !errors.Is(err, client.ErrUnavailable) {
				t.Errorf("while the names lead to %q: %v, want %v", elsewhere, err, client.ErrUnavailable)
			}
		}
		for i, name := range names.all {
			names.move(name, nodes.Endpoints()[i])
		}
		useAll(t, nodes, c)
	}
	for _, code := range []op.Code{op.CodeGet, op.CodeExpire, op.CodeSetConfig} {
		if n := foreign.Served(code); n > 0 {
			t.Errorf("the foreign cluster did %d %s", n, code)
		}
	}
}
