package members

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/integration/testkit/simcluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
	"github.com/ringraft/ringraft/integration/testkit/workload"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
)

// crashPoint is a step of a change, and who dies right after it.
type crashPoint struct {
	what, step, victim string
	returns            bool
}

// crashPoints returns all steps that groups log, with each victim. The peer is the node whose replica comes or goes, or one of the new
// group's.
func crashPoints() (all []crashPoint) {
	steps := map[string][]string{
		"join":    {"admit", "vote", "hand over", "expel", "end"},
		"drain":   {"admit", "vote", "hand over", "expel", "end"},
		"replace": {"admit", "expel", "vote", "end"},
		"split":   {"copy", "hand over", "follow", "give away", "publish"},
	}
	for _, what := range slices.Sorted(maps.Keys(steps)) {
		for _, step := range steps[what] {
			for _, victim := range []string{"leader", "meta leader", "peer", "any node"} {
				all = append(all, crashPoint{what, step, victim, false}, crashPoint{what, step, victim, true})
			}
		}
	}
	return all
}

// TestSimCrashPoints: while a group gets another replica, loses one or is divided, a node dies, or two die at once: after one of the steps or,
// in every other simulation, when one of them writes to its disk. The second one comes back. The first one does, too, or is lost for good.
// In the end the change is done or planned anew, no write is lost, and no node has anything that the map does not name. With -long, all
// points come.
func TestSimCrashPoints(t *testing.T) {
	t.Parallel()
	usual := 4 * suite.FewSeeds
	if *suite.LongFlag {
		usual = 4 * len(crashPoints())
	}
	simcluster.RunSeeds(t, usual, crashInChange)
}

func TestSimCrashPointsWithColdReplicas(t *testing.T) {
	t.Parallel()
	simcluster.RunWitnessSeeds(t, 2, crashInChange)
}

var errPowerLost = errors.New("the power is gone")

func crashInChange(t *testing.T, seed uint64) *workload.Tally {
	total := workload.NewTally()
	simcluster.InFakeTime(t, func(t *testing.T) {
		c := &changingCluster{Cluster: simcluster.NewUnformed(t, 4, 2), random: rand.New(rand.NewPCG(seed, 0)), next: 4}
		steps := &stepWatch{taken: make(chan [2]string, 1)}
		c.Logs = slog.New(stepHandler{c.Logs.Handler(), "", steps})
		c.Form()
		chooseMemoryCopies(c.Cluster, seed)
		for _, m := range c.Init {
			c.inUse = append(c.inUse, c.Nodes[m.ID])
		}
		end := time.Now().Add(20 * time.Second)
		var writers sync.WaitGroup
		sure, perhaps := make([]int64, 4), make([]int64, 4)
		for i := range sure {
			random := rand.New(rand.NewPCG(seed, uint64(i+1)))
			writers.Go(func() { sure[i], perhaps[i] = c.count(random, fmt.Sprint("key ", i), end) })
		}
		time.Sleep(time.Second)
		all := crashPoints()
		point := all[(seed/4*31+seed%4*37)%uint64(len(all))] // neighbours differ much
		var victims []string
		if seed%2 == 0 {
			c.beginChange(point.what)
			for !simcluster.Changing(c.ClusterMap()) {
				time.Sleep(10 * time.Millisecond)
			}
			victims, point.step = c.crashAtWrite(seed%4 > 1)
		} else {
			steps.wanted.Store(&point.step)
			c.beginChange(point.what)
			victims = c.crashAfter(&point, steps.taken, seed%4 > 1)
		}
		total.Fault(fmt.Sprintf("%s, %s, %d die", point.what, strings.Fields(point.step)[0], len(victims)))
		time.Sleep(time.Duration(c.random.IntN(4000)) * time.Millisecond)
		for _, id := range victims[1:] {
			c.Restart(id)
		}
		if first := victims[0]; point.returns || point.what == "replace" { // that one has lost a node already
			c.Restart(first)
		} else {
			c.forget(c.Nodes[first])
			c.SetNode(first, "lost")
			c.enlarge()
		}
		writers.Wait()
		c.Settle("settled", c.inStep)
		for i := range sure {
			n, err := c.any(c.random).Add(t.Context(), fmt.Sprint("key ", i), 0)
			if err != nil || n < sure[i] || n > sure[i]+perhaps[i] {
				t.Errorf("%+v, %v die: key %d is %d, %v; it was counted up %d times, and perhaps %d times more", point, victims, i, n, err, sure[i], perhaps[i])
			}
			total.Operations[workload.Done] += int(sure[i])
		}
		c.checkReplicas()
		c.checkStored()
	})
	return total
}

// beginChange lets a group change.
func (c *changingCluster) beginChange(what string) {
	node := c.inUse[c.random.IntN(len(c.inUse))]
	switch what {
	case "join":
		c.enlarge()
	case "drain":
		c.SetNode(node.ID, "leaving")
	case "replace":
		c.Halt(node.ID)
		c.forget(node)
		c.SetNode(node.ID, "lost")
	case "split":
		c.Do(clusterop.SetGroups{Number: 3}, op.Local)
	}
}

// stepWatch tells of the first step of a kind that a group takes: the node of its leader, and the peer.
type stepWatch struct {
	wanted atomic.Pointer[string]
	taken  chan [2]string
	pause  time.Duration // after that step, so that nothing happens between it and a crash
}

// stepHandler finds the steps in the log of a node.
type stepHandler struct {
	slog.Handler
	node string
	*stepWatch
}

func (h stepHandler) Enabled(context.Context, slog.Level) bool { return true }

func (h stepHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	for _, a := range attrs {
		if a.Key == "node" {
			h.node = a.Value.String()
		}
	}
	h.Handler = h.Handler.WithAttrs(attrs)
	return h
}

func (h stepHandler) Handle(ctx context.Context, r slog.Record) error {
	fields := map[string]string{}
	if strings.HasSuffix(r.Message, "has taken a step") {
		r.Attrs(func(a slog.Attr) bool { fields[a.Key] = a.Value.String(); return true })
	}
	if wanted := h.wanted.Load(); wanted != nil && fields["step"] == *wanted {
		select {
		case h.taken <- [2]string{h.node, fields["peer"]}:
			time.Sleep(h.pause)
		default:
		}
	}
	if !h.Handler.Enabled(ctx, r.Level) {
		return nil
	}
	return h.Handler.Handle(ctx, r)
}

// crashAfter lets nodes die as soon as a group has taken a step. Some steps do not come, for example if no leader has to hand over.
func (c *changingCluster) crashAfter(p *crashPoint, taken <-chan [2]string, two bool) (victims []string) {
	victim := c.inUse[c.random.IntN(len(c.inUse))].ID
	select {
	case s := <-taken:
		switch p.victim {
		case "leader":
			victim = s[0]
		case "peer":
			if c.Nodes[s[1]] != nil { // it may be the one that is lost already
				victim = s[1]
			}
		case "meta leader":
			victim = cmp.Or(c.Leader(0), victim)
		}
	case <-time.After(10 * time.Second):
		p.step = "other"
	}
	return c.crash(victim, two)
}

// crash lets a node die, and another one at the same moment if two is true.
func (c *changingCluster) crash(victim string, two bool) (victims []string) {
	victims = []string{victim}
	if two {
		others := slices.DeleteFunc(slices.Clone(c.inUse), func(s *simcluster.Node) bool { return s.ID == victim })
		victims = append(victims, others[c.random.IntN(len(others))].ID)
	}
	for _, id := range victims {
		if err := c.Nodes[id].Net.Close(); err != nil { // before halt, which takes time
			c.T.Errorf("close network of %s: %v", id, err)
		}
	}
	for _, id := range victims {
		c.Halt(id)
	}
	return victims
}

// crashAtWrite lets nodes die when one of them writes to its disk.
func (c *changingCluster) crashAtWrite(two bool) (victims []string, when string) {
	victim, at := c.inUse[c.random.IntN(len(c.inUse))], 1+c.random.IntN(60)
	died, writes := make(chan struct{}), 0
	var mu sync.Mutex
	fault := func(string) error {
		mu.Lock()
		defer mu.Unlock()
		if writes++; writes == at {
			close(died)
		}
		if writes >= at {
			return errPowerLost
		}
		return nil
	}
	victim.Fault.Store(&fault)
	select {
	case <-died:
	case <-time.After(5 * time.Second): // it has little to write
	}
	victims = c.crash(victim.ID, two)
	victim.Fault.Store(nil)
	return victims, fmt.Sprint("write ", at)
}
