package requests

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"

	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/internal/op/clusterop"
)

// replicaID names a replica.
type replicaID struct {
	node  string
	group uint64
}

// census is the state of all groups with keys.
type census struct {
	nodes   []clusterop.NodeStatus
	leaders map[uint64]clusterop.ReplicaStatus
	evicted map[replicaID]uint64
}

// settle returns the state once all replicas have applied all entries, and the groups have stopped freeing memory.
func (r *rig) settle() (c census, err error) {
	var previous map[uint64]clusterop.ReplicaStatus
	err = r.await(func() (err error) {
		c, err = r.takeCensus()
		if err != nil {
			return err
		}
		isStill := maps.EqualFunc(previous, c.leaders, func(a, b clusterop.ReplicaStatus) bool { return a.Bytes == b.Bytes })
		previous = c.leaders
		if !isStill {
			return errors.New("the groups still change")
		}
		return nil
	})
	return c, err
}

// takeCensus fails while a replica is behind, or has work left.
func (r *rig) takeCensus() (c census, err error) {
	c = census{leaders: map[uint64]clusterop.ReplicaStatus{}, evicted: map[replicaID]uint64{}}
	c.nodes, err = direct.Of(r.client).Status(context.Background())
	if err != nil {
		return c, err
	}
	reached := map[uint64]uint64{}
	for _, n := range c.nodes {
		if n.State == "down" {
			return c, fmt.Errorf("%s is down", n.Node)
		}
		for _, replica := range n.Replicas {
			index, known := reached[replica.Group]
			switch {
			case replica.Group == 0:
				continue
			case known && index != livecluster.Reached(replica), replica.Locks > 0, replica.Protected != replica.Kept:
				return c, fmt.Errorf("%s is busy: %+v", n.Node, replica)
			case replica.Role == "leader":
				c.leaders[replica.Group] = replica
			}
			reached[replica.Group] = livecluster.Reached(replica)
			c.evicted[replicaID{n.Node, replica.Group}] = replica.Evicted
		}
	}
	if len(c.leaders) < max(1, len(reached)) {
		return c, errors.New("a group has no leader")
	}
	return c, nil
}

func (c census) bytes() (sum int) {
	for _, group := range c.leaders {
		sum += int(group.Bytes)
	}
	return sum
}

// withSessionsOf returns the census as if the sessions had not grown since an earlier one. So their answers do not count as stored.
func (c census) withSessionsOf(before census) census {
	c.leaders = maps.Clone(c.leaders)
	for id, group := range c.leaders {
		group.Bytes -= max(0, group.SessionBytes-before.leaders[id].SessionBytes)
		c.leaders[id] = group
	}
	return c
}

func (c census) capacity() (sum int) {
	for _, group := range c.leaders {
		sum += int(group.Limit)
	}
	return sum
}

// evictedSince counts keys. All replicas of a group evict the same, but each counts from its own start.
func (c census) evictedSince(before census) (sum int) {
	most := map[uint64]int{}
	for id, count := range c.evicted {
		if earlier, known := before.evicted[id]; known {
			most[id.group] = max(most[id.group], int(count)-int(earlier))
		}
	}
	for _, count := range most {
		sum += count
	}
	return sum
}

// usage is what processes have used since they started.
type usage struct {
	allocated float64 // bytes
	cpu       float64 // seconds
}

func (u usage) minus(v usage) usage { return usage{u.allocated - v.allocated, u.cpu - v.cpu} }

// readUsage returns the sum over all nodes.
func (r *rig) readUsage() (sum usage, err error) {
	for _, n := range r.nodes {
		metrics, err := r.fetch(n.admin, "/metrics")
		if err != nil {
			return sum, err
		}
		allocated, err1 := figure(string(metrics), "\ngo_memstats_alloc_bytes_total ")
		cpu, err2 := figure(string(metrics), "\nprocess_cpu_seconds_total ")
		if err := errors.Join(err1, err2); err != nil {
			return sum, err
		}
		sum.allocated += allocated
		sum.cpu += cpu
	}
	return sum, nil
}

// redisCPU returns the seconds that Redis has used.
func (r *rig) redisCPU() (float64, error) {
	replies, err := r.redis.must(command{"INFO", "cpu"})
	if err != nil {
		return 0, err
	}
	system, err1 := figure(replies[0].Content(), "\nused_cpu_sys:")
	user, err2 := figure(replies[0].Content(), "\nused_cpu_user:")
	return system + user, errors.Join(err1, err2)
}

// figure returns the number between a label and the end of its line.
func figure(text, label string) (float64, error) {
	_, rest, found := strings.Cut(text, label)
	if !found {
		return 0, fmt.Errorf("the figure %q is missing", label)
	}
	number, _, _ := strings.Cut(rest, "\n")
	return strconv.ParseFloat(strings.TrimSpace(number), 64)
}

// measureOverhead returns the least that the nodes use for a measurement itself.
func (r *rig) measureOverhead() (least usage, err error) {
	for i := range 5 {
		start, err1 := r.readUsage()
		_, err2 := r.settle()
		end, err3 := r.readUsage()
		if err := errors.Join(err1, err2, err3); err != nil {
			return least, err
		}
		if used := end.minus(start); i == 0 || used.allocated < least.allocated {
			least = used
		}
	}
	return least, nil
}
