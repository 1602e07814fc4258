package browser

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// patience limits every wait for something that must happen. A test that passes never waits it out.
const patience = time.Minute

// cluster is three running nodes. Nobody starts a killed one again.
type cluster struct {
	program string
	base    int // port
	nodes   []*exec.Cmd
	logs    []string // files
}

// clusters counts the started ones, so that each gets ports of its own.
var clusters atomic.Uint32

// start starts a cluster, and waits until it serves. Its ports are below those that the system gives to connections. If another
// program has one of them, it uses others.
func start(t *testing.T) *cluster {
	t.Helper()
	program := filepath.Join(t.TempDir(), "ringraft")
	build := exec.Command("go", "build", "-buildvcs=false", "-o", program, "./cmd/ringraft")
	build.Dir = filepath.Join("..", "..")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("building the program: %v\n%s", err, out)
	}
	for {
		c := &cluster{program: program, base: 10_000 + 40*((os.Getpid()+int(clusters.Add(1)))%500)}
		if c.free() {
			c.run(t)
			return c
		}
	}
}

// free reports whether nobody listens at the ports of the nodes.
func (c *cluster) free() bool {
	for port := range 40 {
		l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", c.base+port))
		if err != nil {
			return false
		}
		l.Close()
	}
	return true
}

func (c *cluster) run(t *testing.T) {
	t.Helper()
	var members []string
	for i := range 3 {
		members = append(members, fmt.Sprintf("n%d=%s", i+1, c.address(10, i)))
	}
	for i := range 3 {
		id := fmt.Sprint("n", i+1)
		node := exec.Command(c.program, "server", "--id", id, "--data", filepath.Join(t.TempDir(), id), "--native", c.address(0, i), "--peer", c.address(10, i),
			"--resp", c.address(20, i), "--resp-mode", "standalone", "--admin", c.address(30, i), "--init", strings.Join(members, ","))
		node.Env = slices.DeleteFunc(os.Environ(), func(e string) bool { return strings.HasPrefix(e, "RINGRAFT_") })
		log, err := os.Create(filepath.Join(t.TempDir(), id+".log"))
		if err != nil {
			t.Fatal(err)
		}
		defer log.Close()
		node.Stderr = log
		if err := node.Start(); err != nil {
			t.Fatal(err)
		}
		c.nodes, c.logs = append(c.nodes, node), append(c.logs, log.Name())
		t.Cleanup(func() { c.kill(i) })
	}
	t.Cleanup(func() {
		for _, name := range c.logs {
			if text, err := os.ReadFile(name); t.Failed() && err == nil {
				t.Logf("%s:\n%s", filepath.Base(name), text[max(0, len(text)-10_000):])
			}
		}
	})
	for i := range 3 {
		eventually(t, "the node is ready", func() error {
			answer, err := http.Get(c.url(i) + "readyz")
			if err != nil {
				return err
			}
			defer answer.Body.Close()
			if answer.StatusCode != http.StatusOK {
				return errors.New(answer.Status)
			}
			return nil
		})
	}
}

// kill ends a node at once. It may be called again.
func (c *cluster) kill(node int) {
	_ = c.nodes[node].Process.Kill() // it fails only for a process that has ended
	_ = c.nodes[node].Wait()
}

func (c *cluster) address(door, node int) string {
	return fmt.Sprint("127.0.0.1:", c.base+door+node+1)
}

// url returns the dashboard of a node.
func (c *cluster) url(node int) string { return "http://" + c.address(30, node) + "/" }

// say sends commands to the first node, as a Redis client does, and waits for their answers.
func (c *cluster) say(t *testing.T, commands ...string) {
	t.Helper()
	conn, err := net.Dial("tcp", c.address(20, 0))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := io.WriteString(conn, strings.Join(commands, "\r\n")+"\r\nQUIT\r\n"); err != nil {
		t.Fatal(err)
	}
	if said, err := io.ReadAll(conn); err != nil || strings.Contains("\n"+string(said), "\n-") {
		t.Fatalf("%q: %s, %v", commands, said, err)
	}
}

// call runs a command of the program.
func (c *cluster) call(t *testing.T, args ...string) {
	t.Helper()
	command := exec.Command(c.program, args...)
	command.Env = append(os.Environ(), "RINGRAFT_ENDPOINTS="+c.address(0, 0))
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
