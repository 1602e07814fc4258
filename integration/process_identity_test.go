package integration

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
	"github.com/ringraft/ringraft/internal/testkit/cluster"
	"github.com/ringraft/ringraft/internal/testkit/short"
)

// TestWipedOrDamagedNodeRejoins with TLS, and with the flags that it always had.
func TestWipedOrDamagedNodeRejoins(t *testing.T) {
	t.Parallel()
	c, _ := startSecuredCluster(t, 3)
	c.set("before", "1")
	n := c.nodes[2]
	for _, damage := range []func(){n.wipe, func() { remove(t, filepath.Join(n.Data, "groups", fmt.Sprint("0.", c.joinedAt(n)), "stable.db")) }} {
		before := c.joinedAt(n)
		n.kill()
		damage()
		n.start()
		c.waitCaughtUp()
		if c.joinedAt(n) == before {
			t.Error("the node has its old identity")
		}
	}
	c.want("before", "1")
}

// TestReplacedCopyRejoinsWithoutARestart: it starts while the nodes that know its successor are down.
func TestReplacedCopyRejoinsWithoutARestart(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := startCluster(t, 3, "--groups", "1")
	c.set("before", "1")
	c.waitCaughtUp()
	n := c.nodes[2]
	n.stop()
	if err := os.Rename(n.Data, n.Data+".copy"); err != nil {
		t.Fatal(err)
	}
	n.start()
	c.waitCaughtUp()
	for _, node := range c.nodes {
		node.kill()
	}
	n.wipe()
	if err := os.Rename(n.Data+".copy", n.Data); err != nil {
		t.Fatal(err)
	}
	starts := strings.Count(n.WholeLog(), "node is serving")
	n.start()
	eventually(t, "the copy runs", func() error {
		if strings.Count(n.WholeLog(), "node is serving") == starts {
			return errors.New("it has not said so")
		}
		return nil
	})
	c.nodes[0].start()
	c.nodes[1].start()
	eventually(t, "the copy gives up", func() error { return n.logHas("starts again") })
	c.waitCaughtUp()
	c.want("before", "1")
}

func (c *liveCluster) joinedAt(n *liveNode) (epoch uint64) {
	listed, _ := c.clusterMap().Node(n.ID)
	return listed.Joined
}

func TestSecondProcessPushesOutNoLivingNode(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, "--groups", "1")
	addresses := freeAddresses(t, 2)
	second := &liveNode{t: t, Node: cluster.Node{ID: "n3", LogFile: filepath.Join(t.TempDir(), "log")}}
	t.Cleanup(second.end)
	second.Args = []string{"server", "--id", "n3", "--data", t.TempDir(), "--native", addresses[0], "--peer", addresses[1], "--join", c.nodes[0].Peer, "--stop-with-stdin"}
	second.refuse("n3 is running at")
	c.nodes[2].kill() // as for a restart
	second.start()
	eventually(t, "the second process waits", func() error { return second.logHas("may still be running") })
	if c.joinedAt(second) != 0 {
		t.Error("n3 was replaced")
	}
}

// TestWipedNodeDoesNotMakeAQuorum leaves acknowledged writes on one node that is
// down, while the other two are one that was away and one that was wiped. They must
// not elect a leader that never saw the writes.
func TestWipedNodeDoesNotMakeAQuorum(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	stays, wiped, away := c.nodes[0], c.nodes[1], c.nodes[2]
	away.kill()
	records := numbered(1000)
	c.startImport(records).finish()
	stays.kill()
	wiped.kill()

	wiped.wipe()
	away.start()
	wiped.start()
	eventually(t, "the wiped node waits", func() error { return wiped.logHas("no majority") })
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	if v, err := c.client.Get(ctx, "key-0", client.At(client.Linearizable)); err == nil {
		t.Fatalf("one node of three answers: %q", v.Bytes)
	}
	if _, err := c.client.Set(ctx, "key-0", []byte("lost")); err == nil {
		t.Fatal("one node of three takes a write")
	}

	stays.start()
	c.waitReady()
	c.wantAll(records)
}

// TestDamagedNodeAnswersLoading: unlike an empty one, it knows its users.
func TestDamagedNodeAnswersLoading(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := startCluster(t, 3, "--groups", "1")
	c.waitCaughtUp()
	for _, node := range c.nodes {
		node.kill()
	}
	n := c.nodes[0]
	remove(t, filepath.Join(n.Data, "identity.json"))
	n.start()
	eventually(t, "the node waits", func() error { return n.logHas("waiting for the cluster to join") })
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

func (n *liveNode) wipe() {
	n.t.Helper()
	if err := os.RemoveAll(n.Data); err != nil {
		n.t.Fatal(err)
	}
}

// TestNodeWithoutAllOfItsLogIsRefused cuts a log that was written off in its middle,
// or takes all of it, as no crash does: what the node has acknowledged is gone, and no other node has it.
func TestNodeWithoutAllOfItsLogIsRefused(t *testing.T) {
	t.Parallel()
	if *logFlag == "bolt" {
		t.Skip("a log of the kind bolt has no segments")
	}
	c := startCluster(t, 1, "--groups", "1", "--replicas", "1")
	records := numbered(1000)
	c.startImport(records).finish()
	robbed := c.nodes[0]
	robbed.stop()
	segments, err := filepath.Glob(filepath.Join(robbed.Data, "log", "*.seg"))
	if err != nil || len(segments) == 0 {
		t.Fatalf("segments %v, %v", segments, err)
	}
	truncate(t, segments[0], 20_000)
	robbed.refuse("damaged")
	for _, segment := range segments {
		remove(t, segment)
	}
	robbed.refuse("damaged")
}

// TestNodeOfAnotherClusterIsRefused starts new nodes that name one of a living
// cluster as their fellow, each in its own way.
func TestNodeOfAnotherClusterIsRefused(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, "--groups", "1")
	addresses := freeAddresses(t, 2)
	stranger := &liveNode{t: t, Node: cluster.Node{
		ID: "n4", Native: addresses[0], Peer: addresses[1],
		Data: filepath.Join(t.TempDir(), "n4"), LogFile: filepath.Join(t.TempDir(), "n4.log"),
	}}
	t.Cleanup(stranger.end)
	stranger.Args = serverArgs(stranger, "n4="+stranger.Peer+",n1="+c.nodes[0].Peer)
	stranger.refuse("of which this node is no member")
	c.set("still", "here")
}

// TestBadDataDirectoriesAreRefused changes copies of a good directory.
func TestBadDataDirectoriesAreRefused(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, "--groups", "1", "--replicas", "1")
	n := c.nodes[0]
	c.set("kept", "1")
	n.stop()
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
				replaceIn(t, filepath.Join(dir, "identity.json"), `"format": 1`, `"format": 3`)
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
			copied.t, copied.Data, copied.LogFile = t, dir, filepath.Join(t.TempDir(), "log")
			copied.Args = append(serverArgs(&copied, "n1="+n.Peer), bad.flags...)
			defer copied.end()
			copied.refuse(bad.reason)
			if said := copied.WholeLog(); !strings.Contains(said, "data") {
				t.Errorf("said %q; want the directory's flag in it", said)
			}
		})
	}

	n.start()
	c.waitReady()
	c.want("kept", "1")
	second := *n
	second.Native, second.Peer = "127.0.0.1:0", "127.0.0.1:0"
	second.Args = append(serverArgs(&second, "n1="+n.Peer), "--advertise-native", n.Native, "--advertise-peer", n.Peer)
	second.refuse("locked by another process")
	c.want("kept", "1")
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
