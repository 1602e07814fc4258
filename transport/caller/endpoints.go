package caller

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
)

// greeted is a node that answers at an endpoint: its connection, its id, and its map.
type greeted struct {
	conn    Conn
	node    string
	cluster placement.Map
}

// findNode returns the first node that answers at the endpoints. Each endpoint gets an equal share
// of the time that ctx has left, so one that hangs leaves time for the others. If a node answers
// that serves no requests now, the error gives that node's reason.
func (n *connections) findNode(ctx context.Context) (greeted, error) {
	var told error
	silent := map[string][]string{} // addresses by reason
	for i, address := range n.cfg.Endpoints {
		attempt, cancel := context.WithTimeout(ctx, n.share(ctx, len(n.cfg.Endpoints)-i))
		found, err := n.greetAt(attempt, address)
		cancel()
		refused := errors.As(err, new(*refusalError))
		switch {
		case err == nil:
			return found, nil
		case errors.Is(err, op.ErrForbidden): // all nodes know the same users
			return greeted{}, err
		case refused && told == nil:
			told = err
		case !refused:
			silent[rootOf(err)] = append(silent[rootOf(err)], address)
		}
		if ctx.Err() != nil {
			break
		}
	}
	if told != nil {
		return greeted{}, told
	}
	return greeted{}, &op.Error{Kind: op.KindUnavailable, Message: "no node answers: " + listed(silent), Cause: ctx.Err()}
}

// refusalError is the error of a node that serves no requests now.
type refusalError struct{ answer *op.Error }

func (e *refusalError) Error() string { return e.answer.Error() }
func (e *refusalError) Unwrap() error { return e.answer }

// listed returns the reasons, each after its addresses.
func listed(silent map[string][]string) string {
	var parts []string
	for _, reason := range slices.Sorted(maps.Keys(silent)) {
		parts = append(parts, strings.Join(silent[reason], ", ")+": "+reason)
	}
	return strings.Join(parts, "; ")
}

// share returns how long the first of so many endpoints may take.
func (n *connections) share(ctx context.Context, among int) time.Duration {
	end, bounded := ctx.Deadline()
	if !bounded || among == 1 {
		return n.cfg.DialTimeout
	}
	return time.Until(end) / time.Duration(among)
}

// greetAt connects to address, and gets the cluster map of the node there.
func (n *connections) greetAt(ctx context.Context, address string) (greeted, error) {
	ctx, cancel := context.WithTimeout(ctx, n.cfg.DialTimeout)
	defer cancel()
	conn, greeting, err := n.open(ctx, address)
	if err != nil {
		return greeted{}, err
	}
	m, err := fetchMap(ctx, conn, 0)
	if _, known := m.Node(greeting.Node); err == nil && !known {
		err = fmt.Errorf("node %s is not a member of a cluster: it is still starting, or was removed", greeting.Node)
	}
	if err != nil {
		conn.Close()
		return greeted{}, err
	}
	n.foundAt[address] = greeting.Node
	return greeted{conn, greeting.Node, m}, nil
}

// connect connects to a node at address. If another node answers there, it fails.
func (n *connections) connect(ctx context.Context, address, node string) (Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, n.cfg.DialTimeout)
	defer cancel()
	conn, greeting, err := n.open(ctx, address)
	if err != nil {
		return nil, op.Unavailable("%s: %s", address, rootOf(err))
	}
	if greeting.Node != node {
		conn.Close()
		return nil, op.Unavailable("%s: node %s answers, but the cluster map says that this is %s", address, greeting.Node, node)
	}
	if greeting.Epoch > n.caller.Map().Epoch {
		n.refreshSoon()
	}
	return conn, nil
}

// open connects to address. It refuses nodes of another cluster.
func (n *connections) open(ctx context.Context, address string) (Conn, clusterop.Greeting, error) {
	conn, err := n.cfg.Connect(ctx, address)
	if err != nil {
		return nil, clusterop.Greeting{}, err
	}
	greeting, err := greet(ctx, conn, n.cluster)
	if err != nil {
		conn.Close()
		return nil, clusterop.Greeting{}, err
	}
	return conn, greeting, nil
}

func greet(ctx context.Context, c Conn, cluster string) (clusterop.Greeting, error) {
	var g clusterop.Greeting
	res, err := c.Do(ctx, &op.Request{Epoch: op.NewestFeatures, Op: clusterop.Hello{Cluster: cluster}})
	if res.Err.Is(op.ErrUnavailable) {
		return g, &refusalError{res.Err}
	}
	if err != nil {
		return g, err
	}
	if res.Err != nil {
		return g, res.Err
	}
	if err := op.DecodeDetail(res.Detail, &g); err != nil {
		return g, fmt.Errorf("the greeting cannot be read: %w", err)
	}
	if cluster != "" && g.Cluster != cluster {
		return g, fmt.Errorf("it belongs to cluster %q, not to %q", g.Cluster, cluster)
	}
	return g, nil
}

// probe checks that the node behind conn answers.
func (n *connections) probe(ctx context.Context, conn Conn) error {
	ctx, cancel := context.WithTimeout(ctx, n.cfg.DialTimeout)
	defer cancel()
	if _, err := greet(ctx, conn, n.cluster); err != nil {
		return op.Unavailable("the node does not answer: %v", err)
	}
	return nil
}
