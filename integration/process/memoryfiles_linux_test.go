package process

import (
	"fmt"
	"math/rand/v2"
	"syscall"
	"testing"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

// largeTmpfs is far more than the memory of these nodes, in MiB.
const largeTmpfs = 2048

// usedSpace returns the bytes of the node's disk that are in use.
func usedSpace(n *livecluster.Node) int {
	n.T.Helper()
	var fs syscall.Statfs_t
	if err := syscall.Statfs(n.Data, &fs); err != nil {
		n.T.Fatal(err)
	}
	return int(fs.Blocks-fs.Bfree) * int(fs.Bsize)
}

// writePages stores so many MB in new keys, and returns the most bytes that a node's files had meanwhile.
func writePages(c *livecluster.Cluster, prefix string, megabytes int) (files int) {
	c.T.Helper()
	value := make([]byte, 10_000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(value) // it never fails
	for batch := range megabytes {
		var pairs []client.Pair
		for i := range 100 {
			pairs = append(pairs, client.Pair{Key: fmt.Sprint(prefix, batch, ":", i), Value: value})
		}
		results, err := c.Client.SetMany(c.T.Context(), pairs)
		if err != nil {
			c.T.Fatalf("after %d MB: %v", batch, err)
		}
		for _, r := range results {
			if r.Err != nil {
				c.T.Fatalf("after %d MB: %v", batch, r.Err)
			}
		}
		for _, n := range c.Nodes {
			files = max(files, usedSpace(n))
		}
	}
	return files
}

func TestFilesInMemoryCountAsMemory(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	if suite.Race || *suite.LogFlag == "bolt" {
		t.Skip("--memory covers neither the race detector nor the file of this log")
	}
	c := livecluster.New(t, 3, "--cache", "--memory", "256MiB", "--groups", "2")
	for _, n := range c.Nodes {
		mountDisk(n, largeTmpfs)
	}
	c.StartAll()
	files := writePages(c, "page:", 300)
	for _, n := range c.Nodes {
		process := livecluster.PeakMemory(t, n)
		t.Logf("%s: the process had %d MiB, and files %d MiB", n.ID, process/mib, files/mib)
		if process+files > 256*mib {
			t.Errorf("%s has exceeded its memory", n.ID)
		}
	}
	wantOutput(c, "the data directory of n1 is in memory", "doctor")
	if err := c.Nodes[0].LogHas("the data directory is in memory"); err != nil {
		t.Error(err)
	}
}

// TestFilesInMemoryShrinkToANewBound starts with files that exceed their share, as after a restart with less memory.
func TestFilesInMemoryShrinkToANewBound(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	if *suite.LogFlag == "bolt" {
		t.Skip("the file of this log never shrinks")
	}
	c := livecluster.New(t, 1, "--cache", "--memory", "1GiB", "--groups", "2")
	node := c.Nodes[0]
	mountDisk(node, largeTmpfs)
	c.StartAll()
	const share = 100 * mib // of 256
	writePages(c, "old:", 120)
	node.Stop()
	if used := usedSpace(node); used <= share {
		t.Fatalf("the files have only %d MiB before the restart", used/mib)
	}
	node.Args = append(node.Args, "--memory", "256MiB")
	node.Start()
	suite.Eventually(t, "the files shrink, and the node takes writes", func() error {
		if used := usedSpace(node); used > share {
			return fmt.Errorf("they have %d MiB", used/mib)
		}
		return c.SetOnce(t.Context(), "probe", []byte("v"))
	})
	writePages(c, "new:", 100)
}
