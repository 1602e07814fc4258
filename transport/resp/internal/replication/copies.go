package replication

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ringraft/ringraft/internal/backoff"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/placement"
)

// Copies counts replicas as Redis does: without the leader. Each count is the lowest of all groups, so it holds for any key.
type Copies struct {
	Map       func() *placement.Map
	Reachable func(node string) bool // true for this node
	Statuses  func(ctx context.Context, nodes []string) []op.NodeStatus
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
	ctx, cancel := context.WithCancel(ctx)
	var asking sync.WaitGroup
	defer asking.Wait()
	defer cancel()
	applied := map[replicaID]uint64{}
	tries := map[string]int{}
	inFlight := map[string]bool{} // each node is asked by itself, so a slow one holds up no other
	answers := make(chan statusAnswer)
	for {
		count, behind := c.upToDate(applied, written)
		if int64(count) >= wanted || count >= c.Connected() || ctx.Err() != nil {
			return count
		}
		for _, node := range behind {
			if !inFlight[node] {
				try := tries[node]
				tries[node]++
				inFlight[node] = true
				asking.Go(func() { c.ask(ctx, node, try, answers) })
			}
		}
		select {
		case answer := <-answers:
			delete(inFlight, answer.node)
			for _, r := range answer.replicas {
				applied[replicaID{answer.node, r.Group}] = r.Applied
			}
		case <-time.After(longestPause): // a node may have become unreachable
		case <-ctx.Done():
		}
	}
}

// longestPause is the longest time between two questions to a node.
const longestPause = 50 * time.Millisecond

// statusAnswer has no replicas if the node has not answered.
type statusAnswer struct {
	node     string
	replicas []op.ReplicaStatus
}

// ask sends the status of a node to answers, unless ctx ends.
func (c Copies) ask(ctx context.Context, node string, try int, answers chan<- statusAnswer) {
	if try > 0 {
		pauses := backoff.Backoff{Min: time.Millisecond, Max: longestPause}
		if err := pauses.Pause(ctx, try-1); err != nil {
			return
		}
	}
	answer := statusAnswer{node: node}
	for _, status := range c.Statuses(ctx, []string{node}) {
		answer.replicas = status.Replicas
	}
	select {
	case answers <- answer:
	case <-ctx.Done():
	}
}

type replicaID struct {
	node  string
	group uint64
}

// upToDate counts the replicas that are known to have the writes, and returns the nodes of the others.
func (c Copies) upToDate(applied map[replicaID]uint64, written func(group uint64) uint64) (count int, behind []string) {
	count = c.lowest(func(g placement.Group) int {
		nodes := c.reachableNodes(g)
		confirmed := 0
		for _, node := range nodes {
			if applied[replicaID{node, g.ID}] >= written(g.ID) {
				confirmed++
			} else if !slices.Contains(behind, node) {
				behind = append(behind, node)
			}
		}
		majority := len(g.Replicas)/2 + 1
		return min(max(confirmed, majority), len(nodes)) - 1
	})
	return count, behind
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
	for i, g := range c.Map().Groups {
		if n := count(g); i == 0 || n < lowest {
			lowest = n
		}
	}
	return max(lowest, 0)
}
