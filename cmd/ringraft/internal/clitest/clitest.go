// Package clitest runs commands in the process of a test, against a cluster whose answers the test can change or drop.
//
// A package's TestMain calls [Main] with the commands that its tests use. Each command has its own input, output and environment,
// so tests can run in parallel.
package clitest

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/urfave/cli/v2"
	"go.uber.org/goleak"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/integration/testkit/proxy"
	"github.com/ringraft/ringraft/integration/testkit/testhash"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/server"
)

// underTest has the commands that tests can run. Main sets it before the first test.
var underTest []console.CommandList

// Main runs the tests of a package with these commands, and fails if they leave a goroutine behind.
func Main(m *testing.M, commands ...console.CommandList) {
	underTest = commands
	goleak.VerifyTestMain(m)
}

// RunOn runs a command line, with the program name first, on a console of the test's own. It returns the exit code.
func RunOn(ctx context.Context, con *console.Console, args []string) int {
	con.Commands = func(con *console.Console) (all []*cli.Command) {
		for _, list := range underTest {
			all = append(all, list(con)...)
		}
		return all
	}
	return con.Run(ctx, args)
}

// Outcome is what a command left behind.
type Outcome struct {
	Code     int
	Out, Err string
}

// Invocation is a command line with its surroundings. The zero value has an empty
// standard input and environment.
type Invocation struct {
	Stdin    string
	Env      map[string]string
	Terminal bool
	Also     io.Writer // gets the output, too, unless it is nil
}

// Run runs a command, and waits for it.
func (i Invocation) Run(t *testing.T, args ...string) Outcome {
	t.Helper()
	return i.RunIn(t.Context(), t, args...)
}

// RunIn is Run with a context, whose end interrupts the command.
func (i Invocation) RunIn(ctx context.Context, t *testing.T, args ...string) Outcome {
	t.Helper()
	var out, err bytes.Buffer
	con := &console.Console{
		Stdin: strings.NewReader(i.Stdin), Stdout: &out, Stderr: &err,
		LookupEnv:   func(name string) (string, bool) { v, ok := i.Env[name]; return v, ok },
		OutTerminal: i.Terminal, ErrTerminal: i.Terminal,
	}
	if i.Also != nil {
		con.Stdout = io.MultiWriter(&out, i.Also)
	}
	code := RunOn(ctx, con, append([]string{"ringraft"}, args...))
	return Outcome{code, out.String(), err.String()}
}

// Check fails the test unless the command ended with code, wrote exactly out, and
// a message that holds message, or none if that is "".
func (o Outcome) Check(t *testing.T, code int, out, message string) {
	t.Helper()
	if o.Code != code || o.Out != out {
		t.Errorf("exit code %d, output %q; want %d, %q (messages: %s)", o.Code, o.Out, code, out, o.Err)
	}
	if !strings.Contains(o.Err, message) || message == "" && o.Err != "" {
		t.Errorf("messages %q; want %q in them", o.Err, message)
	}
}

// Parse fails the test unless the command succeeded with one JSON document, which it
// puts into v.
func (o Outcome) Parse(t *testing.T, v any) {
	t.Helper()
	if o.Code != console.ExitDone {
		t.Fatalf("exit code %d: %s", o.Code, o.Err)
	}
	if err := json.Unmarshal([]byte(o.Out), v); err != nil {
		t.Fatalf("output %q is not valid JSON: %v", o.Out, err)
	}
}

// Shell runs commands against a cluster.
type Shell struct {
	Cluster *proxy.Cluster
	Env     map[string]string
}

// NewShell returns a shell for a cluster of one node and four groups.
func NewShell(t *testing.T) *Shell {
	t.Helper()
	return NewShellOf(t, 1)
}

// NewShellOf is NewShell with a number of nodes.
func NewShellOf(t *testing.T, nodes int) *Shell {
	t.Helper()
	cluster := proxy.Start(t, server.LocalConfig{Nodes: nodes, Groups: 4})
	return &Shell{cluster, map[string]string{
		"RINGRAFT_ENDPOINTS": strings.Join(cluster.Endpoints(), ","),
		"RINGRAFT_TIMEOUT":   "2m", // the machine may be busy
	}}
}

// NewDirectShell is NewShell without proxies, so Cluster is nil. Its node has a short election timeout, which a new group
// waits for. Use it in tests that split groups.
func NewDirectShell(t *testing.T) *Shell {
	t.Helper()
	node := StartNode(t, server.Config{Groups: 4, Slots: testhash.Hash().String()})
	return &Shell{Env: map[string]string{"RINGRAFT_ENDPOINTS": node.Native(), "RINGRAFT_TIMEOUT": "2m"}}
}

// Run runs a command, and waits for it.
func (s *Shell) Run(t *testing.T, args ...string) Outcome {
	t.Helper()
	return Invocation{Env: s.Env}.Run(t, args...)
}

// RunWith is Run with a standard input.
func (s *Shell) RunWith(t *testing.T, stdin string, args ...string) Outcome {
	t.Helper()
	return Invocation{Env: s.Env, Stdin: stdin}.Run(t, args...)
}

// Disturb applies a fault to all requests with the code.
func (s *Shell) Disturb(code op.Code, fault proxy.Fault) {
	s.Cluster.Intercept(func(_ string, req op.Request) *proxy.Fault {
		if req.Op.Code() == code {
			return &fault
		}
		return nil
	})
}

// Put runs set with args, which must succeed.
func (s *Shell) Put(t *testing.T, stdin string, args ...string) {
	t.Helper()
	if o := s.RunWith(t, stdin, append([]string{"set"}, args...)...); o.Code != console.ExitDone {
		t.Fatalf("set %q: exit code %d: %s", args, o.Code, o.Err)
	}
}

// RunUntilSent repeats a command with a short time limit while nothing has happened. On a busy machine, the time can end before the write.
func (s *Shell) RunUntilSent(t *testing.T, stdin string, args ...string) Outcome {
	t.Helper()
	o := s.RunWith(t, stdin, args...)
	for try := 0; o.Code == console.ExitUnavailable && try < 100; try++ {
		o = s.RunWith(t, stdin, args...)
	}
	return o
}

// WriterFunc is a function as an io.Writer.
type WriterFunc func([]byte) (int, error)

func (f WriterFunc) Write(b []byte) (int, error) { return f(b) }

// StartNode starts a node, and waits until it serves.
func StartNode(t *testing.T, cfg server.Config) *server.Node {
	t.Helper()
	cfg.StopTimeout = 100 * time.Millisecond // some have no majority in the end
	n, err := server.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = n.Close() })
	if err := n.Ready(t.Context()); err != nil {
		t.Fatal(err)
	}
	return n
}
