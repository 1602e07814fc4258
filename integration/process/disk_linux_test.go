package process

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

const (
	ballastFile = "ballast"
	ballastStep = 4 << 20
)

// mountDisk gives the node, before its first start, a disk of that many MiB of its
// own. The test is skipped where that is not permitted.
func mountDisk(n *livecluster.Node, mib int) {
	n.T.Helper()
	if err := os.MkdirAll(n.Data, 0o700); err != nil {
		n.T.Fatal(err)
	}
	if err := syscall.Mount("tmpfs", n.Data, "tmpfs", 0, fmt.Sprintf("size=%dm,mode=700", mib)); err != nil {
		n.T.Skipf("needs the right to mount a small file system: %v", err)
	}
	n.T.Cleanup(func() {
		n.End()
		if err := syscall.Unmount(n.Data, 0); err != nil {
			n.T.Errorf("unmount %s: %v", n.Data, err)
		}
	})
}

// fillDisk resizes the ballast, so that about that many MiB of the node's disk are free. The node may write meanwhile, so the ballast
// grows in steps, and the disk is measured before each.
func fillDisk(n *livecluster.Node, mib int64) {
	n.T.Helper()
	ballast, err := os.OpenFile(filepath.Join(n.Data, ballastFile), os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		n.T.Fatal(err)
	}
	defer ballast.Close()
	for {
		info, err := ballast.Stat()
		if err != nil {
			n.T.Fatal(err)
		}
		surplus := freeSpace(n) - mib<<20
		if surplus <= 0 {
			err = ballast.Truncate(max(info.Size()+surplus, 0))
			if err != nil {
				n.T.Fatal(err)
			}
			return
		}
		err = syscall.Fallocate(int(ballast.Fd()), 0, info.Size(), min(surplus, ballastStep))
		if err != nil && !errors.Is(err, syscall.ENOSPC) && !errors.Is(err, syscall.EINTR) {
			n.T.Fatal(err)
		}
	}
}

// fillSettledDisk is fillDisk for a node that may have snapshots to write, which take space and then free some. It returns once
// writes are refused, and the free space has stayed the same meanwhile.
func fillSettledDisk(c *livecluster.Cluster, n *livecluster.Node, mib int64) {
	c.T.Helper()
	suite.Eventually(c.T, "the disk stays full", func() error {
		unfinished, err := filepath.Glob(filepath.Join(n.Data, "groups", "*", "snapshots", "*.tmp"))
		if err != nil || len(unfinished) > 0 {
			return fmt.Errorf("snapshots are being written: %q, %v", unfinished, err)
		}
		fillDisk(n, mib)
		err = checkDiskFull(c, "refused")
		if err != nil {
			return err
		}
		drift := freeSpace(n) - mib<<20
		if max(drift, -drift) >= 1<<20 {
			return fmt.Errorf("the free space has changed by %d bytes", drift)
		}
		return nil
	})
}

// freeSpace returns the bytes free on the node's disk.
func freeSpace(n *livecluster.Node) int64 {
	n.T.Helper()
	var fs syscall.Statfs_t
	if err := syscall.Statfs(n.Data, &fs); err != nil {
		n.T.Fatal(err)
	}
	return int64(fs.Bavail) * fs.Bsize
}

func freeDisk(n *livecluster.Node) {
	n.T.Helper()
	if err := os.Remove(filepath.Join(n.Data, ballastFile)); err != nil {
		n.T.Fatal(err)
	}
}

// TestFullDisksRefuseWritesAndServeReads leaves less than --min-free on every disk.
func TestFullDisksRefuseWritesAndServeReads(t *testing.T) {
	t.Parallel()
	c := livecluster.New(t, 3, "--groups", "1", "--min-free", "16MiB")
	for _, n := range c.Nodes {
		mountDisk(n, 128)
		n.Start()
	}
	c.Connect()
	records := numbered(100)
	startImport(c, records).finish()
	for _, n := range c.Nodes {
		fillDisk(n, 8)
	}
	waitDiskFull(c, "probe")
	waitDiskFull(c, "refused")
	wantAll(c, records)
	for _, n := range c.Nodes {
		wantAllOn(c, n, records)
		freeDisk(n)
	}
	if err := c.SetUntilDone(t.Context(), "taken", []byte("v")); err != nil {
		t.Fatal(err)
	}
	c.Want("taken", "v")
	if _, err := c.Client.Get(t.Context(), "refused"); !errors.Is(err, client.ErrNotFound) {
		t.Errorf("a refused write: %v, want %v", err, client.ErrNotFound)
	}
	wantAll(c, records)
	livecluster.WantEqualDigests(t, c.WaitCaughtUp())
}

// TestOverwritesDoNotFillASmallDisk writes more than the disk holds, and less than makes a snapshot due on a large one.
func TestOverwritesDoNotFillASmallDisk(t *testing.T) {
	t.Parallel()
	c := livecluster.New(t, 1, "--groups", "1")
	mountDisk(c.Nodes[0], 200)
	c.Nodes[0].Start()
	c.Connect()
	value := bytes.Repeat([]byte("v"), 1<<20)
	for i := range 240 {
		if err := c.SetUntilDone(t.Context(), "page", value[i:]); err != nil {
			t.Fatalf("write %d: %v", i, err)
		}
	}
	c.Nodes[0].Kill()
	c.Nodes[0].Start()
	c.WaitReady()
	wantAll(c, map[string][]byte{"page": value[239:]})
}

// TestDeletesFreeAFullDisk has more data than a snapshot has room for.
func TestDeletesFreeAFullDisk(t *testing.T) {
	t.Parallel()
	c := livecluster.New(t, 1, "--groups", "2", "--min-free", "32MiB")
	node := c.Nodes[0]
	mountDisk(node, 512)
	node.Start()
	c.Connect()
	for i := range 100 {
		c.Set(fmt.Sprint("page", i), strings.Repeat("v", 1<<20))
	}
	redis := redisconn.Dial(t, node.RESP)
	redis.Must(t, "CONFIG", "SET", "notify-keyspace-events", "KEA")
	for i := range 500 {
		redis.Must(t, "HSET", "hash", fmt.Sprint("f", i), strings.Repeat("v", 100))
	}
	fillSettledDisk(c, node, 31)
	fresh, err := c.Dial(client.Config{}) // it has no session yet
	if err != nil {
		t.Fatal(err)
	}
	defer fresh.Close()
	if _, err := fresh.Delete(t.Context(), "page9"); err != nil {
		t.Error(err)
	}
	for _, step := range []struct{ command, want string }{
		{"DEL page0", ":1"},
		{"UNLINK page1 page2 page3 page4 page5 page6", ":6"},
		{"HDEL hash f7", ":1"},
		{"EVAL return(redis.call('del',KEYS[1])) 1 page7", ":1"},
	} {
		got, err := redis.Do(strings.Fields(step.command)...)
		if err != nil || !strings.Contains(got, step.want) {
			t.Errorf("%s: %q, %v; want %q", step.command, got, err, step.want)
		}
	}
	suite.Eventually(t, "a script that adds more than it deletes is refused", func() error { // see waitDiskFull
		got, err := redis.Do("EVAL", "redis.call('hdel', KEYS[1], 'f8') return redis.call('hset', KEYS[1], 1, ARGV[1])", "1", "hash", strings.Repeat("v", 200))
		if !strings.Contains(got, "disk full") {
			return fmt.Errorf("got %q, %v", got, err)
		}
		return nil
	})
	redis.Must(t, "FLUSHALL")
	if *suite.LogFlag == "bolt" { // its file never shrinks
		freeDisk(node)
	}
	if err := c.SetUntilDone(t.Context(), "taken", []byte("v")); err != nil {
		t.Fatal(err)
	}
}

// waitDiskFull returns once a write of key is refused for want of room. The last of
// the client's own tries may have no time for an answer: then there is another.
func waitDiskFull(c *livecluster.Cluster, key string) {
	c.T.Helper()
	suite.Eventually(c.T, "a write is refused", func() error { return checkDiskFull(c, key) })
}

func checkDiskFull(c *livecluster.Cluster, key string) error {
	err := c.SetOnce(c.T.Context(), key, []byte("v"))
	if !errors.Is(err, client.ErrUnavailable) || !strings.Contains(err.Error(), "disk full") {
		return fmt.Errorf("got %v, want disk full", err)
	}
	return nil
}

// TestWritesMoveAwayFromAFullDisk leaves less than --min-free on the disk of the
// leader alone: another node takes the writes over, and callers do not notice.
func TestWritesMoveAwayFromAFullDisk(t *testing.T) {
	t.Parallel()
	c := livecluster.New(t, 3, "--groups", "1", "--min-free", "16MiB")
	for _, n := range c.Nodes {
		mountDisk(n, 128)
		n.Start()
	}
	c.Connect()
	c.WaitCaughtUp()
	full := c.Leader(1)
	fillDisk(full, 8)
	suite.Eventually(t, "another node leads", func() error {
		c.Set("during", "1")
		if c.Leader(1) == full {
			return errors.New(full.ID + " still leads")
		}
		return nil
	})
	c.Want("during", "1")
	freeDisk(full)
	c.Set("after", "2")
	c.WaitCaughtUp()
}

// TestLogWithoutRoom lets the disk of one node run so full, unforeseen, that its log
// cannot take what it must. No write that was acknowledged is lost, the others go on,
// and the node does too once there is room.
func TestLogWithoutRoom(t *testing.T) {
	t.Parallel()
	if suite.Race {
		t.Skip("under the race detector three nodes that share two cores may take minutes to fill a log")
	}
	suite.OnlyLong(t, "TestSimLeaderWhoseLogFailsGivesWay has a log that fails")
	for _, role := range []string{"leader", "follower"} {
		t.Run(role, func(t *testing.T) {
			t.Parallel()
			c := livecluster.New(t, 3, "--groups", "1", "--min-free", "1")
			for _, n := range c.Nodes {
				mountDisk(n, 128)
				n.Start()
			}
			c.Connect()
			c.WaitCaughtUp()
			full := c.Leader(1)
			if role == "follower" {
				full = c.Others(full)[0]
			}
			before := large(0, 50)
			startImport(c, before).finish()
			fillDisk(full, 8) // of which a log's next file needs 16, and has it at most once already
			during := large(50, 750)
			startImport(c, during).finish()
			suite.Eventually(t, "writes to its log fail for want of room", func() error {
				if text := full.WholeLog(); !strings.Contains(text, "writes fail") || !strings.Contains(text, "no space left on device") {
					return errors.New(full.ID + " says nothing of it")
				}
				return nil
			})
			wantAll(c, before)
			wantAll(c, during)
			freeDisk(full)
			if !full.Running() {
				t.Errorf("%s has ended with %v", full.ID, full.Cmd.ProcessState)
				full.Start()
			}
			after := large(750, 800)
			startImport(c, after).finish()
			livecluster.WantEqualDigests(t, c.WaitCaughtUp())
			for _, records := range []map[string][]byte{before, during, after} {
				wantAll(c, records)
				wantAllOn(c, full, records)
			}
		})
	}
}
