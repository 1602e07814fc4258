package integration

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/testkit/cluster"
)

// patience bounds every wait for something that must happen. It is long, so that a
// busy machine fails no test; a test that passes never waits it out.
const patience = 60 * time.Second

// liveNode is a server process whose errors fail the test. Without a Program, it runs the one that is built from here.
type liveNode struct {
	cluster.Node
	t    *testing.T
	http string      // "" for none
	tls  *tls.Config // of Redis clients; nil: there is no TLS
}

func (n *liveNode) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatalf("%s: %v", n.ID, err)
	}
}

// start starts the process, and does not wait for it to serve.
func (n *liveNode) start() {
	n.t.Helper()
	if n.Program == "" {
		n.Program = program(n.t)
	}
	n.must(n.Start())
}

// dialRedis connects to the port for Redis clients.
func (n *liveNode) dialRedis() (net.Conn, error) {
	dialer := &net.Dialer{Timeout: time.Second}
	if n.tls == nil {
		return dialer.Dial("tcp", n.RESP)
	}
	return tls.DialWithDialer(dialer, "tcp", n.RESP, n.tls)
}

func exitCode(err error) int {
	var exit *exec.ExitError
	switch {
	case err == nil:
		return 0
	case errors.As(err, &exit):
		return exit.ExitCode()
	}
	return -1
}

// signal sends a signal to the process, which must be there.
func (n *liveNode) signal(s syscall.Signal) {
	n.t.Helper()
	n.must(n.Signal(s))
}

// kill ends the process as a power cut would, and waits until it is gone.
func (n *liveNode) kill() {
	n.t.Helper()
	n.signal(syscall.SIGKILL)
	<-n.Ended()
}

// stop ends the process in good order.
func (n *liveNode) stop() {
	n.t.Helper()
	n.signal(syscall.SIGTERM)
	if code := n.wait(); code != 0 {
		n.t.Fatalf("%s ended with exit code %d after SIGTERM, want 0", n.ID, code)
	}
}

// pause freezes the process: its connections stay, and nothing answers.
func (n *liveNode) pause()  { n.t.Helper(); n.signal(syscall.SIGSTOP) }
func (n *liveNode) resume() { n.t.Helper(); n.signal(syscall.SIGCONT) }

// wait returns the exit code of a process that is to end by itself.
func (n *liveNode) wait() int {
	n.t.Helper()
	code, err := n.Wait(patience)
	n.must(err)
	return code
}

// end makes sure that the latest process is gone. A cleanup with the method value n.Kill would keep an earlier one.
func (n *liveNode) end() { n.Kill() }

// logHas returns an error unless the node has logged text.
func (n *liveNode) logHas(text string) error {
	if said := n.WholeLog(); !strings.Contains(said, text) {
		return fmt.Errorf("%s only said:\n%s", n.ID, said)
	}
	return nil
}

// refuse starts the process, which must end by itself with exit code 1 and with the
// reason in its log.
func (n *liveNode) refuse(reason string) {
	n.t.Helper()
	n.start()
	code, said := n.wait(), n.Log()
	if code != 1 || !strings.Contains(said, reason) {
		n.t.Fatalf("%s ended with exit code %d and said:\n%s\nwant 1 and %q", n.ID, code, said, reason)
	}
}
