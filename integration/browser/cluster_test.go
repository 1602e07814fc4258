package browser

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	launcher "github.com/ringraft/ringraft/integration/testkit/cluster"
)

// patience limits every wait for something that must happen. A test that passes never waits it out.
const patience = time.Minute

func TestMain(m *testing.M) {
	defer launcher.RemovePrograms()
	m.Run()
}

// cluster is three running nodes. Nobody starts a killed one again.
type cluster struct {
	nodes  []*launcher.Node
	admin  []string // addresses
	client *client.Client
	login  string // the command AUTH, once there are users
}

// start starts a cluster with a --resp-mode, and waits until it serves.
func start(t *testing.T, mode string) *cluster {
	t.Helper()
	nodes, err := launcher.Nodes(launcher.Program(t), t.TempDir(), launcher.OwnHost(), 3, "--resp-mode", mode)
	if err != nil {
		t.Fatal(err)
	}
	c := &cluster{nodes: nodes}
	ports := launcher.ReservePorts(t)
	for i, n := range nodes {
		c.admin = append(c.admin, ports.NextAddress())
		n.Args = append(n.Args, "--admin", c.admin[i])
		if err := n.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			n.Kill()
			if t.Failed() {
				t.Logf("log of %s:\n%s", n.ID, launcher.Tail(n.Log()))
			}
		})
	}
	for i := range nodes {
		eventually(t, "the node is ready", func() error { return c.ready(i) })
	}
	c.client, err = client.New(t.Context(), client.Config{Endpoints: []string{nodes[0].Native}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.client.Close() })
	return c
}

func (c *cluster) ready(node int) error {
	answer, err := http.Get(c.url(node) + "readyz")
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return errors.New(answer.Status)
	}
	return nil
}

// url returns the dashboard of a node.
func (c *cluster) url(node int) string { return "http://" + c.admin[node] + "/" }

// listenBeside opens another port on the host of the dashboards.
func (c *cluster) listenBeside(t *testing.T) net.Listener {
	t.Helper()
	host, _, _ := net.SplitHostPort(c.admin[0])
	l, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// has fails the test unless a line of the reply to a command is want.
func (c *cluster) has(t *testing.T, db int, command, want string) {
	t.Helper()
	if got := c.say(t, fmt.Sprint("SELECT ", db), command); !strings.Contains(got, "\n"+want+"\r") {
		t.Errorf("%s: %.200q, want %q", command, got, want)
	}
}

// say sends commands to the first node, as a Redis client does, and returns their replies.
func (c *cluster) say(t *testing.T, commands ...string) string {
	t.Helper()
	if c.login != "" {
		commands = append([]string{c.login}, commands...)
	}
	conn, err := net.Dial("tcp", c.nodes[0].RESP)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := io.WriteString(conn, strings.Join(commands, "\r\n")+"\r\nQUIT\r\n"); err != nil {
		t.Fatal(err)
	}
	said, err := io.ReadAll(conn)
	if err != nil || strings.Contains("\n"+string(said), "\n-") {
		t.Fatalf("%q: %s, %v", commands, said, err)
	}
	return string(said)
}

// call runs a command of the program.
func (c *cluster) call(t *testing.T, args ...string) {
	t.Helper()
	command := exec.Command(c.nodes[0].Program, args...)
	command.Env = launcher.Env("RINGRAFT_ENDPOINTS=" + c.nodes[0].Native)
	if out, err := command.CombinedOutput(); err != nil {
		t.Fatalf("ringraft %q: %v\n%s", args, err, out)
	}
}

// eventually fails the test unless probe returns nil before patience ends.
func eventually(t *testing.T, what string, probe func() error) {
	t.Helper()
	for deadline := time.Now().Add(patience); ; <-time.After(50 * time.Millisecond) {
		err := probe()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%s: not within %v: %v", what, patience, err)
		}
	}
}
