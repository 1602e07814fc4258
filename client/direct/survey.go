package direct

import (
	"context"
	"slices"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/placement"
)

// surveyTimeout is how long a node has for its answer. That includes a new connection and a login, perhaps from far away.
const surveyTimeout = 2500 * time.Millisecond

// Survey asks each node for its own status, with all its links. So no node speaks for one that it merely does not reach. Other nodes
// pass on the status of those that this client does not reach. The map is newer than the answers.
func (c Client) Survey(ctx context.Context) (placement.Map, []clusterop.NodeStatus, error) {
	known := internals.Caller(c.Client).Map().Nodes
	answers := make([]clusterop.NodeStatus, len(known))
	tasks.InParallel(known, func(i int, node placement.Node) {
		answers[i], _ = find(c.askNode(ctx, node.ID, clusterop.Status{}), node.ID)
	})
	answers = slices.DeleteFunc(answers, func(s clusterop.NodeStatus) bool { return s.Node == "" })
	answers, err := c.complete(ctx, known, answers)
	if err != nil {
		return placement.Map{}, nil, err
	}
	m, err := c.Map(ctx)
	if err != nil {
		return placement.Map{}, nil, err
	}
	answers, err = c.complete(ctx, m.Nodes, answers) // some may have joined, or left
	return m, answers, err
}

// complete returns the answers of some nodes in their order, and fetches the missing ones.
func (c Client) complete(ctx context.Context, nodes []placement.Node, answers []clusterop.NodeStatus) (all []clusterop.NodeStatus, err error) {
	var passed []clusterop.NodeStatus
	for _, node := range nodes {
		s, found := find(answers, node.ID)
		if !found && passed == nil {
			passed, err = c.passedOn(ctx, node.ID, answers)
			if err != nil {
				return nil, err
			}
		}
		if !found {
			s, found = find(passed, node.ID)
		}
		if found {
			all = append(all, s)
		}
	}
	return all, nil
}

// passedOn gets the status of all nodes from one that reaches a missing node, or else from any.
func (c Client) passedOn(ctx context.Context, missing string, answers []clusterop.NodeStatus) ([]clusterop.NodeStatus, error) {
	relay, found := clusterop.RelayTo(missing, answers)
	if !found && len(answers) > 0 {
		relay = answers[0].Node
	}
	if passed := c.askNode(ctx, relay, clusterop.Status{All: true}); passed != nil {
		return passed, nil
	}
	return c.Status(ctx)
}

// askNode returns nothing if the node does not answer.
func (c Client) askNode(ctx context.Context, node string, o clusterop.Status) (answers []clusterop.NodeStatus) {
	res := internals.Caller(c.Client).AskNode(ctx, node, o, surveyTimeout)
	if res.Err != nil || op.DecodeDetail(res.Detail, &answers) != nil {
		return nil
	}
	return answers
}

func find(answers []clusterop.NodeStatus, node string) (_ clusterop.NodeStatus, found bool) {
	i := slices.IndexFunc(answers, func(s clusterop.NodeStatus) bool { return s.Node == node })
	if i < 0 {
		return clusterop.NodeStatus{}, false
	}
	return answers[i], true
}
