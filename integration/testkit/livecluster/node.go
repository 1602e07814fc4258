package livecluster

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

// Node is a server process whose errors fail the test. Without a Program, it runs the one that is built from here.
type Node struct {
	cluster.Node
	T    *testing.T
	HTTP string      // "" for none
	TLS  *tls.Config // of Redis clients; nil: there is no TLS
}

func (n *Node) must(err error) {
	n.T.Helper()
	if err != nil {
		n.T.Fatalf("%s: %v", n.ID, err)
	}
}

// Start starts the process, and does not wait for it to serve.
func (n *Node) Start() {
	n.T.Helper()
	if n.Program == "" {
		n.Program = Program(n.T)
	}
	members := slices.Index(n.Args, "--init")
	if members >= 0 && !slices.ContainsFunc(n.Args, choosesGroups) {
		n.Args = slices.Insert(n.Args, members, "--groups", "4") // so that requests cross groups
	}
	n.must(n.Node.Start())
}

// choosesGroups reports whether a flag asks for a number of groups, or for a set-up that has its own default.
func choosesGroups(flag string) bool {
	name, _, _ := strings.Cut(flag, "=")
	return slices.Contains([]string{"--groups", "--sentinel", "--resp-mode", "--resp-cluster", "--maxmemory", "--cache"}, name)
}

// DialRedis connects to the port for Redis clients.
func (n *Node) DialRedis() (net.Conn, error) {
	dialer := &net.Dialer{Timeout: time.Second}
	if n.TLS == nil {
		return dialer.Dial("tcp", n.RESP)
	}
	return tls.DialWithDialer(dialer, "tcp", n.RESP, n.TLS)
}

// ExitCode returns the exit code in a command's error, or -1 if it has none.
func ExitCode(err error) int {
	var exit *exec.ExitError
	switch {
	case err == nil:
		return 0
	case errors.As(err, &exit):
		return exit.ExitCode()
	}
	return -1
}

// Signal sends a signal to the process, which must be there.
func (n *Node) Signal(s syscall.Signal) {
	n.T.Helper()
	n.must(n.Node.Signal(s))
}

// Kill ends the process as a power cut would, and waits until it is gone.
func (n *Node) Kill() {
	n.T.Helper()
	n.Signal(syscall.SIGKILL)
	<-n.Ended()
}

// Stop ends the process in good order.
func (n *Node) Stop() {
	n.T.Helper()
	n.Signal(syscall.SIGTERM)
	if code := n.Wait(); code != 0 {
		n.T.Fatalf("%s ended with exit code %d after SIGTERM, want 0", n.ID, code)
	}
}

// Pause freezes the process: its connections stay, and nothing answers.
func (n *Node) Pause() {
	n.T.Helper()
	n.Signal(syscall.SIGSTOP)
	suite.Eventually(n.T, n.ID+" stands still", func() error { return cluster.CheckStopped(n.Pid()) })
}

// Resume undoes Pause.
func (n *Node) Resume() { n.T.Helper(); n.Signal(syscall.SIGCONT) }

// Wait returns the exit code of a process that is to end by itself.
func (n *Node) Wait() int {
	n.T.Helper()
	code, err := n.Node.Wait(suite.Timeout)
	n.must(err)
	return code
}

// End makes sure that the latest process is gone. A cleanup with the method value n.Node.Kill would keep an earlier one.
func (n *Node) End() { n.Node.Kill() }

// LogHas returns an error unless the node has logged text.
func (n *Node) LogHas(text string) error {
	if said := n.WholeLog(); !strings.Contains(said, text) {
		return fmt.Errorf("%s only said:\n%s", n.ID, said)
	}
	return nil
}

// Refuse starts the process, which must end by itself with exit code 1 and with the
// reason in its log.
func (n *Node) Refuse(reason string) {
	n.T.Helper()
	n.Start()
	code, said := n.Wait(), n.Log()
	if code != 1 || !strings.Contains(said, reason) {
		n.T.Fatalf("%s ended with exit code %d and said:\n%s\nwant 1 and %q", n.ID, code, said, reason)
	}
}

// Program builds the program once, under the race detector if the tests are. Simulations never ask for it.
func Program(t *testing.T) string {
	t.Helper()
	return cluster.Program(t, fmt.Sprint("-race=", suite.Race))
}

// PeakMemory returns the most memory, in bytes, that the process has had at a time.
func PeakMemory(t *testing.T, n *Node) int {
	t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.Pid()))
	if err != nil {
		t.Logf("memory is not checked: %v", err)
		return 0
	}
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	kib, err := strconv.Atoi(strings.Fields(rest)[0])
	if err != nil {
		t.Fatal(err)
	}
	return kib << 10
}

func (n *Node) Wipe() {
	n.T.Helper()
	if err := os.RemoveAll(n.Data); err != nil {
		n.T.Fatal(err)
	}
}

// RequestHTTP sends requests to a node's HTTP front, their targets as they are given.
func RequestHTTP(t *testing.T, addr, method, target, body string, header ...string) (status int, answer string, raw http.Header) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, "http://"+addr+"/", strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.URL.Opaque = target // nothing is cleaned or encoded
	for _, line := range append(header, "Read-Consistency: linearizable") {
		name, value, _ := strings.Cut(line, ": ")
		req.Header.Set(name, value)
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	return res.StatusCode, string(text), res.Header
}
