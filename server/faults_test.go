package server

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	api "github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/issuer"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/transport/certs"
)

// summary returns the first line of the status.
func (n *Node) summary(t *testing.T) string {
	t.Helper()
	return n.dashboard(t.Context()).(dashboardState).Summary
}

// alone starts a cluster of one node, and waits until it serves.
func alone(t *testing.T, cfg Config, given parts) *Node {
	t.Helper()
	cfg.Redis, cfg.HTTP = anyPort, anyPort
	n, err := open(cfg, given)
	if err != nil {
		t.Fatal(err)
	}
	n.start()
	t.Cleanup(func() {
		if err := n.Close(); err != nil {
			t.Error(err)
		}
	})
	if err := n.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := n.summary(t); cfg.Certs == "" && !strings.HasPrefix(got, "healthy") {
		t.Errorf("at first: %q", got)
	}
	return n
}

// TestStatusNamesClientsThatLeakConnections, and forgets them when they are gone.
func TestStatusNamesClientsThatLeakConnections(t *testing.T) {
	t.Parallel()
	n := alone(t, Config{}, parts{places: 10})
	var leaked []net.Conn
	for range 9 {
		conn, err := net.Dial("tcp", n.Redis())
		if err != nil {
			t.Fatal(err)
		}
		leaked = append(leaked, conn)
	}
	n.shows(t, "degraded: connection limit nearly reached on n1: look for connection leaks")
	for _, conn := range leaked {
		conn.Close()
	}
	n.shows(t, "healthy")
}

// shows waits until the status begins with a sentence.
func (n *Node) shows(t *testing.T, want string) {
	t.Helper()
	var got string
	for end := time.Now().Add(localPatience); time.Now().Before(end); <-time.After(time.Millisecond) {
		if got = n.summary(t); strings.HasPrefix(got, want) {
			return
		}
	}
	t.Fatalf("status %q, want %q", got, want)
}

// TestStatusNamesMemoryNearItsBound of clients, and of records.
func TestStatusNamesMemoryNearItsBound(t *testing.T) {
	t.Parallel()
	n := alone(t, Config{ClientMemory: 64 << 20, Memory: 1 << 30}, parts{})
	client := n.memory.Open(func(string) {})
	client.Add(n.memory.Limit() / 10 * 9)
	n.shows(t, "degraded: client memory nearly full on n1: look for clients that do not read their replies, or raise --client-memory")
	client.Close()
	n.shows(t, "healthy")
	n = alone(t, Config{Memory: 4 << 20}, parts{})
	c, err := api.New(t.Context(), api.Config{Endpoints: []string{n.Native()}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for i := range 10 {
		if _, err := c.Set(t.Context(), fmt.Sprint(i), make([]byte, 1<<19)); err != nil {
			t.Fatal(err)
		}
	}
	n.shows(t, "degraded: records nearly fill the memory of n1: add nodes, lower max-bytes, or raise --memory if the machine has more")
}

// TestHotKeysAreSeenAtEachFront, reads and writes apart.
func TestHotKeysAreSeenAtEachFront(t *testing.T) {
	t.Parallel()
	n := alone(t, Config{}, parts{})
	c, err := api.New(t.Context(), api.Config{Endpoints: []string{n.Native()}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	redis, err := net.Dial("tcp", n.Redis())
	if err != nil {
		t.Fatal(err)
	}
	defer redis.Close()
	go io.Copy(io.Discard, redis)
	// Each asks so often that it is enough on a busy machine, too.
	atOnce := func(ask func() error) error {
		errs := make(chan error, 64)
		for range cap(errs) {
			go func() { errs <- ask() }()
		}
		var all []error
		for range cap(errs) {
			all = append(all, <-errs)
		}
		return errors.Join(all...)
	}
	for key, ask := range map[string]func() error{
		"native write": func() error {
			return atOnce(func() error { _, err := c.Set(t.Context(), "native write", nil); return err })
		},
		"native read": func() error {
			return atOnce(func() error {
				if _, err := c.Get(t.Context(), "native read"); !errors.Is(err, api.ErrNotFound) {
					return err
				}
				return nil
			})
		},
		"redis write": func() error {
			_, err := io.WriteString(redis, strings.Repeat("SET 'redis write' v\r\n", 100))
			return err
		},
		"redis read": func() error {
			_, err := io.WriteString(redis, strings.Repeat("*2\r\n$3\r\nGET\r\n$10\r\nredis read\r\n", 1000))
			return err
		},
		"http read": func() error {
			conn, err := net.Dial("tcp", n.HTTP())
			if err != nil {
				return err
			}
			defer conn.Close()
			if _, err = io.WriteString(conn, strings.Repeat("GET /http%20read HTTP/1.1\r\nHost: localhost\r\n\r\n", 300)+"GET / HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"); err != nil {
				return err
			}
			_, err = io.Copy(io.Discard, conn)
			return err
		},
	} {
		for seen := false; !seen; {
			if err := ask(); err != nil {
				t.Fatal(err)
			}
			for _, k := range n.requests.HotKeys().Keys {
				if string(k.Key) == key {
					seen = true
					if writes := strings.HasSuffix(key, "write"); writes == (k.Writes == 0) || writes == (k.Reads > 0) {
						t.Errorf("%s: %.0f reads and %.0f writes per second", key, k.Reads, k.Writes)
					}
				}
			}
		}
	}
}

// TestStatusNamesTheGroupOfAHotKey.
func TestStatusNamesTheGroupOfAHotKey(t *testing.T) {
	t.Parallel()
	n := alone(t, Config{}, parts{})
	s := n.requests.Samples().Reads
	s.Passed(1_000_000) // in one second
	s.Count([]byte("k"), 1)
	want := fmt.Sprintf("healthy: one key of group %d gets most requests to n1: ", n.shard.Map().GroupOf(op.XXHash.SlotOf([]byte("k"))))
	for !strings.HasPrefix(n.summary(t), want) {
		time.Sleep(10 * time.Millisecond)
	}
}

// TestStatusNamesACertificateThatHasEnded, though nobody can connect to the node any more.
func TestStatusNamesACertificateThatHasEnded(t *testing.T) {
	t.Parallel()
	m := issuer.New(t)
	for life, want := range map[time.Duration]string{
		time.Hour:    "healthy",
		-time.Minute: "degraded: the certificate of n1 has expired or expires soon: issue a new one with ringraft cert node, and copy it there",
	} {
		if got := alone(t, Config{Certs: m.Issue(certs.Name{Node: "n1"}, life)}, parts{}).summary(t); !strings.HasPrefix(got, want) {
			t.Errorf("a life of %v: %q, want %q", life, got, want)
		}
	}
}
