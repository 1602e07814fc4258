package node

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/transport"
)

// formingNode runs n1 of a cluster whose n2 never comes, until the test ends.
func formingNode(t *testing.T) (native, redis, web string) {
	t.Helper()
	native, redis, web = freeAddress(t), freeAddress(t), freeAddress(t)
	peer, missing := freeAddress(t), freeAddress(t)
	r, w := io.Pipe()
	var log strings.Builder
	con := &console.Console{Stdin: r, Stdout: io.Discard, Stderr: &log, LookupEnv: func(string) (string, bool) { return "", false }}
	var ended sync.WaitGroup
	ended.Go(func() {
		code := clitest.RunOn(context.WithoutCancel(t.Context()), con, []string{
			"ringraft", "server", "--id", "n1", "--data", filepath.Join(t.TempDir(), "n1"), "--native", native, "--peer", peer,
			"--resp", redis, "--http", web, "--init", "n1=" + peer + ",n2=" + missing, "--stop-with-stdin",
		})
		if code != console.ExitDone {
			t.Errorf("the node ended with code %d:\n%s", code, log.String())
		}
	})
	t.Cleanup(func() {
		w.Close()
		ended.Wait()
		for line := range strings.Lines(log.String()) {
			if strings.Count(line, " node=") != 1 || !strings.Contains(line, " node=n1 ") && !strings.HasSuffix(line, " node=n1\n") {
				t.Errorf("a line does not say, once, that n1 has written it: %s", line)
			}
		}
	})
	for { // until it listens: the HTTP port is the last one
		if conn, err := net.Dial("tcp", web); err == nil {
			conn.Close()
			return native, redis, web
		}
		if !tasks.Pause(t.Context(), readyPoll/10) {
			t.Fatal("the test ended first")
		}
	}
}

const waiting = "n1 waits for n2 to form the cluster: start it, and check --init"

// TestFormingNodeSaysWhatItWaitsFor, at each port and from the first second on.
func TestFormingNodeSaysWhatItWaitsFor(t *testing.T) {
	t.Parallel()
	native, redis, web := formingNode(t)
	clitest.Invocation{}.Run(t, "get", "k", "--endpoints", native).Check(t, console.ExitUnavailable, "", waiting)
	clitest.Invocation{}.Run(t, "cluster", "status", "--endpoints", native).Check(t, console.ExitUnavailable, "unavailable: "+waiting+"\n", "")
	for command, want := range map[string]string{
		"PING": "-LOADING " + waiting, "GET k": "-LOADING " + waiting, "SET k v": "-LOADING " + waiting, "ECHO hello": "$5", "SELECT 0": "+OK",
	} {
		if got := redisSays(t, redis, command); got[0] != want {
			t.Errorf("%s: %q, want %q", command, got[0], want)
		}
	}
	if info := strings.Join(redisSays(t, redis, "INFO"), "\n"); !strings.Contains(info, "loading:1") {
		t.Errorf("INFO: %s", info)
	}
	for _, method := range []string{http.MethodGet, http.MethodPut, http.MethodDelete} {
		if code, text := ask(t, method, "http://"+web+"/k"); code != http.StatusServiceUnavailable || !strings.Contains(text, waiting) {
			t.Errorf("%s: %d, %s", method, code, text)
		}
	}
}

// TestFormingNodeRefusesOnlyWithLoading: clients take NOPERM for final.
func TestFormingNodeRefusesOnlyWithLoading(t *testing.T) {
	t.Parallel()
	_, redis, _ := formingNode(t)
	for _, name := range commandNames(t, redis) {
		for args := range 4 {
			command := strings.ReplaceAll(name, "|", " ") + strings.Repeat(" 1", args)
			reply := redisSays(t, redis, command)[0]
			kind, _, _ := strings.Cut(reply, " ")
			if kind[0] == '-' && !slices.Contains([]string{"-LOADING", "-ERR", "-NOPROTO", "-EXECABORT"}, kind) {
				t.Errorf("%s: %s", command, reply)
			}
		}
	}
}

// TestFormingNodeSurvivesEveryRequest: none may rely on what a node has only once it runs.
func TestFormingNodeSurvivesEveryRequest(t *testing.T) {
	t.Parallel()
	native, redis, web := formingNode(t)
	words := strings.Fields("k 1 0 -1 * x 3 px 100 nx get match count list info slots nodes shards myid keyslot help id getname reset resetstat " +
		"exists load flush encoding usage latest doctor whoami docs getkeys kill 0 maxmemory return")
	for _, name := range commandNames(t, redis) {
		var commands []string
		for range 40 {
			command := name
			for range rand.IntN(5) {
				command += " " + words[rand.IntN(len(words))]
			}
			commands = append(commands, command)
		}
		redisSays(t, redis, commands...)
		redisSays(t, redis, "MULTI", name+" k 1", "EXEC")
	}
	conn, err := transport.Dial(t.Context(), native, transport.ConnConfig{})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	k := []byte("k")
	for _, o := range []op.Op{
		clusterop.Hello{}, clusterop.ClusterMap{}, clusterop.Status{}, clusterop.Status{All: true}, clusterop.Transfer{Group: 1}, clusterop.SetConfig{Name: "max-bytes", Value: "1GiB"},
		op.Get{Key: k}, op.MGet{Keys: [][]byte{k}}, op.Set{Key: k, Value: k}, op.Delete{Key: k}, op.Scan{Limit: 1}, op.OpenSession{TTL: 1000},
	} {
		for level := op.Local; level <= op.Linearizable; level++ {
			res, err := conn.Do(t.Context(), &op.Request{Op: o, Level: level, Bound: uint64(level) % 3})
			if err != nil || res.Err == nil {
				t.Errorf("%T: %+v, %v; want a refusal", o, res, err)
			}
		}
	}
	for _, path := range []string{"/", "/k", "/?prefix=k", "/-/openapi.json", "/-/batch", "/-/txn", "/-/scan", "/-/ready", "/-/health", "/-/status"} {
		for _, method := range []string{http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete} {
			ask(t, method, "http://"+web+path)
		}
	}
	clitest.Invocation{}.Run(t, "get", "k", "--endpoints", native).Check(t, console.ExitUnavailable, "", waiting) // it still runs
}

// redisSays sends commands on a connection of its own and returns the lines that come back.
func redisSays(t *testing.T, address string, commands ...string) []string {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	fmt.Fprintf(conn, "%s\r\nQUIT\r\n", strings.Join(commands, "\r\n"))
	if err := conn.(*net.TCPConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}
	var lines []string
	for in := bufio.NewScanner(conn); in.Scan(); {
		lines = append(lines, in.Text())
	}
	return lines
}

// commandNames returns all commands that the node knows.
func commandNames(t *testing.T, address string) (names []string) {
	t.Helper()
	for _, line := range redisSays(t, address, "COMMAND LIST") {
		if !strings.ContainsAny(line, "*$+") {
			names = append(names, line)
		}
	}
	if len(names) < 50 {
		t.Fatalf("only %d commands: %q", len(names), names)
	}
	return names
}

func ask(t *testing.T, method, url string) (code int, body string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(`{"value":"v"}`))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	req.Close = true
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatalf("%s %s: %v", method, url, err)
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	return res.StatusCode, string(text)
}
