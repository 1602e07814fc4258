package redis

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/redis"
	"github.com/ringraft/ringraft/integration/testkit/redisconn"
	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard"
)

// What a command costs must not grow with the cluster. rounds_test.go explains how round trips are counted.

// scaleCluster is a sharded farCluster with one group per node.
type scaleCluster struct {
	*farCluster
	group placement.Group // of the keys with tag
	tag   string          // in braces
	entry string          // the node of plain clients. It has no replica of group, or with three nodes a follower
}

// scaleCase is a pipeline, and the most that it may cost. In its commands, {t} stands for the cluster's tag.
type scaleCase struct {
	name     string
	prepare  string // runs once, and does not count
	commands string

	rounds, entries int
	calls           int // between nodes, without those of Raft and of leases
	callsPerGroup   int // further ones

	dial   func(c *scaleCluster) *redisconn.Conn // nil: a plain client at the entry node
	beside func(c *scaleCluster) (stop func())   // starts other clients; may be nil
}

// TestSimCostsDoNotGrowWithTheCluster holds all sizes to the same bounds.
func TestSimCostsDoNotGrowWithTheCluster(t *testing.T) {
	t.Parallel()
	sizes := []int{3, 12}
	if *suite.LongFlag {
		sizes = append(sizes, 24)
	}
	for _, nodes := range sizes {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			simcluster.InFakeTime(t, func(t *testing.T) {
				c := newScaleCluster(t, nodes, nodes)
				for _, test := range slices.Concat(plainScaleCases(), clusterScaleCases()) {
					test.check(c)
				}
			})
		})
	}
	t.Run("12 nodes with a range of ports", func(t *testing.T) {
		simcluster.InFakeTime(t, func(t *testing.T) {
			c := newTunedScaleCluster(t, 12, 12, withRange(op.RedisHash, 16))
			for _, test := range slices.Concat(plainScaleCases(), clusterScaleCases()) {
				test.check(c)
			}
		})
	})
}

func newScaleCluster(t *testing.T, nodes, groups int) *scaleCluster {
	return newTunedScaleCluster(t, nodes, groups, withRedisPorts(op.RedisHash))
}

func newTunedScaleCluster(t *testing.T, nodes, groups int, tune func(*shard.Config)) *scaleCluster {
	c := &scaleCluster{farCluster: spaceOut(simcluster.NewUnformed(t, nodes, groups))}
	c.Tune = tune
	c.Form()
	c.fronts.serve()
	time.Sleep(5 * time.Second) // leaders move to their preferred replicas
	m := c.ClusterMap()
	c.group = m.Groups[0]
	c.tag = "{" + string(workload.KeyOf(m, c.group.ID)) + "}"
	for _, node := range c.Without(c.Leader(c.group.ID)) {
		c.entry = node
		if c.Nodes[node].Node.Front().Shown(c.group.ID) == 0 {
			break
		}
	}
	return c
}

// send is farCluster.pipeline for commands with {t}.
func (c *scaleCluster) send(conn *redisconn.Conn, commands string) []redis.Reply {
	c.T.Helper()
	return c.pipeline(conn, strings.ReplaceAll(commands, "{t}", c.tag))
}

// logLengths returns the committed entries of each group.
func (c *scaleCluster) logLengths() map[uint64]int {
	lengths := map[uint64]int{}
	for _, m := range c.Init {
		for _, replica := range c.StatusOf(m.ID).Replicas {
			lengths[replica.Group] = max(lengths[replica.Group], int(replica.Commit))
		}
	}
	return lengths
}

// measure also counts the entries and calls that the action leaves in flight.
func (c *scaleCluster) measure(action func()) (cost farCost) {
	before := c.logLengths()
	c.takeCalls()
	start := time.Now()
	action()
	cost.rounds = float64(time.Since(start)) / float64(farRoundTrip)
	time.Sleep(3 * farRoundTrip)
	const callDigest = 3 // replicas compare their digests in the background
	cost.calls = slices.DeleteFunc(c.takeCalls(), func(kind int) bool { return kind == callDigest })
	for group, length := range c.logLengths() {
		cost.commits += length - before[group]
	}
	return cost
}

// check needs a third of its tries within the bounds, since the first one may open a session, and others may meet periodic work.
func (s scaleCase) check(c *scaleCluster) {
	const tries, enough = 15, 5
	if s.dial == nil {
		s.dial = func(c *scaleCluster) *redisconn.Conn { return c.fronts.dial(c.entry) }
	}
	conn := s.dial(c)
	defer conn.Socket.Close()
	if s.prepare != "" {
		c.send(conn, s.prepare)
	}
	if s.beside != nil {
		stop := s.beside(c)
		defer stop()
	}
	calls := s.calls + s.callsPerGroup*c.Groups
	var excessive []farCost
	var cost farCost
	within := 0
	for within < enough && len(excessive)+within < tries {
		cost = c.measure(func() { c.send(conn, s.commands) })
		if cost.rounds > float64(s.rounds)+roundsSlack || cost.commits > s.entries || len(cost.calls) > calls {
			excessive = append(excessive, cost)
		} else {
			within++
		}
	}
	c.T.Logf("%s: %v", s.name, cost)
	if within < enough {
		c.T.Errorf("%s: %v; want at most %d round trips, %d commits and %d calls", s.name, excessive, s.rounds, s.entries, calls)
	}
}
