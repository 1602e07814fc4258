package simcluster

import (
	"fmt"
	"sync"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
)

// RestartAll starts all nodes anew, with what their disks hold.
func (c *Cluster) RestartAll() {
	c.T.Helper()
	for _, m := range c.Init {
		if c.Nodes[m.ID].Node != nil {
			c.Halt(m.ID)
		}
	}
	for _, m := range c.Init {
		c.Restart(m.ID)
	}
	c.WaitReady()
}

// StartLater starts a node from a goroutine.
func (c *Cluster) StartLater(id string) <-chan error {
	started := make(chan error, 1)
	go func() { started <- c.Start(id) }()
	return started
}

// Join starts a node with an empty data directory that joins the cluster.
func (c *Cluster) Join(id string) {
	c.T.Helper()
	s := NewNode(c.T, id)
	s.Join = []string{"nobody", "n1", "n2", "n3"}
	c.Nodes[id] = s
	if err := c.Start(id); err != nil {
		c.T.Fatalf("%s does not join: %v", id, err)
	}
}

// SetNode changes what a node is to the cluster.
func (c *Cluster) SetNode(id, state string) {
	c.T.Helper()
	if res := c.Do(clusterop.SetNode{Node: id, State: state}, op.Local); res.Err != nil {
		c.T.Fatalf("%s %s: %v", id, state, res.Err)
	}
}

// Settle waits until no change is in progress and none is needed, for a minute at most.
func (c *Cluster) Settle(what string, settled func(placement.Map) bool) {
	c.T.Helper()
	for range 120 {
		if m := c.ClusterMap(); settled(m) && len(placement.NewPlanner(m, placement.Report{Standalone: c.standalone()}).Next()) == 0 && !Changing(m) {
			return
		}
		time.Sleep(500 * time.Millisecond)
	}
	m := c.ClusterMap()
	for id, s := range c.Nodes {
		if s.Node != nil {
			stored, _ := s.Store.Stored()
			c.T.Logf("%s has the map of epoch %d, and %v", id, s.Node.Map().Epoch, stored)
		}
	}
	for _, g := range m.Groups {
		c.T.Logf("group %d: %+v, change %+v", g.ID, g.Replicas, g.Change)
	}
	c.T.Fatalf("after a minute: not %s; nodes %+v, voters %v", what, m.Nodes, m.Voters())
}

func (c *Cluster) standalone() bool {
	for _, s := range c.Nodes {
		if s.Node != nil {
			return s.Node.Status().Standalone
		}
	}
	return false
}

// Changing reports whether a group is changing its members, or is being split.
func Changing(m placement.Map) bool {
	for _, g := range m.Groups {
		if g.Change != nil || g.Undivided {
			return true
		}
	}
	return false
}

// Writing counts some keys up until stop is called, which checks the sum.
func (c *Cluster) Writing() (stop func()) {
	done, all := make(chan struct{}), sync.WaitGroup{}
	sums, cl := make([]int64, 8), c.From("n1")
	for i := range sums {
		all.Go(func() {
			for {
				select {
				case <-done:
					return
				default:
				}
				began := time.Now()
				n, err := cl.Add(c.T.Context(), fmt.Sprint("counter ", i), 1)
				if err != nil || n != sums[i]+1 {
					c.T.Errorf("counter %d: %d after %d, %v", i, n, sums[i], err)
					return
				}
				if took := time.Since(began); took > 2*time.Second {
					c.T.Errorf("a write took %v", took)
				}
				sums[i] = n
				time.Sleep(5 * time.Millisecond)
			}
		})
	}
	return func() {
		close(done)
		all.Wait()
		for i, want := range sums {
			if n, err := cl.Add(c.T.Context(), fmt.Sprint("counter ", i), 0); err != nil || n != want {
				c.T.Errorf("counter %d is %d, want %d, %v", i, n, want, err)
			}
		}
	}
}

// Split asks for a number of groups, and waits until there are as many.
func (c *Cluster) Split(groups int) {
	c.T.Helper()
	if res := c.Do(clusterop.SetGroups{Number: groups}, op.Local); res.Err != nil {
		c.T.Fatalf("%d groups: %v", groups, res.Err)
	}
	c.Settle("divided", func(m placement.Map) bool { return len(m.Groups) == groups })
}

// DivideAll asks for twice as many groups. Few splits succeed among faults, so call await when all is healed, while the clients still work.
func (c *Cluster) DivideAll() (await func()) {
	groups := 2 * len(c.ClusterMap().Groups)
	c.Do(clusterop.SetGroups{Number: groups}, op.Local)
	return func() {
		c.T.Logf("%d of %d groups after the faults", len(c.ClusterMap().Groups), groups)
		divided := func() bool {
			m := c.ClusterMap()
			if m.Restoring != 0 { // a forgotten one would delay the splits for minutes
				_, _ = c.Try(clusterop.Restore{ID: m.Restoring}, op.Local)
			}
			return len(m.Groups) >= groups
		}
		if !suite.ComesTrue(2*time.Minute, divided) {
			c.T.Errorf("there are %d groups, want %d", len(c.ClusterMap().Groups), groups)
		}
		time.Sleep(time.Second) // the clients meet the last new group
	}
}

// mostGroups is how many groups divide makes at most.
const mostGroups = 6

// Divide asks for one more group, at whatever node, and does not wait.
func (c *Cluster) Divide(id string) {
	m := c.ClusterMap()
	if n := len(m.Groups); n < mostGroups && n >= m.Wanted {
		go c.Nodes[id].Ask(op.Request{Op: clusterop.SetGroups{Number: n + 1}}) // nodes may come and go meanwhile
	}
}
