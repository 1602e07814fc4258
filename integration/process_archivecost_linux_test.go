package integration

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
func (c *liveCluster) sendPipelines(pipelines [][]byte, times int) time.Duration {
	const connections = 50
	leader, began := c.leader(1), time.Now()
	var clients sync.WaitGroup
	for first := range connections {
		conn, err := leader.dialRedis()
		if err != nil {
			c.t.Fatal(err)
		}
		clients.Go(func() {
			defer conn.Close()
			want := strings.Repeat("+OK\r\n", 16)
			replies := make([]byte, len(want))
			for i := first; i < times*len(pipelines); i += connections {
				_, _ = conn.Write(pipelines[i%len(pipelines)]) // the read fails too
				if _, err := io.ReadFull(conn, replies); err != nil || string(replies) != want {
					c.t.Errorf("got %q, %v", replies, err)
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

// TestCostOfAnArchive runs clusters with and without one in turn.
func TestCostOfAnArchive(t *testing.T) {
	if !*archiveCostFlag {
		t.Skip("it needs -archive-cost")
	}
	const keys, times, pairs = 100_000, 20, 5
	pipelines := setPipelines("key:", keys, 128)
	var ratios []float64
	for pair := range pairs {
		rates := map[bool]float64{}
		for _, archives := range []bool{pair%2 == 0, pair%2 != 0} {
			t.Run(fmt.Sprint("archive ", archives), func(t *testing.T) {
				flags := []string{"--groups", "1", "--resp-mode", "standalone"}
				if archives {
					flags = append(flags, "--archive", t.TempDir())
				}
				c := startCluster(t, 3, flags...)
				rates[archives] = keys * times / c.sendPipelines(pipelines, times).Seconds()
				leader := c.leader(1)
				before := cpuOfEndedChildren()
				leader.kill()
				t.Logf("%.0f SET/s, %v of the leader's CPU each", rates[archives], (cpuOfEndedChildren()-before)/(keys*times))
			})
		}
		ratios = append(ratios, rates[true]/rates[false])
	}
	slices.Sort(ratios)
	t.Logf("throughput with an archive ÷ without: %.3f", ratios)
}

// TestCostOfAnUndo reverts 10,000 keys of a million, with 1 kB each.
func TestCostOfAnUndo(t *testing.T) {
	if !*archiveCostFlag {
		t.Skip("it needs -archive-cost")
	}
	c := startCluster(t, 3, "--groups", "1", "--resp-mode", "standalone", "--memory", "3GiB", "--archive", t.TempDir())
	c.sendPipelines(setPipelines("jobs:", 10_000, 1000), 1)
	for part := range 99 { // the peak RSS of a child includes that of this process
		c.sendPipelines(setPipelines(fmt.Sprint(part, ":"), 10_000, 1000), 1)
	}
	good := time.Now().Format(time.RFC3339Nano)
	c.sendPipelines(setPipelines("jobs:", 10_000, 1000), 1)
	undo, began := c.commandLine().command("undo", "jobs:", "--to", good, "--yes"), time.Now()
	out, err := undo.CombinedOutput()
	if err != nil || !strings.HasSuffix(string(out), "0 restored, 10000 reverted, 0 deleted\n") {
		t.Fatalf("%v: %s", err, out)
	}
	usage := undo.ProcessState.SysUsage().(*syscall.Rusage)
	t.Logf("%v, with %v of CPU and a peak RSS of %d MiB", time.Since(began), cpuOf(usage), usage.Maxrss>>10)
}
