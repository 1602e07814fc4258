package cluster

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
	"time"
)

// Dev is a "ringraft dev", which starts killed nodes again. Its nodes count from 1.
type Dev struct {
	*Process // the latest
	Ports    *Ports
	Data     string // directory
}

// NewDev reserves the ports and the directory.
func NewDev(t testing.TB) *Dev {
	t.Helper()
	return &Dev{Ports: ReservePorts(t), Data: filepath.Join(t.TempDir(), "data")}
}

// Start starts a program's dev, and waits until the cluster serves. It stops when the test ends. A failed test prints the logs.
func (d *Dev) Start(t testing.TB, limit time.Duration, program string, flags ...string) {
	t.Helper()
	cmd := exec.Command(program, append([]string{"dev", "--base-port", fmt.Sprint(d.Ports.Base), "--data", d.Data}, flags...)...)
	cmd.Env = Env()
	p := Run(t, cmd)
	d.Process = p
	t.Cleanup(func() {
		_, _ = p.Stop(limit) // so that the nodes release their files. If it fails, dev has ended or Run kills it
		if t.Failed() {
			t.Logf("dev said:\n%s", p.Log())
			d.printNodeLogs(t)
		}
	})
	if err := p.AwaitLog(limit, "\nready."); err != nil {
		t.Fatal(err)
	}
}

func (d *Dev) printNodeLogs(t testing.TB) {
	files, _ := filepath.Glob(filepath.Join(d.Data, "n*.log")) // the pattern is valid
	for _, file := range files {
		log, err := os.ReadFile(file)
		t.Logf("%s, %v:\n%s", filepath.Base(file), err, Tail(string(log)))
	}
}

// Native returns a node's address for the Go client and the command line.
func (d *Dev) Native(node int) string { return d.Ports.Address(node) }

// RESP returns a node's address for Redis clients.
func (d *Dev) RESP(node int) string { return d.Ports.Address(20 + node) }

// HTTP returns a node's address for HTTP clients.
func (d *Dev) HTTP(node int) string { return d.Ports.Address(30 + node) }

var pidLine = regexp.MustCompile(`(?m)^n(\d)\b.*\bpid (\d+)`)

// Pids returns the latest process of each node.
func (d *Dev) Pids() map[int]int {
	pids := map[int]int{}
	for _, m := range pidLine.FindAllStringSubmatch(d.Log(), -1) {
		node, _ := strconv.Atoi(m[1]) // both are digits
		pids[node], _ = strconv.Atoi(m[2])
	}
	return pids
}
