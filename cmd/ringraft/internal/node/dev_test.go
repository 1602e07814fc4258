package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gofrs/flock"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/integration/testkit/proxy"
	"github.com/ringraft/ringraft/internal/net/loadgen"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/server"
	"github.com/ringraft/ringraft/shard/storage"
)

// standIn, as its first argument, makes the test program stand in for a node.
const standIn = "stand-in-node"

// standInNode serves, which means that it waits for the end of standard input, or fails.
func standInNode(behaviour string) int {
	if behaviour == "fail" {
		fmt.Fprintln(os.Stderr, "starting\nthe data directory is damaged")
		return 1
	}
	_, _ = io.Copy(io.Discard, os.Stdin)
	fmt.Fprintln(os.Stderr, "stopped in good order")
	return 0
}

// keptNode starts a stand-in and keeps it running until the returned function is
// called. What is said of it comes along the channel.
func keptNode(t *testing.T, behaviour string) (n *devNode, said <-chan string, stop func()) {
	t.Helper()
	lines := make(chan string, 100)
	n = &devNode{
		id: "n1", log: filepath.Join(t.TempDir(), "n1.log"), program: os.Args[0], args: []string{standIn, behaviour},
		away: time.Millisecond, say: func(format string, args ...any) { lines <- fmt.Sprintf(format, args...) },
	}
	ctx, cancel := context.WithCancel(t.Context())
	if err := n.start(ctx); err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	wg.Go(func() { n.keep(ctx) })
	stop = func() { cancel(); wg.Wait() }
	t.Cleanup(stop)
	return n, lines, stop
}

func TestDevNodeIsStartedAgainWhenItIsKilled(t *testing.T) {
	t.Parallel()
	n, said, _ := keptNode(t, "serve")
	first := n.pid.Load()
	process, err := os.FindProcess(int(first))
	if err != nil {
		t.Fatal(err)
	}
	if err := process.Kill(); err != nil {
		t.Fatal(err)
	}
	if line := <-said; !strings.Contains(line, strconv.FormatInt(first, 10)) || !strings.Contains(line, "signal: killed") {
		t.Errorf("said %q; want the process and how it ended", line)
	}
	line, second := <-said, n.pid.Load()
	if second == first || !strings.Contains(line, strconv.FormatInt(second, 10)) {
		t.Errorf("said %q, process %d; want another one than %d", line, second, first)
	}
}

func TestDevNodeStopsInGoodOrder(t *testing.T) {
	t.Parallel()
	n, said, stop := keptNode(t, "serve")
	stop()
	log, err := os.ReadFile(n.log)
	if err != nil || string(log) != "stopped in good order\n" {
		t.Errorf("log %q, %v", log, err)
	}
	if len(said) != 0 {
		t.Errorf("said %q, want nothing", <-said)
	}
}

func TestDevNodeThatFailsTellsWhy(t *testing.T) {
	t.Parallel()
	_, said, _ := keptNode(t, "fail")
	if line := <-said; !strings.Contains(line, "exit status 1: the data directory is damaged") {
		t.Errorf("said %q; want the last line of the log", line)
	}
}

func TestTourCanBeTypedAsItStands(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ native, want string }{
		{"127.0.0.1:9001", "bin/ringraft --endpoints 127.0.0.1:9001 set greeting hello"},
		{console.DefaultEndpoints, "bin/ringraft set greeting hello"},
	} {
		d := &devCluster{typed: "bin/ringraft", nodes: []*devNode{{id: "n1", native: test.native}}}
		if got := d.tour(); !strings.Contains(got, "\n  "+test.want+"\n") {
			t.Errorf("nodes at %s: the tour lacks %q:\n%s", test.native, test.want, got)
		}
	}
}

func TestDevNamesTheFlagForATakenPort(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	port := l.Addr().(*net.TCPAddr).Port
	clitest.Invocation{}.Run(t, "dev", "--nodes", "1", "--data", t.TempDir(), "--base-port", strconv.Itoa(port-1)).
		Check(t, console.ExitFailed, "", "--base-port")
	clitest.Invocation{}.Run(t, "dev", "--nodes", "1", "--data", t.TempDir(), "--resp-port", "0", "--resp-cluster-port", strconv.Itoa(port)).
		Check(t, console.ExitFailed, "", "--resp-cluster-port")
	clitest.Invocation{}.Run(t, "dev", "--nodes", "1", "--data", t.TempDir(), "--resp-port", "0", "--resp-cluster-port", strconv.Itoa(port-1), "--resp-cluster-range", "2").
		Check(t, console.ExitFailed, "", "--resp-cluster-port")
}

func TestDevRefusesTooFewCopiesInMemory(t *testing.T) {
	t.Parallel()
	for args, message := range map[string]string{"--witness --nodes 2": "--witness needs", "--witness --replicas 1": "--witness needs", "--memory-copies 1": "--memory-copies"} {
		clitest.Invocation{}.Run(t, append([]string{"dev", "--data", t.TempDir()}, strings.Fields(args)...)...).Check(t, console.ExitUsage, "", message)
	}
}

func TestDevRefusesTheDataOfAnotherCluster(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, id := range []string{"n1", "n2", "n3"} {
		if err := os.Mkdir(filepath.Join(dir, id), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	clitest.Invocation{}.Run(t, "dev", "--nodes", "5", "--data", dir).Check(t, console.ExitUsage, "", "--nodes 3")
}

func TestDevRefusesFlagsThatItsStoredClusterLacks(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	nodes := []placement.Node{{ID: "n1"}, {ID: "n2"}, {ID: "n3"}}
	for _, n := range nodes {
		if err := os.Mkdir(filepath.Join(dir, n.ID), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	stored, err := placement.New("c", nodes, 4, 3, placement.Settings{MaxBytes: 1 << 30})
	if err != nil {
		t.Fatal(err)
	}
	data, err := storage.Open(filepath.Join(dir, "n1"), storage.Config{Node: "n1"})
	if err == nil {
		err = errors.Join(data.SaveMap(op.EncodeDetail(stored)), data.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, flag := range []string{"--cache", "--groups 8", "--replicas 1", "--memory-copies 2", "--slots redis", "--leader-placement together"} {
		args := strings.Fields(flag)
		clitest.Invocation{}.Run(t, append([]string{"dev", "--data", dir}, args...)...).Check(t, console.ExitUsage, "", args[0]+" applies only to a new cluster")
	}
	running := flock.New(filepath.Join(dir, "lock")) // it ends a start that the flags allow
	if held, err := running.TryLock(); !held {
		t.Fatal(err)
	}
	defer running.Close()
	same := "--groups 4 --replicas 3 --memory-copies 3 --slots xxhash --leader-placement spread --resp-port 0"
	clitest.Invocation{}.Run(t, append([]string{"dev", "--data", dir}, strings.Fields(same)...)...).Check(t, console.ExitFailed, "", "already running")
}

func TestDevRefusesTheDataOfARunningCluster(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	running := flock.New(filepath.Join(dir, "lock"))
	if held, err := running.TryLock(); !held {
		t.Fatal(err)
	}
	defer running.Close()
	clitest.Invocation{}.Run(t, "dev", "--nodes", "1", "--data", dir, "--resp-port", "0").
		Check(t, console.ExitFailed, "", "already running in --data "+dir)
}

func TestDevNodesDoNotSeeTheEnvironment(t *testing.T) {
	t.Parallel()
	got := withoutOwnVariables([]string{"PATH=/bin", "RINGRAFT_DATA=/d", "HOME=/"})
	if want := "PATH=/bin HOME=/"; strings.Join(got, " ") != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestReadyWaitsForEveryLeader(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	if err := ready(t.Context(), s.Cluster.Endpoints(), ""); err != nil {
		t.Errorf("ready: %v", err)
	}
	s.Cluster.Intercept(func(_ string, req op.Request) *proxy.Fault {
		if req.Op.Code() == op.CodeStatus {
			return &proxy.Fault{Err: op.Unavailable("starting")}
		}
		return nil
	})
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if err := ready(ctx, s.Cluster.Endpoints(), ""); console.ExitCode(err) != console.ExitUnavailable {
		t.Errorf("without an answer: err = %v, want unavailable", err)
	}
}

func TestSecureDevClusterKeepsItsCertificates(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	var first []byte
	for range 2 {
		d := &devCluster{data: data, nodes: []*devNode{{id: "n1"}, {id: "n2"}}}
		if err := d.secure(); err != nil {
			t.Fatal(err)
		}
		own := filepath.Join(data, "certs", "node-n2")
		if got := d.nodes[1].args; !slices.Equal(got, []string{"--certs", own}) {
			t.Errorf("n2 is started with %q", got)
		}
		if tour := d.tour(); !strings.Contains(tour, "export RINGRAFT_CERTS="+d.certs+"\n") || !strings.Contains(tour, "https://") {
			t.Errorf("the tour is %s", tour)
		}
		text, err := os.ReadFile(filepath.Join(own, "tls.crt"))
		if err != nil || first != nil && !bytes.Equal(text, first) {
			t.Errorf("the certificate has changed, or %v", err)
		}
		first = text
	}
}

// TestCommandsTalkTLS: the certificates come from the flag or from the environment.
func TestCommandsTalkTLS(t *testing.T) {
	t.Parallel()
	d := &devCluster{data: t.TempDir(), nodes: []*devNode{{id: "n1"}}}
	if err := d.secure(); err != nil {
		t.Fatal(err)
	}
	n, err := server.New(server.Config{Certs: d.nodes[0].args[1], Redis: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	if err := n.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	env := map[string]string{"RINGRAFT_ENDPOINTS": n.Native()}
	clitest.Invocation{Env: env}.Run(t, "set", "k", "v", "--certs", d.certs).Check(t, console.ExitDone, "version 1\n", "")
	clitest.Invocation{Env: env}.Run(t, "get", "k", "--certs", t.TempDir()).Check(t, console.ExitUsage, "", "--certs: ")
	env["RINGRAFT_CERTS"] = d.certs
	for _, door := range [][]string{{"--wire"}, {"--resp", n.Redis()}, nil} {
		args := append([]string{"bench", "--op", "get", "--keys", "10", "--clients", "2", "--requests", "20", "--warmup", "0s"}, door...)
		var r loadgen.Result
		o := clitest.Invocation{Env: env}.Run(t, args...)
		if o.Parse(t, &r); r.OK != 20 {
			t.Errorf("%q: %d requests are answered: %s", args, r.OK, o.Err)
		}
	}
	clitest.Invocation{Env: env}.Run(t, "get", "k").Check(t, console.ExitDone, "v", "")
}
