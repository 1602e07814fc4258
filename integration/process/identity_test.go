package process

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	redigo "github.com/gomodule/redigo/redis"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/cluster"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

// TestWipedOrDamagedNodeRejoins with TLS, and with the flags that it always had.
func TestWipedOrDamagedNodeRejoins(t *testing.T) {
	t.Parallel()
	c, _ := startSecuredCluster(t, 3)
	c.Set("before", "1")
	n := c.Nodes[2]
	for _, damage := range []func(){n.Wipe, func() { remove(t, filepath.Join(n.Data, "groups", fmt.Sprint("0.", joinedAt(c, n)), "stable.db")) }} {
		before := joinedAt(c, n)
		n.Kill()
		damage()
		n.Start()
		c.WaitCaughtUp()
		if joinedAt(c, n) == before {
			t.Error("the node has its old identity")
		}
	}
	c.Want("before", "1")
}

// TestReplacedCopyRejoinsWithoutARestart: it starts while the nodes that know its successor are down.
func TestReplacedCopyRejoinsWithoutARestart(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := livecluster.Start(t, 3, "--groups", "1")
	c.Set("before", "1")
	c.WaitCaughtUp()
	n := c.Nodes[2]
	n.Stop()
	if err := os.Rename(n.Data, n.Data+".copy"); err != nil {
		t.Fatal(err)
	}
	n.Start()
	c.WaitCaughtUp()
	for _, node := range c.Nodes {
		node.Kill()
	}
	n.Wipe()
	if err := os.Rename(n.Data+".copy", n.Data); err != nil {
		t.Fatal(err)
	}
	starts := strings.Count(n.WholeLog(), "node is serving")
	n.Start()
	suite.Eventually(t, "the copy runs", func() error {
		if strings.Count(n.WholeLog(), "node is serving") == starts {
			return errors.New("it has not said so")
		}
		return nil
	})
	c.Nodes[0].Start()
	c.Nodes[1].Start()
	suite.Eventually(t, "the copy gives up", func() error { return n.LogHas("starts again") })
	c.WaitCaughtUp()
	c.Want("before", "1")
}

func joinedAt(c *livecluster.Cluster, n *livecluster.Node) (epoch uint64) {
	listed, _ := c.ClusterMap().Node(n.ID)
	return listed.Joined
}

func TestSecondProcessPushesOutNoLivingNode(t *testing.T) {
	t.Parallel()
	c := livecluster.Start(t, 3, "--groups", "1")
	addresses := livecluster.FreeAddresses(t, 2)
	second := &livecluster.Node{T: t, Node: cluster.Node{ID: "n3", LogFile: filepath.Join(t.TempDir(), "log")}}
	t.Cleanup(second.End)
	second.Args = []string{"server", "--id", "n3", "--data", t.TempDir(), "--native", addresses[0], "--peer", addresses[1], "--join", c.Nodes[0].Peer, "--stop-with-stdin"}
	second.Refuse("n3 is running at")
	c.Nodes[2].Kill() // as for a restart
	second.Start()
	suite.Eventually(t, "the second process waits", func() error { return second.LogHas("may still be running") })
	if joinedAt(c, second) != 0 {
		t.Error("n3 was replaced")
	}
}

// TestWipedNodeDoesNotMakeAQuorum leaves acknowledged writes on one node that is
// down, while the other two are one that was away and one that was wiped. They must
// not elect a leader that never saw the writes.
func TestWipedNodeDoesNotMakeAQuorum(t *testing.T) {
	t.Parallel()
	c := livecluster.Start(t, 3)
	stays, wiped, away := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	away.Kill()
	records := numbered(1000)
	startImport(c, records).finish()
	stays.Kill()
	wiped.Kill()

	wiped.Wipe()
	away.Start()
	wiped.Start()
	suite.Eventually(t, "the wiped node waits", func() error { return wiped.LogHas("no majority") })
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	if v, err := c.Client.Get(ctx, "key-0", client.At(client.Linearizable)); err == nil {
		t.Fatalf("one node of three answers: %q", v.Bytes)
	}
	if _, err := c.Client.Set(ctx, "key-0", []byte("lost")); err == nil {
		t.Fatal("one node of three takes a write")
	}

	stays.Start()
	c.WaitReady()
	wantAll(c, records)
}

// TestDamagedNodeAnswersLoading: unlike an empty one, it knows its users.
func TestDamagedNodeAnswersLoading(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := livecluster.Start(t, 3, "--groups", "1")
	c.WaitCaughtUp()
	for _, node := range c.Nodes {
		node.Kill()
	}
	n := c.Nodes[0]
	remove(t, filepath.Join(n.Data, "identity.json"))
	n.Start()
	suite.Eventually(t, "the node waits", func() error { return n.LogHas("waiting for the cluster to join") })
	conn, err := redigo.Dial("tcp", n.RESP)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	for name, args := range map[string][]any{"WATCH": {"k"}, "ACL": {"LIST"}, "CONFIG": {"SET", "maxmemory", "1gb"}} {
		if _, err := conn.Do(name, args...); err == nil || !strings.HasPrefix(err.Error(), "LOADING ") {
			t.Errorf("%s: got %v, want LOADING", name, err)
		}
	}
}

// numbered returns count records.
func numbered(count int) map[string][]byte {
	records := map[string][]byte{}
	for i := range count {
		records[fmt.Sprintf("key-%d", i)] = fmt.Appendf(nil, "value-%d", i)
	}
	return records
}

// TestNodeWithoutAllOfItsLogIsRefused cuts a log that was written off in its middle,
// or takes all of it, as no crash does: what the node has acknowledged is gone, and no other node has it.
func TestNodeWithoutAllOfItsLogIsRefused(t *testing.T) {
	t.Parallel()
	if *suite.LogFlag == "bolt" {
		t.Skip("a log of the kind bolt has no segments")
	}
	c := livecluster.Start(t, 1, "--groups", "1", "--replicas", "1")
	records := numbered(1000)
	startImport(c, records).finish()
	robbed := c.Nodes[0]
	robbed.Stop()
	segments, err := filepath.Glob(filepath.Join(robbed.Data, "log", "*.seg"))
	if err != nil || len(segments) == 0 {
		t.Fatalf("segments %v, %v", segments, err)
	}
	truncate(t, segments[0], 20_000)
	robbed.Refuse("damaged")
	for _, segment := range segments {
		remove(t, segment)
	}
	robbed.Refuse("damaged")
}

// TestNodeOfAnotherClusterIsRefused starts new nodes that name one of a living
// cluster as their fellow, each in its own way.
func TestNodeOfAnotherClusterIsRefused(t *testing.T) {
	t.Parallel()
	c := livecluster.Start(t, 3, "--groups", "1")
	addresses := livecluster.FreeAddresses(t, 2)
	stranger := &livecluster.Node{T: t, Node: cluster.Node{
		ID: "n4", Native: addresses[0], Peer: addresses[1],
		Data: filepath.Join(t.TempDir(), "n4"), LogFile: filepath.Join(t.TempDir(), "n4.log"),
	}}
	t.Cleanup(stranger.End)
	stranger.Args = livecluster.ServerArgs(stranger, "n4="+stranger.Peer+",n1="+c.Nodes[0].Peer)
	stranger.Refuse("of which this node is no member")
	c.Set("still", "here")
}

// TestBadDataDirectoriesAreRefused changes copies of a good directory.
func TestBadDataDirectoriesAreRefused(t *testing.T) {
	t.Parallel()
	c := livecluster.Start(t, 1, "--groups", "1", "--replicas", "1")
	n := c.Nodes[0]
	c.Set("kept", "1")
	n.Stop()
	for name, bad := range map[string]struct {
		change func(t *testing.T, dir string)
		flags  []string
		reason string
	}{
		"another id": {
			flags:  []string{"--id", "n2", "--init", "n2=" + n.Peer},
			reason: "belongs to another node: n1",
		},
		"a newer format": {
			change: func(t *testing.T, dir string) {
				replaceIn(t, filepath.Join(dir, "identity.json"), `"format": 2`, `"format": 3`)
			},
			reason: "written in a newer format: 3, this program knows 2",
		},
		"half an identity": {
			change: func(t *testing.T, dir string) { truncate(t, filepath.Join(dir, "identity.json"), 20) },
			reason: "damaged",
		},
		"no identity": {
			change: func(t *testing.T, dir string) { remove(t, filepath.Join(dir, "identity.json")) },
			reason: "damaged: identity.json is missing",
		},
		"another incarnation": {
			change: func(t *testing.T, dir string) {
				replaceIn(t, filepath.Join(dir, "identity.json"), `"incarnation": "`, `"incarnation": "00`)
			},
			reason: "damaged",
		},
		"a damaged cluster map": {
			change: func(t *testing.T, dir string) { truncate(t, filepath.Join(dir, "cluster-map"), 30) },
			reason: "cluster-map: damaged",
		},
		"a replica's log without its stable store": {
			change: func(t *testing.T, dir string) { remove(t, filepath.Join(dir, "groups", "1.1", "stable.db")) },
			reason: "damaged",
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "data")
			if err := os.CopyFS(dir, os.DirFS(n.Data)); err != nil {
				t.Fatal(err)
			}
			if bad.change != nil {
				bad.change(t, dir)
			}
			copied := *n
			copied.T, copied.Data, copied.LogFile = t, dir, filepath.Join(t.TempDir(), "log")
			copied.Args = append(livecluster.ServerArgs(&copied, "n1="+n.Peer), bad.flags...)
			defer copied.End()
			copied.Refuse(bad.reason)
			if said := copied.WholeLog(); !strings.Contains(said, "data") {
				t.Errorf("said %q; want the directory's flag in it", said)
			}
		})
	}

	n.Start()
	c.WaitReady()
	c.Want("kept", "1")
	second := *n
	second.Native, second.Peer = "127.0.0.1:0", "127.0.0.1:0"
	second.Args = append(livecluster.ServerArgs(&second, "n1="+n.Peer), "--advertise-native", n.Native, "--advertise-peer", n.Peer)
	second.Refuse("locked by another process")
	c.Want("kept", "1")
}

func replaceIn(t *testing.T, path, old, replacement string) {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil || !strings.Contains(string(b), old) {
		t.Fatalf("%s: %v, %q not in it: %s", path, err, old, b)
	}
	if err := os.WriteFile(path, []byte(strings.Replace(string(b), old, replacement, 1)), 0o600); err != nil {
		t.Fatal(err)
	}
}

func truncate(t *testing.T, path string, size int64) {
	t.Helper()
	if err := os.Truncate(path, size); err != nil {
		t.Fatal(err)
	}
}

func remove(t *testing.T, path string) {
	t.Helper()
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
}
