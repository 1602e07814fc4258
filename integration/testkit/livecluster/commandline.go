package livecluster

import (
	"bytes"
	"os/exec"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
)

// CommandLine runs the program against a cluster.
type CommandLine struct {
	T         *testing.T
	Endpoints string
	certs     string
}

func (c *Cluster) CommandLine() CommandLine {
	return CommandLine{c.T, strings.Join(c.Endpoints(), ","), c.Admin}
}

// Command returns the program with args, which ends with the test.
func (cl CommandLine) Command(args ...string) *exec.Cmd {
	cl.T.Helper()
	cmd := exec.CommandContext(cl.T.Context(), Program(cl.T), args...)
	cmd.Env = cluster.Env("RINGRAFT_ENDPOINTS=" + cl.Endpoints)
	if cl.certs != "" {
		cmd.Env = append(cmd.Env, "RINGRAFT_CERTS="+cl.certs)
	}
	return cmd
}

// Run runs the program with args and stdin, and returns what it printed and its code.
func (cl CommandLine) Run(stdin []byte, args ...string) (out []byte, messages string, code int) {
	cl.T.Helper()
	cmd := cl.Command(args...)
	cmd.Stdin = bytes.NewReader(stdin)
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	code = ExitCode(cmd.Run())
	return stdout.Bytes(), stderr.String(), code
}

// Want fails the test unless the program succeeds, and returns what it printed.
func (cl CommandLine) Want(stdin []byte, args ...string) []byte {
	cl.T.Helper()
	out, messages, code := cl.Run(stdin, args...)
	if code != 0 {
		cl.T.Fatalf("ringraft %q: exit code %d: %s", args, code, messages)
	}
	return out
}
