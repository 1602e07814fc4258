package redisclients

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/ringraft/ringraft/integration/testkit/cluster"
)

// patience bounds every wait for something that must happen. A test that passes never
// waits it out.
const patience = 3 * time.Minute

const nodes = 3 // of most clusters

// dev is a running ringraft dev, which starts killed nodes again.
type dev struct {
	*cluster.Dev
	nodes int
}

// start starts a cluster of three nodes and waits until it serves.
func start(t *testing.T) *dev {
	t.Helper()
	return startNodes(t, nodes)
}

// startSpread is start for a cluster in which every node leads.
func startSpread(t *testing.T) *dev {
	t.Helper()
	return startNodes(t, nodes, "--leader-placement", "spread")
}

func startNodes(t *testing.T, nodes int, flags ...string) *dev {
	t.Helper()
	d := &dev{cluster.NewDev(t), nodes}
	d.start(t, flags...)
	return d
}

// startWithSentinels is start for a cluster in standalone mode.
func startWithSentinels(t *testing.T, flags ...string) *dev {
	t.Helper()
	d := &dev{cluster.NewDev(t), nodes}
	d.start(t, append(flags, "--sentinel-port", d.port(nodes+1))...)
	return d
}

func (d *dev) start(t *testing.T, flags ...string) {
	t.Helper()
	choosesGroups := func(flag string) bool {
		return slices.Contains([]string{"--groups", "--sentinel-port", "--resp-cluster-port", "--cache"}, flag)
	}
	if !slices.ContainsFunc(flags, choosesGroups) {
		flags = append(flags, "--groups", "4") // so that requests cross groups
	}
	d.Start(t, patience, cluster.Program(t), append(flags, "--nodes", strconv.Itoa(d.nodes))...)
}

// address returns where Redis clients find a node, 1 to nodes.
func (d *dev) address(node int) string { return d.RESP(node) }

func (d *dev) port(node int) string { return strings.TrimPrefix(d.RESP(node), cluster.Localhost+":") }

func (d *dev) addresses() (list []string) {
	for i := range d.nodes {
		list = append(list, d.address(i+1))
	}
	return list
}

// sentinels returns their addresses. The ports follow those for Redis.
func (d *dev) sentinels() (list []string) {
	for i := range d.nodes {
		list = append(list, d.address(d.nodes+i+1))
	}
	return list
}

// client returns a client of a node with go-redis's default options.
func (d *dev) client(t *testing.T, node int) *redis.Client {
	t.Helper()
	return open(t, redis.NewClient(&redis.Options{Addr: d.address(node)}))
}

// linearizable returns a client whose connections read the latest, whoever wrote it.
func (d *dev) linearizable(t *testing.T, node int) *redis.Client {
	t.Helper()
	return open(t, redis.NewClient(&redis.Options{
		Addr:      d.address(node),
		OnConnect: func(ctx context.Context, c *redis.Conn) error { return c.Do(ctx, "READMODE", "linearizable").Err() },
	}))
}

// open closes a client when the test ends. TLS writes a last message then, which fails once a keepalive has found that a server was killed.
func open[C interface{ Close() error }](t *testing.T, c C) C {
	t.Cleanup(func() {
		err := c.Close()
		if err != nil && !errors.Is(err, syscall.EPIPE) && !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("Close: %v", err)
		}
	})
	return c
}

// kill ends a node's process as a power cut would. dev starts it again after seconds.
func (d *dev) kill(t *testing.T, node int) {
	t.Helper()
	if err := syscall.Kill(d.pid(t, node), syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
}

// pid returns the id of a node's latest process.
func (d *dev) pid(t *testing.T, node int) int {
	t.Helper()
	pid := d.Pids()[node]
	if pid == 0 {
		t.Fatalf("dev named no process of node %d", node)
	}
	return pid
}

// leader waits until the cluster is healthy and one node leads all groups, and returns that node.
func (d *dev) leader(t *testing.T) (node int) {
	t.Helper()
	eventually(t, "one node leads all groups", func() (err error) {
		node, err = d.soleLeader(1)
		return err
	})
	return node
}

// soleLeader asks a node for the leader of all groups. It fails unless the cluster is healthy.
func (d *dev) soleLeader(asked int) (int, error) {
	out, err := exec.Command(d.Cmd.Path, "cluster", "status", "-o", "json", "--endpoints", d.Native(asked)).Output()
	var status struct {
		State  string
		Groups []struct{ Leader string }
	}
	if err != nil || json.Unmarshal(out, &status) != nil || status.State != "healthy" || len(slices.Compact(status.Groups)) != 1 {
		return 0, fmt.Errorf("the status is %s, %v", out, err)
	}
	return strconv.Atoi(strings.TrimPrefix(status.Groups[0].Leader, "n"))
}

// allLead waits until every node is there and leads some group.
func (d *dev) allLead(t *testing.T) {
	t.Helper()
	c := d.client(t, 1)
	eventually(t, "all nodes lead", func() error {
		text, err := c.ClusterInfo(t.Context()).Result()
		if err == nil && !(strings.Contains(text, fmt.Sprintf("cluster_size:%d\r", nodes)) && strings.Contains(text, "cluster_state:ok\r")) {
			err = errors.New(text)
		}
		return err
	})
}

// eventually fails the test unless probe returns nil before patience ends.
func eventually(t testing.TB, what string, probe func() error) {
	t.Helper()
	within(t, patience, what, probe)
}

func within(t testing.TB, limit time.Duration, what string, probe func() error) {
	t.Helper()
	const between = 50 * time.Millisecond
	for deadline := time.Now().Add(limit); ; {
		err := probe()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%s: not within %v: %v", what, limit, err)
		}
		<-time.After(between)
	}
}
