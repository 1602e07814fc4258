package migrate

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/integration/testkit/alldatabases"
	"github.com/ringraft/ringraft/integration/testkit/cluster"
	"github.com/ringraft/ringraft/integration/testkit/oracle"
	"github.com/ringraft/ringraft/integration/testkit/testhash"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/rdb"
	"github.com/ringraft/ringraft/rule"
	"github.com/ringraft/ringraft/server"
)

// testServer sends commands to a Redis or to a cluster.
type testServer struct {
	Server
	t    *testing.T
	conn redis.Conn
}

func dialTestServer(t *testing.T, address string) *testServer {
	t.Helper()
	s := &testServer{Server: Server{Address: address}, t: t}
	err := retry(t.Context(), func() (err error) {
		s.conn, _, err = s.connect(t.Context())
		return err
	})
	mustSucceed(t, err)
	t.Cleanup(func() { s.conn.Close() })
	return s
}

func (s *testServer) do(name string, args ...any) string {
	s.t.Helper()
	reply, err := alldatabases.Do(s.conn, name, args...)
	mustSucceed(s.t, err)
	if text, ok := reply.([]byte); ok {
		return string(text)
	}
	return fmt.Sprint(reply)
}

// whole returns the server as the only source of a move.
func (s *testServer) whole() Sources { return Sources{{Server: s.Server}} }

// into returns the server's database 0 as the source of a database.
func (s *testServer) into(db int) Source { return Source{s.Server, map[int]int{0: db}} }

func (s *testServer) want(want, name string, args ...any) {
	s.t.Helper()
	if got := s.do(name, args...); got != want {
		s.t.Errorf("%s %v is %.100q, want %q", name, args, got, want)
	}
}

// doEach runs commands whose arguments have no spaces.
func (s *testServer) doEach(lines ...string) {
	s.t.Helper()
	for _, line := range lines {
		words := strings.Fields(line)
		s.do(words[0], redis.Args{}.AddFlat(words[1:])...)
	}
}

// await repeats a command until its reply contains a text.
func (s *testServer) await(want, name string, args ...any) {
	s.t.Helper()
	awaitText(s.t, want, func() string { return s.do(name, args...) })
}

func awaitText(t *testing.T, want string, read func() string) {
	t.Helper()
	mustSucceed(t, retry(t.Context(), func() error {
		if got := read(); !strings.Contains(got, want) {
			return fmt.Errorf("%w: got %q, want %q in it", op.ErrUnavailable, got, want)
		}
		return nil
	}))
}

func startRedis(t *testing.T, flags ...string) *testServer {
	t.Helper()
	path := oracle.Path(t)
	port := cluster.FreePort(t)
	usual := []string{"--bind", "127.0.0.1", "--port", port, "--dir", t.TempDir(), "--save", "", "--repl-diskless-sync-delay", "0"}
	cluster.Run(t, exec.Command(path, append(usual, flags...)...))
	return dialTestServer(t, "127.0.0.1:"+port)
}

// testCluster is a cluster of two groups. It collects the notes for the user.
type testCluster struct {
	http string // its address
	*testServer
	client *client.Client

	mu    sync.Mutex
	notes string
}

func startCluster(t *testing.T) *testCluster {
	t.Helper()
	local := server.NewLocal(t, server.LocalConfig{Slots: testhash.Hash().String()})
	cl, err := client.New(t.Context(), client.Config{Endpoints: local.Endpoints(), RequestTimeout: patience})
	mustSucceed(t, err)
	t.Cleanup(func() { cl.Close() })
	return &testCluster{testServer: dialTestServer(t, local.Redis()[0]), client: cl, http: local.HTTP()[0]}
}

func (c *testCluster) open() *Cluster {
	c.t.Helper()
	opened, err := OpenCluster(c.t.Context(), c.client, Server{}, func(note string) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.notes += note + "\n"
	})
	mustSucceed(c.t, err)
	return opened
}

func (c *testCluster) wantNotes(texts ...string) {
	c.t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	wantTexts(c.t, c.notes, texts...)
}

func (c *testCluster) set(name, value string) {
	c.t.Helper()
	mustSucceed(c.t, direct.Of(c.client).SetConfig(c.t.Context(), name, value))
}

func (c *testCluster) setRule(r rule.Rule) {
	c.t.Helper()
	mustSucceed(c.t, c.client.SetRule(c.t.Context(), r, false))
}

// load imports content as a stream if im has a Head, and else as a file.
func (c *testCluster) load(im Import, content string) error {
	c.t.Helper()
	if im.Head != nil {
		im.Stream = strings.NewReader(content)
	} else {
		im.Paths = []string{filepath.Join(c.t.TempDir(), "file")}
		mustSucceed(c.t, os.WriteFile(im.Paths[0], []byte(content), 0o600))
	}
	im.Progress = func(string) io.Writer { return io.Discard }
	_, err := im.Run(c.t.Context(), c.open())
	return err
}

// follow returns when the follower has made its copy, or has ended. wait returns its error.
func (c *testCluster) follow(f Follow) (wait func() error) {
	var err error
	copied := make(chan struct{})
	signal := sync.OnceFunc(func() { close(copied) })
	f.PSYNC = "PSYNC"
	f.Report = func(s Status) {
		if s.Phase == replaying {
			signal()
		}
	}
	cluster := c.open()
	var running sync.WaitGroup
	running.Go(func() {
		defer signal()
		err = f.Run(c.t.Context(), cluster)
	})
	c.t.Cleanup(running.Wait)
	<-copied
	return func() error {
		running.Wait()
		return err
	}
}

// finish ends a move. wait is the result of follow.
func (c *testCluster) finish(wait func() error) {
	c.t.Helper()
	mustSucceed(c.t, Finish(c.t.Context(), c.open(), false))
	mustSucceed(c.t, wait())
	c.wantNoJournals()
}

func (c *testCluster) wantNoJournals() {
	c.t.Helper()
	c.do("SELECT", journalDB)
	c.want("[]", "KEYS", "*")
	c.do("SELECT", 0)
}

func (c *testCluster) awaitFollowing() {
	c.t.Helper()
	c.await(`"phase":"following"`, "HGET", Key{journalDB, journalName}.native(), "progress")
}

func (c *testCluster) awaitProblem(want string) {
	c.t.Helper()
	awaitText(c.t, want, func() string {
		o, err := Describe(c.t.Context(), c.open())
		mustSucceed(c.t, err)
		return o.Problem
	})
}

// wantEqual verifies the copy, and checks that at least so many keys were compared.
func (c *testCluster) wantEqual(sources Sources, keys int64) {
	c.t.Helper()
	v, err := Verify(c.t.Context(), c.open(), sources, func(f Finding) { c.t.Errorf("%v: %s", f.Key, f.How) }, func(int) {})
	mustSucceed(c.t, err)
	if v.Keys < keys {
		c.t.Errorf("%d keys were compared, want %d", v.Keys, keys)
	}
}

// dumpOf returns an RDB file without a checksum. The databases must ascend, up to 63.
func dumpOf(parts ...*rdb.Part) string {
	const payloadEnd = 10 // the version and the checksum
	file := []byte("REDIS0010")
	for _, p := range parts {
		payload := rdb.Redis.Payload(p)
		if p.DB != 0 {
			file = append(file, 0xfe, byte(p.DB))
		}
		if p.Deadline != 0 {
			file = binary.LittleEndian.AppendUint64(append(file, 0xfc), uint64(p.Deadline))
		}
		file = append(file, payload[0])
		if p.Type != rdb.Library {
			file = append(append(file, byte(len(p.Key))), p.Key...)
		}
		file = append(file, payload[1:len(payload)-payloadEnd]...)
	}
	return string(file) + "\xff" + strings.Repeat("\x00", 8)
}

// stringParts returns n keys of 100 kB.
func stringParts(prefix string, n int) (parts []*rdb.Part) {
	for i := range n {
		parts = append(parts, &rdb.Part{Type: rdb.String, Key: fmt.Append(nil, prefix, i), Value: bytes.Repeat([]byte("v"), 100_000)})
	}
	return parts
}

func libraryNamed(name string) string {
	return "#!lua name=" + name + "\nredis.register_function('" + name + "', function() return 1 end)"
}

func mustSucceed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantTexts(t *testing.T, got any, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(fmt.Sprint(got), text) {
			t.Errorf("got %v, want %q in it", got, text)
		}
	}
}
