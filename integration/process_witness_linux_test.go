package integration

import (
	"bytes"
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/testkit/short"
)

func TestOrderHoldsOnProcessesWithAWitness(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := newCluster(t, 3, "--groups", "3")
	c.nodes[0].makeWitness()
	c.startAll()
	n := newLiveNemesis(c)
	proxies := n.weather()
	n.few(4)
	n.use(nil, workloads(), client.Config{Dial: behind(proxies)})
}

// TestOverwritesDoNotFillTheSmallDiskOfAWitness, although the data nodes have room, and take no snapshot by themselves.
func TestOverwritesDoNotFillTheSmallDiskOfAWitness(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := newCluster(t, 3, "--groups", "1")
	small := c.nodes[2]
	small.makeWitness()
	small.mountDisk(200)
	c.startAll()
	c.nodes[1].kill() // so each write needs the witness
	value := bytes.Repeat([]byte("v"), 1<<20)
	for i := range 240 {
		if err := c.setUntilDone(t.Context(), "page", value[i:]); err != nil {
			t.Fatalf("write %d: %v", i, err)
		}
		time.Sleep(25 * time.Millisecond) // the disk is tiny, and its free space is not measured at each write
	}
	c.nodes[0].kill()
	c.nodes[1].start()
	c.waitReady()
	c.wantAll(map[string][]byte{"page": value[239:]})
}

// TestGapAfterAKill logs how long writes pause after the leader's death, with three copies in memory and with a witness.
func TestGapAfterAKill(t *testing.T) {
	onlyLong(t, "TestSimAWitnessHardlyProlongsAFailover has it in fake time")
	three := startCluster(t, 3, "--groups", "1")
	two := newCluster(t, 3, "--groups", "1")
	two.nodes[2].makeWitness()
	two.startAll()
	gaps := map[*liveCluster][]time.Duration{}
	for range 21 {
		for _, c := range []*liveCluster{three, two} {
			gaps[c] = append(gaps[c], c.gapAfterKill().Round(time.Millisecond))
		}
	}
	for name, c := range map[string]*liveCluster{"three copies": three, "a witness": two} {
		slices.Sort(gaps[c])
		t.Logf("%s: median %v of %v", name, gaps[c][len(gaps[c])/2], gaps[c])
	}
}

// gapAfterKill returns the longest pause of a client that counts and reads. It wants each acknowledged write to stay.
func (c *liveCluster) gapAfterKill() (longest time.Duration) {
	c.waitCaughtUp()
	time.Sleep(4 * time.Second) // leaders return to their nodes
	victim := c.leader(1)
	ctx, stop := context.WithCancel(c.t.Context())
	var writer sync.WaitGroup
	writer.Go(func() {
		var count int64
		for last := time.Now(); ctx.Err() == nil; last = time.Now() {
			next, err := c.client.Add(c.t.Context(), "counter", 1)
			if err == nil {
				_, err = c.client.Get(c.t.Context(), "counter")
			}
			if err != nil || count > 0 && next != count+1 {
				c.t.Errorf("%d after %d, %v", next, count, err)
				return
			}
			count = next
			longest = max(longest, time.Since(last))
		}
	})
	time.Sleep(300 * time.Millisecond)
	victim.kill()
	time.Sleep(time.Second)
	stop()
	writer.Wait()
	victim.start()
	return longest
}
