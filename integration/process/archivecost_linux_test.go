package process

import (
	"crypto/rand"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/livecluster"
)

var archiveCostFlag = flag.Bool("archive-cost", false, "measure what an archive costs, and how long an undo takes")

// setPipelines returns SETs of the keys with a prefix, in pipelines of 16. Their values are random letters.
func setPipelines(prefix string, keys, valueBytes int) (pipelines [][]byte) {
	for first := 0; first < keys; first += 16 {
		var b []byte
		for i := first; i < first+16; i++ {
			key := fmt.Sprint(prefix, i)
			b = fmt.Appendf(b, "*3\r\n$3\r\nSET\r\n$%d\r\n%s\r\n$%d\r\n", len(key), key, valueBytes)
			end := len(b) + valueBytes
			for len(b) < end {
				b = append(b, rand.Text()...)
			}
			b = append(b[:end], "\r\n"...)
		}
		pipelines = append(pipelines, b)
	}
	return pipelines
}

// sendPipelines sends all so many times, over 50 connections to the leader.
func sendPipelines(c *livecluster.Cluster, pipelines [][]byte, times int) time.Duration {
	const connections = 50
	leader, began := c.Leader(1), time.Now()
	var clients sync.WaitGroup
	for first := range connections {
		conn, err := leader.DialRedis()
		if err != nil {
			c.T.Fatal(err)
		}
		clients.Go(func() {
			defer conn.Close()
			want := strings.Repeat("+OK\r\n", 16)
			replies := make([]byte, len(want))
			for i := first; i < times*len(pipelines); i += connections {
				_, _ = conn.Write(pipelines[i%len(pipelines)]) // the read fails too
				if _, err := io.ReadFull(conn, replies); err != nil || string(replies) != want {
					c.T.Errorf("got %q, %v", replies, err)
					return
				}
			}
		})
	}
	clients.Wait()
	return time.Since(began)
}

func cpuOf(usage *syscall.Rusage) time.Duration {
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func cpuOfEndedChildren() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_CHILDREN, &usage) // the arguments are valid
	return cpuOf(&usage)
}

// killAndMeasure returns the CPU time of the leader, and that of all nodes.
func killAndMeasure(c *livecluster.Cluster) (ofLeader, ofAll time.Duration) {
	leader := c.Leader(1)
	before := cpuOfEndedChildren()
	leader.Kill()
	ofLeader = cpuOfEndedChildren() - before
	for _, n := range c.Nodes {
		if n != leader {
			n.Kill()
		}
	}
	return ofLeader, cpuOfEndedChildren() - before
}

// TestCostOfAnArchive loads a cluster with one and a cluster without in short turns, so that a host whose speed varies affects both alike.
// A part of the uploads then falls into the other cluster's turn. The CPU times include that part.
func TestCostOfAnArchive(t *testing.T) {
	if !*archiveCostFlag {
		t.Skip("it needs -archive-cost")
	}
	const keys, turns = 100_000, 60
	pipelines := setPipelines("key:", keys, 128)
	archiving := livecluster.Start(t, 3, "--groups", "1", "--resp-mode", "standalone", "--archive", t.TempDir())
	plain := livecluster.Start(t, 3, "--groups", "1", "--resp-mode", "standalone")
	order := []*livecluster.Cluster{archiving, plain}
	seconds := map[*livecluster.Cluster]float64{}
	for range turns {
		for _, c := range order {
			seconds[c] += sendPipelines(c, pipelines, 1).Seconds()
		}
		slices.Reverse(order)
	}
	plainLeader, plainAll := killAndMeasure(plain)
	leader, all := killAndMeasure(archiving)
	t.Logf("%.0f SET/s without an archive. With one: throughput × %.3f, the leader's CPU × %.3f, that of all nodes × %.3f",
		keys*turns/seconds[plain], seconds[plain]/seconds[archiving], leader.Seconds()/plainLeader.Seconds(), all.Seconds()/plainAll.Seconds())
}

// TestCostOfAnUndo reverts 10,000 keys of a million, with 1 kB each.
func TestCostOfAnUndo(t *testing.T) {
	if !*archiveCostFlag {
		t.Skip("it needs -archive-cost")
	}
	c := livecluster.Start(t, 3, "--groups", "1", "--resp-mode", "standalone", "--memory", "3GiB", "--archive", t.TempDir())
	sendPipelines(c, setPipelines("jobs:", 10_000, 1000), 1)
	for part := range 99 { // the peak RSS of a child includes that of this process
		sendPipelines(c, setPipelines(fmt.Sprint(part, ":"), 10_000, 1000), 1)
	}
	good := time.Now().Format(time.RFC3339Nano)
	sendPipelines(c, setPipelines("jobs:", 10_000, 1000), 1)
	undo, began := c.CommandLine().Command("undo", "jobs:", "--to", good, "--yes"), time.Now()
	out, err := undo.CombinedOutput()
	if err != nil || !strings.HasSuffix(string(out), "0 restored, 10000 reverted, 0 deleted\n") {
		t.Fatalf("%v: %s", err, out)
	}
	usage := undo.ProcessState.SysUsage().(*syscall.Rusage)
	t.Logf("%v, with %v of CPU and a peak RSS of %d MiB", time.Since(began), cpuOf(usage), usage.Maxrss>>10)
}
