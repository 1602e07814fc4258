package process

import (
	"bytes"
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/short"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/workload"
)

func TestOrderHoldsOnProcessesWithAWitness(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := livecluster.New(t, 3, "--groups", "3")
	c.Nodes[0].MakeWitness()
	c.StartAll()
	n := newLiveNemesis(c)
	proxies := n.weather()
	n.few(4)
	n.use(nil, workload.All(), client.Config{Dial: behind(proxies)})
}

// TestOverwritesDoNotFillTheSmallDiskOfAWitness, although the data nodes have room, and take no snapshot by themselves.
func TestOverwritesDoNotFillTheSmallDiskOfAWitness(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := livecluster.New(t, 3, "--groups", "1")
	small := c.Nodes[2]
	small.MakeWitness()
	mountDisk(small, 200)
	c.StartAll()
	c.Nodes[1].Kill() // so each write needs the witness
	value := bytes.Repeat([]byte("v"), 1<<20)
	for i := range 240 {
		if err := c.SetUntilDone(t.Context(), "page", value[i:]); err != nil {
			t.Fatalf("write %d: %v", i, err)
		}
		time.Sleep(25 * time.Millisecond) // the disk is tiny, and its free space is not measured at each write
	}
	c.Nodes[0].Kill()
	c.Nodes[1].Start()
	c.WaitReady()
	wantAll(c, map[string][]byte{"page": value[239:]})
}

// TestGapAfterAKill logs how long writes pause after the leader's death, with three copies in memory and with a witness.
func TestGapAfterAKill(t *testing.T) {
	suite.OnlyLong(t, "TestSimAWitnessHardlyProlongsAFailover has it in fake time")
	three := livecluster.Start(t, 3, "--groups", "1")
	two := livecluster.New(t, 3, "--groups", "1")
	two.Nodes[2].MakeWitness()
	two.StartAll()
	gaps := map[*livecluster.Cluster][]time.Duration{}
	for range 21 {
		for _, c := range []*livecluster.Cluster{three, two} {
			gaps[c] = append(gaps[c], gapAfterKill(c).Round(time.Millisecond))
		}
	}
	for name, c := range map[string]*livecluster.Cluster{"three copies": three, "a witness": two} {
		slices.Sort(gaps[c])
		t.Logf("%s: median %v of %v", name, gaps[c][len(gaps[c])/2], gaps[c])
	}
}

// gapAfterKill returns the longest pause of a client that counts and reads. It wants each acknowledged write to stay.
func gapAfterKill(c *livecluster.Cluster) (longest time.Duration) {
	c.WaitCaughtUp()
	time.Sleep(4 * time.Second) // leaders return to their nodes
	victim := c.Leader(1)
	ctx, stop := context.WithCancel(c.T.Context())
	var writer sync.WaitGroup
	writer.Go(func() {
		var count int64
		for last := time.Now(); ctx.Err() == nil; last = time.Now() {
			next, err := c.Client.Add(c.T.Context(), "counter", 1)
			if err == nil {
				_, err = c.Client.Get(c.T.Context(), "counter")
			}
			if err != nil || count > 0 && next != count+1 {
				c.T.Errorf("%d after %d, %v", next, count, err)
				return
			}
			count = next
			longest = max(longest, time.Since(last))
		}
	})
	time.Sleep(300 * time.Millisecond)
	victim.Kill()
	time.Sleep(time.Second)
	stop()
	writer.Wait()
	victim.Start()
	return longest
}
