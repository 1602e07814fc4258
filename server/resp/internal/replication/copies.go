package replication

import (
	"context"
	"slices"
	"time"

	"github.com/ringraft/ringraft/internal/sys/backoff"
	"github.com/ringraft/ringraft/placement"
)

// Copies counts replicas as Redis does: without the leader. Each count is the lowest of all groups, so it holds for any key.
type Copies struct {
	Map       func() *placement.Map
	Reachable func(node string) bool // true for this node
	// Stored returns how many of the nodes have an entry in their logs. It may wait a moment for wanted of them.
	Stored func(ctx context.Context, group, index uint64, nodes []string, wanted int) int
	// Counts selects the groups. nil is all.
	Counts func(group uint64) bool
}

func (c Copies) groups() []placement.Group {
	all := c.Map().Groups
	if c.Counts == nil {
		return all
	}
	return slices.DeleteFunc(slices.Clone(all), func(g placement.Group) bool { return !c.Counts(g.ID) })
}

// Acknowledging returns how many replicas have a write before a client gets its reply.
func (c Copies) Acknowledging() int {
	return c.lowest(func(g placement.Group) int { return len(g.Replicas) / 2 })
}

// Connected returns how many replicas this node reaches.
func (c Copies) Connected() int {
	return c.lowest(func(g placement.Group) int { return len(c.reachableNodes(g)) - 1 })
}

// Await returns how many connected replicas have a client's writes. written returns the index of its last write in a group, or 0.
// Await waits until wanted replicas have them, or all connected ones, or until ctx ends.
func (c Copies) Await(ctx context.Context, wanted int64, written func(group uint64) uint64) int {
	groups := c.groups()
	counts := make(chan int, len(groups))
	for _, g := range groups {
		index := written(g.ID)
		switch {
		case index == 0:
			counts <- len(c.reachableNodes(g)) - 1
		case wanted <= int64(len(g.Replicas)/2):
			counts <- len(g.Replicas) / 2
		default:
			go func() { counts <- c.awaitGroup(ctx, g.ID, index, wanted) }()
		}
	}
	lowest := placement.MaxNodes
	for range groups {
		lowest = min(lowest, <-counts)
	}
	return max(min(lowest, c.Connected()), 0)
}

// awaitGroup is Await for a committed entry of one group. Meanwhile, nodes may fail and replicas may move.
func (c Copies) awaitGroup(ctx context.Context, group, index uint64, wanted int64) (count int) {
	pauses := backoff.Backoff{Min: time.Millisecond, Max: 50 * time.Millisecond}
	for try := 0; ; try++ {
		g, _ := c.Map().Group(group)
		goal := int(min(wanted, int64(c.Connected())))
		count = max(count, len(g.Replicas)/2)
		if count < goal {
			count = max(count, c.Stored(ctx, group, index, c.reachableNodes(g), goal+1)-1)
		}
		if count >= goal {
			return count
		}
		if err := pauses.Pause(ctx, try); err != nil {
			return count
		}
	}
}

func (c Copies) reachableNodes(g placement.Group) (nodes []string) {
	for _, r := range g.Replicas {
		if c.Reachable(r.Node) {
			nodes = append(nodes, r.Node)
		}
	}
	return nodes
}

func (c Copies) lowest(count func(placement.Group) int) (lowest int) {
	for i, g := range c.groups() {
		if n := count(g); i == 0 || n < lowest {
			lowest = n
		}
	}
	return max(lowest, 0)
}
