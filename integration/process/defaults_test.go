package process

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/cluster"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/internal/op"
)

func wantReply(t *testing.T, conn *redisconn.Conn, line, want string) {
	t.Helper()
	if got := conn.Must(t, strings.Fields(line)...); !strings.Contains(got, want) {
		t.Errorf("%s: %.200q, want %q", line, got, want)
	}
}

func awaitReply(t *testing.T, address, line, want string) {
	t.Helper()
	conn := redisconn.Dial(t, address)
	defer conn.Socket.Close()
	suite.Eventually(t, line+" gets "+want, func() error {
		if got := conn.Must(t, strings.Fields(line)...); !strings.Contains(got, want) {
			return errors.New(got)
		}
		return nil
	})
}

// keepWriting fails the test if a write fails before stop.
func keepWriting(t *testing.T, c *client.Client) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var writer sync.WaitGroup
	writer.Go(func() {
		for i := 0; suite.Sleep(ctx, 5*time.Millisecond) == nil; i++ {
			if _, err := c.Set(context.WithoutCancel(ctx), fmt.Sprint("shop:", i%50), []byte("v")); err != nil {
				t.Errorf("write %d: %v", i, err)
				return
			}
		}
	})
	stop = func() { cancel(); writer.Wait() }
	t.Cleanup(stop)
	return stop
}

// TestClustersOf150FollowTheUpgradeSteps runs the steps of the changelog while a client writes.
func TestClustersOf150FollowTheUpgradeSteps(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	const password = "the-password-of-the-cluster"
	for name, test := range map[string]struct {
		flags   []string
		changes []string
		choice  string // without which cluster upgrade refuses
	}{
		"cache": {[]string{"--groups", "3"}, []string{"policy:", "password:", "pops:"}, "--maxmemory-policy allkeys-lru"},
		"store": {[]string{"--maxmemory-policy", "noeviction"}, []string{"outboxes:", `rule set "shop:big:" --no-flush`}, "--accept outboxes,pops"},
		"users": {
			[]string{"--maxmemory-policy", "noeviction", "--requirepass", password}, []string{"keep all keys: shop", "join:", "patterns:"}, "--accept patterns",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			released := cluster.ProgramAt(t, release150)
			c := livecluster.New(t, 3, test.flags...)
			for _, node := range c.Nodes {
				node.Program = released
				node.Start()
			}
			login := client.Config{}
			env := []string{"RINGRAFT_ENDPOINTS=" + strings.Join(c.Endpoints(), ",")}
			if name == "users" {
				login = client.Config{User: "default", Secret: password}
				env = append(env, "RINGRAFT_USER=default", "RINGRAFT_SECRET="+password)
			}
			run := func(program, line string) (string, error) {
				cmd := exec.Command(program, strings.Fields(line)...)
				cmd.Env = cluster.Env(env...)
				out, err := cmd.CombinedOutput()
				return string(out), err
			}
			suite.Eventually(t, "the cluster serves", func() (err error) {
				if _, err = run(released, "set first 1"); err == nil {
					c.Client, err = c.Dial(login)
				}
				return err
			})
			defer c.Client.Close()
			var cache *fullCache
			switch name {
			case "cache":
				cache = fillCache(c)
			case "store":
				_, first := run(released, "rule set shop: --no-flush")
				_, second := run(released, "rule set shop:big: --compress")
				_, third := run(released, "outbox emit orders order:7 paid")
				if err := errors.Join(first, second, third); err != nil {
					t.Fatal(err)
				}
			case "users":
				conn := redisconn.Dial(t, c.Nodes[0].RESP)
				wantReply(t, conn, "AUTH "+password, "+OK")
				wantReply(t, conn, "ACL SETUSER shop on >"+password+" ~shop:* +@all", "+OK")
				wantReply(t, conn, "ACL SETUSER reader on >"+password+" ~news resetchannels &news:* +@pubsub", "+OK")
				login.User = "shop"
			}
			current := livecluster.Program(t)
			check, _ := run(current, "cluster upgrade-check")
			for _, change := range test.changes {
				if !strings.Contains(check, change) {
					t.Errorf("upgrade-check lacks %q:\n%s", change, check)
				}
			}
			writer, err := c.Dial(login)
			if err != nil {
				t.Fatal(err)
			}
			defer writer.Close()
			stop := keepWriting(t, writer)
			defer stop()
			for _, node := range c.Nodes {
				node.Stop()
				node.Program = current
				node.Start()
				waitCaughtUpUnderLoad(c)
			}
			subscribe := func(want string) {
				conn := redisconn.Dial(t, c.Nodes[0].RESP)
				wantReply(t, conn, "AUTH reader "+password, "+OK")
				wantReply(t, conn, "PSUBSCRIBE news:sport:*", want)
			}
			switch name {
			case "store":
				awaitReply(t, c.Nodes[1].RESP, "RPOP jobs", "$-1")
			case "users":
				subscribe("*3")
			}
			named, _ := strings.CutSuffix(test.choice, " allkeys-lru")
			if out, err := run(current, "cluster upgrade"); livecluster.ExitCode(err) != 2 || !strings.Contains(out, named) {
				t.Errorf("without %s: %v: %s", named, err, out)
			}
			if out, err := run(current, "cluster upgrade "+test.choice); err != nil || !strings.Contains(out, fmt.Sprint(op.NewestFeatures)) {
				t.Fatalf("%v: %s", err, out)
			}
			if name == "users" {
				waitCaughtUpUnderLoad(c)
				subscribe("-NOPERM")
			}
			if cache != nil {
				cache.evictOnEveryReplica()
			} else {
				c.Want("first", "1")
			}
		})
	}
}

func TestANewClusterEvictsNothing(t *testing.T) {
	t.Parallel()
	c := livecluster.Start(t, 1, "--replicas", "1", "--groups", "1", "--maxmemory", "4mb")
	conn := redisconn.Dial(t, c.Nodes[0].RESP)
	value := strings.Repeat("v", 50_000)
	stored := 0
	reply := "+OK\r\n"
	for ; reply == "+OK\r\n" && stored < 1000; stored++ {
		reply = conn.Must(t, "SET", fmt.Sprint("order", stored), value, "EX", "1000")
	}
	if !strings.HasPrefix(reply, "-OOM") || !strings.Contains(reply, "allkeys-lru") {
		t.Fatalf("a full node answers %q; want OOM, and how to make it evict", reply)
	}
	wantReply(t, conn, "DBSIZE", fmt.Sprint(":", stored-1))
}

func TestLostDisksWaitForARestore(t *testing.T) {
	t.Parallel()
	for _, isCache := range []bool{false, true} {
		t.Run(fmt.Sprint("cache ", isCache), func(t *testing.T) {
			t.Parallel()
			c := livecluster.Start(t, 1, "--replicas", "1", "--archive", t.TempDir(), fmt.Sprint("--cache=", isCache))
			node := c.Nodes[0]
			c.Set("invoice", "7")
			suite.Eventually(t, "the archive has begun", func() error { return c.CommandLine().Command("archive", "verify").Run() })
			node.Stop()
			node.Wipe()
			node.Start()
			if !isCache {
				suite.Eventually(t, "the node names the commands", func() error { return node.LogHas("await-restore off") })
				awaitReply(t, node.RESP, "GET invoice", "-LOADING")
				suite.Eventually(t, "the wait ends", func() error {
					return c.CommandLine().Command("cluster", "config", "set", "await-restore", "off").Run()
				})
			}
			awaitReply(t, node.RESP, "GET invoice", "$-1")
		})
	}
}

func TestValuesWithoutPersistenceEndWithTheProcess(t *testing.T) {
	t.Parallel()
	const value = "must-stay-in-memory"
	for name, test := range map[string]struct {
		env, command string
		kill, stays  bool
	}{
		"a stop":            {},
		"a kill":            {kill: true},
		"a named directory": {env: "RINGRAFT_DATA=mine", stays: true},
		"an archive":        {env: "RINGRAFT_ARCHIVE=" + t.TempDir(), stays: true},
		"appendonly":        {command: "CONFIG SET appendonly yes", kill: true, stays: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			addresses := livecluster.FreeAddresses(t, 2)
			host, port, _ := strings.Cut(addresses[0], ":")
			dir := t.TempDir()
			start := func() *cluster.Process {
				cmd := exec.Command(livecluster.Program(t), "redis-server", "--bind", host, "--port", port, "--dir", dir, "--save", "", "--appendonly", "no")
				cmd.Env = cluster.Env(append(strings.Fields(test.env), "RINGRAFT_NATIVE="+addresses[1])...)
				return cluster.Run(t, cmd)
			}
			first := start()
			awaitReply(t, addresses[0], "SET token "+value, "+OK")
			if test.command != "" {
				awaitReply(t, addresses[0], test.command, "+OK")
			}
			if test.kill {
				first.Kill()
			} else if _, err := first.Stop(time.Minute); err != nil {
				t.Fatal(err)
			}
			left, _ := os.ReadDir(filepath.Join(dir, "ringraft-data"))
			if name == "a stop" && len(left) != 1 {
				t.Errorf("the data directory has %v; want only its mark", left)
			}
			start()
			awaitReply(t, addresses[0], "GET token", map[bool]string{true: value, false: "$-1"}[test.stays])
		})
	}
}

func TestANodeJoinsOnlyWithThePassword(t *testing.T) {
	t.Parallel()
	const password = "the-password-of-the-cluster"
	c := livecluster.New(t, 2)
	first, second := c.Nodes[0], c.Nodes[1]
	first.Args = append(livecluster.ServerArgs(first, "n1="+first.Peer), "--requirepass", password)
	first.Start()
	awaitReply(t, first.RESP, "AUTH "+password, "+OK")
	joining := []string{"server", "--id", "n2", "--data", second.Data, "--native", second.Native, "--peer", second.Peer, "--resp", second.RESP, "--join", first.Peer}
	for _, flags := range [][]string{nil, {"--requirepass", "another-password"}} {
		second.Args = append(slices.Clone(joining), flags...)
		second.Refuse("the cluster is protected")
	}
	second.Args = append(joining, "--requirepass", password)
	second.Start()
	awaitReply(t, second.RESP, "AUTH "+password, "+OK")
}
