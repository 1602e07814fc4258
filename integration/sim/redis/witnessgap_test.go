package redis

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
)

// TestSimAWitnessHardlyProlongsAFailover compares the pause of writes after the master's death, in fake time. If only the witness has the
// newest entry, it must win an election first, and then hand over.
func TestSimAWitnessHardlyProlongsAFailover(t *testing.T) {
	t.Parallel()
	for _, behind := range []bool{false, true} {
		three := medianGap(t, false, behind)
		two := medianGap(t, true, behind)
		t.Logf("follower behind: %v; with three copies in memory %v, with a witness %v", behind, three, two)
		most := three + three/4
		if behind {
			most = three + gapOfHandover
		}
		if two > most {
			t.Errorf("follower behind: %v; the gap is %v with a witness, want at most %v", behind, two, most)
		}
	}
}

const (
	gapSync = 2 * time.Millisecond
	// gapOfHandover is for a second election. It is less than the wait for a lease, 105 ms.
	gapOfHandover = 60 * time.Millisecond
)

func medianGap(t *testing.T, withWitness, behind bool) time.Duration {
	var gaps []time.Duration
	for i := range 7 {
		simcluster.InFakeTime(t, func(t *testing.T) {
			gaps = append(gaps, measureGap(t, withWitness, behind, time.Duration(i)*37*time.Millisecond))
		})
	}
	slices.Sort(gaps)
	return gaps[len(gaps)/2]
}

// measureGap has clients read at both data nodes, so these have leases.
func measureGap(t *testing.T, withWitness, behind bool, phase time.Duration) time.Duration {
	c := newFarCluster(t, 1)
	c.Fabric.SetDelay(time.Millisecond / 2)
	c.Nodes[simcluster.Witness].Witness = withWitness
	setSync := func(id string, takes time.Duration) {
		c.Nodes[id].Fault.Store(new(func(string) error {
			time.Sleep(takes)
			return nil
		}))
	}
	for id := range c.Nodes {
		setSync(id, gapSync)
	}
	c.open()
	follower := c.Without(c.master)[1] // never the witness
	old, next := c.fronts.dial(c.master), c.fronts.dial(follower)
	defer next.Socket.Close()
	defer c.keepReading(follower)()
	time.Sleep(time.Second + phase)
	if behind {
		setSync(follower, 6*gapSync)
	}
	const writes = 20
	for range writes {
		old.Must(t, "INCR", "n")
		old.Must(t, "GET", "n")
	}
	setSync(follower, gapSync)
	old.Socket.Close()
	master := c.Nodes[c.master]
	master.Ending()
	master.Ending = nil
	defer master.Caller.Close()
	begun := time.Now()
	defer c.Die(c.master)()
	if got, want := next.Must(t, "INCR", "n"), fmt.Sprintf(":%d\r\n", writes+1); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	return time.Since(begun)
}

func (c *farCluster) keepReading(node string) (stop func()) {
	conn := c.fronts.dial(node)
	done := make(chan struct{})
	var reader sync.WaitGroup
	reader.Go(func() {
		for {
			select {
			case <-done:
				return
			case <-time.After(time.Millisecond):
				conn.Must(c.T, "GET", "other")
			}
		}
	})
	return func() {
		close(done)
		reader.Wait()
		conn.Socket.Close()
	}
}
