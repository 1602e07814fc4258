package process

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

// These tests compare real nodes with what cluster plan assumes.

const (
	plannedKey    = 32
	plannedValue  = 1000
	plannedRecord = plannedKey + plannedValue
)

func TestTwelveNodesHoldWhatThePlanPredicts(t *testing.T) {
	suite.OnlyLong(t, "TestThePlannedClusterHoldsTheData checks the cluster map")
	const nodes, copies, data = 12, 3, 1_000_000_000
	var plan struct {
		Nodes, Groups, Memory int
		Resources             []struct {
			Needs   float64
			PerNode float64 `json:"per_node"`
		}
	}
	args := fmt.Sprintf("cluster plan -o json --data %d --key-size %d --value-size %d --ram 683MiB", data, plannedKey, plannedValue)
	out, messages, _ := livecluster.Start(t, 1).CommandLine().Run(nil, strings.Fields(args)...)
	if err := json.Unmarshal(out, &plan); err != nil || plan.Nodes != nodes {
		t.Fatalf("want a plan with %d nodes: %s %s %v", nodes, out, messages, err)
	}
	memory := plan.Resources[0]
	predicted := data / plannedRecord * nodes * memory.PerNode / memory.Needs

	c := &cappedCluster{load: cappedLoad{nodes: copies}, limit: plan.Memory}
	c.Cluster = livecluster.Start(t, nodes, "--memory", fmt.Sprint(plan.Memory), "--groups", fmt.Sprint(plan.Groups), "--heartbeat", "2s")
	writeRecords(t, c.Client, int(predicted*1.2))
	held := float64(c.keys())
	t.Logf("the plan has room for %.0f keys, and the nodes hold %.0f: %.3f times as many", predicted, held, held/predicted)
	if held < 0.9*predicted || held > 1.1*predicted {
		t.Error("that is not within a tenth")
	}
}

func TestAFullCacheWritesEachByteAboutTwice(t *testing.T) {
	suite.OnlyLong(t, "TestOnlyTheSurplusOfADiskIsSpentOnFewerWrites checks the rules")
	if *suite.LogFlag == "bolt" {
		t.Skip("this log has no segments")
	}
	for _, groups := range []string{"1", "4"} {
		t.Run("groups "+groups, func(t *testing.T) {
			c := livecluster.Start(t, 1, "--memory", "1GiB", "--groups", groups, "--maxmemory-policy", "allkeys-lru")
			keys := int(c.ClusterMap().Capacity() / plannedRecord)
			writeRecords(t, c.Client, 5*keys/2)
			before := bytesToDisk(t, c.Nodes[0])
			writeRecords(t, c.Client, 6*keys)
			ratio := float64(bytesToDisk(t, c.Nodes[0])-before) / float64(6*keys*plannedRecord)
			t.Logf("%.2f bytes go to disk for each byte of keys and values", ratio)
			if ratio < 1 {
				t.Skip("this file system does not count its writes")
			}
			if ratio > 2.2 {
				t.Error("want at most 2.2")
			}
		})
	}
}

// TestAFullCacheRestartsFromItsLongestLog, and reports what the log adds to a start.
func TestAFullCacheRestartsFromItsLongestLog(t *testing.T) {
	suite.OnlyLong(t, "TestNodesStayWithinTheirMemory restarts a small node")
	c := startCapped(t, cappedLoad{nodes: 1, groups: 1}, 1024*mib, "1GiB")
	node := c.Nodes[0]
	full := int(c.ClusterMap().Capacity() / plannedRecord)
	writeRecords(t, c.Client, full)
	for _, percent := range []int{1, 45, 90} {
		writeRecords(t, c.Client, full/100) // so that there is something to save
		c.snapshot()
		writeRecords(t, c.Client, full*percent/100)
		keys := c.keys()
		node.Kill()
		node.Start()
		if left := c.keys(); left != keys {
			t.Errorf("%d of %d keys are left", left, keys)
		}
		t.Logf("with a log of %d %% of the state, the start takes %v of CPU time", percent, processorTime(t, node))
	}
}

// writeRecords writes about so many new keys. Their values have plannedValue bytes on average.
func writeRecords(t *testing.T, cl *client.Client, keys int) {
	const writers, batch = 8, 200
	noise := make([]byte, 2*plannedValue)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	var running sync.WaitGroup
	for range writers {
		running.Go(func() {
			for range keys / writers / batch {
				tag := rand.Uint64()
				pairs := make([]client.Pair, batch)
				for i := range pairs {
					size := plannedValue*9/10 + rand.N(plannedValue/5+1)
					pairs[i] = client.Pair{Key: fmt.Sprintf("{%016x}%014d", tag, i), Value: noise[:size]}
				}
				var err error
				stored := suite.ComesTrue(time.Minute, func() bool { // nodes that share few cores can lose a leader
					_, err = cl.SetMany(t.Context(), pairs)
					return err == nil
				})
				if !stored {
					t.Error(err)
					return
				}
			}
		})
	}
	running.Wait()
}

func bytesToDisk(t *testing.T, n *livecluster.Node) (bytes int64) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", n.Pid()))
	if err != nil {
		t.Fatal(err)
	}
	_, line, _ := strings.Cut(string(text), "\nwrite_bytes:")
	if _, err := fmt.Sscan(line, &bytes); err != nil {
		t.Fatal(err)
	}
	return bytes
}

func processorTime(t *testing.T, n *livecluster.Node) (sum time.Duration) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", n.Pid()))
	if err != nil {
		t.Fatal(err)
	}
	for _, field := range strings.Fields(string(text))[13:15] { // user and system
		ticks, _ := strconv.Atoi(field)
		sum += time.Duration(ticks) * 10 * time.Millisecond
	}
	return sum
}
