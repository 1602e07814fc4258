package process

import (
	"bufio"
	"bytes"
	"flag"
	"fmt"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ringraft/ringraft/integration/testkit/cachevalue"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/redis"
)

var (
	compressionCostFlag   = flag.Bool("compression-cost", false, "measure the CPU that compression costs")
	compressionValuesFlag = flag.String("compression-values", "", "a `FILE` with one value in each line, in place of generated ones")
)

// TestCostOfCompression loads a cluster with compression and one without in turn, by 50 connections with pipelines of 16.
func TestCostOfCompression(t *testing.T) {
	if !*compressionCostFlag {
		t.Skip("it needs -compression-cost")
	}
	const keys, rounds = 48_000, 9
	values := valuesToCompress(t)
	loads := map[string][][]byte{"SET": make([][]byte, keys/16), "GET": make([][]byte, keys/16)}
	for i := range keys {
		key := fmt.Sprint("key:", i)
		loads["SET"][i/16] = append(loads["SET"][i/16], redis.Command("SET", key, string(values[i%len(values)]))...)
		loads["GET"][i/16] = append(loads["GET"][i/16], redis.Command("GET", key)...)
	}
	flags := []string{"--groups", "1", "--resp-mode", "standalone"}
	plain, compressing := livecluster.Start(t, 3, flags...), livecluster.Start(t, 3, append(flags, "--compress")...)
	for _, c := range []*livecluster.Cluster{compressing, plain, compressing} {
		cpuOfLoad(c, loads["SET"])
	}
	for _, command := range []string{"SET", "GET"} {
		var ratios []float64
		var without, with time.Duration
		for range rounds {
			a, b := cpuOfLoad(plain, loads[command]), cpuOfLoad(compressing, loads[command])
			ratios = append(ratios, b.Seconds()/a.Seconds())
			without += a
			with += b
		}
		slices.Sort(ratios)
		t.Logf("%s: the CPU of all nodes × %.2f (%.2f to %.2f): %v instead of %v",
			command, ratios[rounds/2], ratios[0], ratios[rounds-1], with/keys/rounds, without/keys/rounds)
	}
}

func valuesToCompress(t *testing.T) [][]byte {
	if *compressionValuesFlag == "" {
		return cachevalue.Model(1).Values(2000, 550)
	}
	text, err := os.ReadFile(*compressionValuesFlag)
	if err != nil {
		t.Fatal(err)
	}
	return bytes.Split(bytes.TrimSpace(text), []byte("\n"))
}

// cpuOfLoad sends pipelines of 16 to the leader, and returns the CPU time of all nodes.
func cpuOfLoad(c *livecluster.Cluster, pipelines [][]byte) time.Duration {
	const connections = 50
	leader, before := c.Leader(1), cpuOfNodes(c)
	var clients sync.WaitGroup
	for first := range connections {
		conn, err := leader.DialRedis()
		if err != nil {
			c.T.Fatal(err)
		}
		clients.Go(func() {
			defer conn.Close()
			in := bufio.NewReaderSize(conn, 64<<10)
			for i := first; i < len(pipelines); i += connections {
				_, _ = conn.Write(pipelines[i]) // the read fails too
				for range 16 {
					reply, err := redis.Read(in)
					if err != nil || reply.Text[0] == '-' {
						c.T.Errorf("got %q, %v", reply.Text, err)
						return
					}
				}
			}
		})
	}
	clients.Wait()
	return cpuOfNodes(c) - before
}

func cpuOfNodes(c *livecluster.Cluster) (sum time.Duration) {
	const schedulerClock = 2 // see clock_getcpuclockid(3)
	for _, n := range c.Nodes {
		var used unix.Timespec
		if err := unix.ClockGettime(int32(^n.Pid()<<3|schedulerClock), &used); err != nil {
			c.T.Fatal(err)
		}
		sum += time.Duration(used.Nano())
	}
	return sum
}
