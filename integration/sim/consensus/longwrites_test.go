package consensus

import (
	"maps"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/internal/op"
)

// stallingDisk is one that all nodes share. It regularly stands still for three times as long as a leader waits for its followers, as a
// real one does behind a large snapshot.
type stallingDisk struct {
	began time.Time

	mu      sync.Mutex
	logged  map[string]int64 // by node: bytes of entries before its last write
	largest int64            // bytes of one write
	stalled int              // writes
}

func (d *stallingDisk) write(s *simcluster.Node) {
	const period, stall, usual = 2 * time.Second, 1500 * time.Millisecond, 100 * time.Millisecond
	wait := stall - time.Since(d.began)%period
	d.mu.Lock()
	d.largest = max(d.largest, s.Store.Logged()-d.logged[s.ID])
	d.logged[s.ID] = s.Store.Logged()
	if wait > time.Second {
		d.stalled++
	}
	d.mu.Unlock()
	time.Sleep(max(wait, usual))
}

// TestSimLongWritesCauseNoElection: their entries stay short, and heartbeats do not wait for the followers' disks.
func TestSimLongWritesCauseNoElection(t *testing.T) {
	const longestAppend = 4 << 20
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		time.Sleep(10 * time.Second) // the preferred leaders take over
		c.Fabric.SetDelay(5 * time.Millisecond)
		conn := c.ServeRedis("n2").Dial()
		terms := func() map[uint64]uint64 {
			byGroup := map[uint64]uint64{}
			for _, r := range c.StatusOf("n1").Replicas {
				byGroup[r.Group] = r.Term
			}
			return byGroup
		}
		before := terms()
		disk := &stallingDisk{began: time.Now(), logged: map[string]int64{}}
		for _, s := range c.Nodes {
			disk.logged[s.ID] = s.Store.Logged()
		}
		for _, s := range c.Nodes {
			s.Fault.Store(new(func(string) error {
				disk.write(s)
				return nil
			}))
		}
		value := strings.Repeat("x", op.MaxValueLimit+1<<20)
		for _, step := range []struct {
			command []string
			want    string
		}{
			{[]string{"SET", "string", value}, "+OK"},
			{[]string{"HSET", "hash", "field", value}, ":1"},
			{[]string{"SETBIT", "bitmap", "4294967295", "1"}, ":0"},
			{[]string{"STRLEN", "string"}, ":17825792"},
			{[]string{"HSTRLEN", "hash", "field"}, ":17825792"},
			{[]string{"STRLEN", "bitmap"}, ":536870912"},
		} {
			if got, err := conn.Do(step.command...); err != nil || got != step.want+"\r\n" {
				t.Errorf("%.20q: got %q, %v; want %q", step.command, got, err, step.want)
			}
		}
		if after := terms(); !maps.Equal(after, before) {
			t.Errorf("the terms went from %v to %v", before, after)
		}
		disk.mu.Lock()
		defer disk.mu.Unlock()
		if disk.largest > longestAppend || disk.stalled == 0 {
			t.Errorf("a write to the log had %d bytes, and %d have stalled; want at most %d, and some", disk.largest, disk.stalled, longestAppend)
		}
	})
}
