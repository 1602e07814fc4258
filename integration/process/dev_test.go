package process

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/integration/testkit/cluster"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

func TestTheTourShowsAnEviction(t *testing.T) {
	t.Parallel()
	livecluster.WaitForTurn(t)
	d := cluster.NewDev(t)
	d.Start(t, suite.Timeout, livecluster.Program(t), "--cache")
	if err := d.AwaitLog(suite.Timeout, "Ctrl-C stops"); err != nil {
		t.Fatal(err)
	}
	_, tour, _ := strings.Cut(d.Log(), "and store three:")
	tour, _, _ = strings.Cut(tour, "Ctrl-C stops")
	shell := exec.Command("sh", "-ec", tour)
	shell.Env = cluster.Env()
	out, err := shell.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v: %s", tour, err, out)
	}
	c := liveDev{d, t}.connect()
	for key, want := range map[string]error{"{lru}a": client.ErrNotFound, "{lru}b": nil, "{lru}c": nil} {
		if _, err := c.Get(t.Context(), key); !errors.Is(err, want) {
			t.Errorf("%s: %v; want %v. The tour has printed:\n%s", key, err, want, out)
		}
	}
}

// TestDevClusterSurvivesAKill goes the way of the README's tour: dev, set, kill -9 of
// one node, get, the node comes back, Ctrl-C.
func TestDevClusterSurvivesAKill(t *testing.T) {
	t.Parallel()
	d := startDev(t, livecluster.Program(t))
	cl := d.connect()
	ctx := t.Context()
	if _, err := cl.Set(ctx, "greeting", []byte("hello")); err != nil {
		t.Fatal(err)
	}
	d.wantThroughFronts("greeting", "hello")
	first := d.Pids()
	kill(t, first[1], syscall.SIGKILL)
	v, err := cl.Get(ctx, "greeting", client.At(client.Linearizable))
	if err != nil || string(v.Bytes) != "hello" {
		t.Fatalf("after the kill: %q, %v", v.Bytes, err)
	}
	if err := d.AwaitLog(suite.Timeout, "n1 is running again"); err != nil {
		t.Fatal(err)
	}
	second := d.Pids()
	if second[1] == first[1] || second[2] != first[2] {
		t.Errorf("processes %v, then %v; want another one for n1 alone", first, second)
	}
	suite.Eventually(t, "n1 is up", func() error {
		nodes, err := direct.Of(cl).Status(ctx)
		if err != nil {
			return err
		}
		for _, n := range nodes {
			if n.Node == "n1" && n.State == "up" {
				return nil
			}
		}
		return fmt.Errorf("%+v", nodes)
	})
	if code := d.endWith(syscall.SIGINT); code != 0 {
		t.Errorf("exit code %d after SIGINT, want 0", code)
	}
	wantGone(t, second)
}

// TestDevNodesEndWithTheirParent kills dev itself.
func TestDevNodesEndWithTheirParent(t *testing.T) {
	t.Parallel()
	d := startDev(t, livecluster.Program(t))
	d.endWith(syscall.SIGKILL)
	wantGone(t, d.Pids())
}

// liveDev is a running ringraft dev.
type liveDev struct {
	*cluster.Dev
	t *testing.T
}

// startDev starts a program's dev, and waits until it says that it is ready.
func startDev(t *testing.T, program string) liveDev {
	t.Helper()
	livecluster.WaitForTurn(t)
	d := liveDev{cluster.NewDev(t), t}
	d.Start(t, suite.Timeout, program)
	return d
}

func (d liveDev) connect() *client.Client {
	d.t.Helper()
	ctx, cancel := context.WithTimeout(d.t.Context(), suite.Timeout)
	defer cancel()
	cl, err := client.New(ctx, client.Config{Endpoints: []string{d.Native(1), d.Native(2), d.Native(3)}})
	if err != nil {
		d.t.Fatal(err)
	}
	d.t.Cleanup(func() { cl.Close() })
	return cl
}

// wantThroughFronts fails the test unless all nodes show the value to Redis and HTTP
// clients at the ports that go with --base-port.
func (d liveDev) wantThroughFronts(key, want string) {
	d.t.Helper()
	for i := range 3 {
		redis := redisconn.Dial(d.t, d.RESP(i+1))
		redis.Must(d.t, "READMODE", "linearizable")
		if got := redis.Must(d.t, "GET", key); got != redisconn.Bulk(want) {
			d.t.Errorf("node %d, Redis: %q, want %s", i+1, got, want)
		}
		if status, got, _ := livecluster.RequestHTTP(d.t, d.HTTP(i+1), "GET", "/"+key, "", "Accept: application/octet-stream"); got != want {
			d.t.Errorf("node %d, HTTP: %d %q, want %s", i+1, status, got, want)
		}
	}
}

// endWith sends a signal to dev, and returns its exit code.
func (d liveDev) endWith(s syscall.Signal) int {
	d.t.Helper()
	kill(d.t, d.Pid(), s)
	code, err := d.Wait(suite.Timeout)
	if err != nil {
		d.t.Fatal(err)
	}
	return code
}

func kill(t *testing.T, pid int, s syscall.Signal) {
	t.Helper()
	if err := syscall.Kill(pid, s); err != nil {
		t.Fatalf("signal %v to process %d: %v", s, pid, err)
	}
}

// hasEnded reports whether a process is gone, or dead and not yet taken notice of by
// whoever inherited it.
func hasEnded(pid int) bool {
	if errors.Is(syscall.Kill(pid, 0), syscall.ESRCH) {
		return true
	}
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	return err == nil && bytes.Contains(stat, []byte(") Z "))
}

// wantGone fails the test unless the processes end.
func wantGone(t *testing.T, pids map[int]int) {
	t.Helper()
	if len(pids) != 3 {
		t.Errorf("dev told of %d processes, want 3", len(pids))
	}
	suite.Eventually(t, "all nodes end", func() error {
		for id, pid := range pids {
			if !hasEnded(pid) {
				return fmt.Errorf("n%d, process %d, is still there", id, pid)
			}
		}
		return nil
	})
}
