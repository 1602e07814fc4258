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

// greeted is a node that answers at an endpoint.
type greeted struct {
	conn    Conn
	address string
	node    string
	relays  bool
	cluster placement.Map
	// overtaken are the endpoints that were asked before, and have not answered yet.
	overtaken []string
}

// endpointAnswer is the end of an attempt to greet an endpoint.
type endpointAnswer struct {
	index int // in Config.Endpoints
	found greeted
	err   error
}

// findNode returns the first node that answers at the endpoints. It asks them in order. One that hangs delays the next one only for a
// moment, and may still answer first.
func (n *connections) findNode(ctx context.Context) (greeted, error) {
	endpoints := n.cfg.Endpoints
	attempts, cancel := context.WithCancel(ctx)
	answers := make(chan endpointAnswer, len(endpoints))
	errs := make([]error, len(endpoints))
	asked, open := 0, 0
	defer func() {
		cancel()
		closeLate(answers, open)
	}()
	for asked < len(endpoints) || open > 0 {
		var headStart <-chan time.Time
		if i := asked; i < len(endpoints) {
			asked++
			open++
			headStart = time.After(n.headStart(ctx, len(endpoints)-i))
			go func() {
				found, err := n.greetAt(attempts, endpoints[i])
				answers <- endpointAnswer{i, found, err}
			}()
		}
		select {
		case <-headStart:
		case answer := <-answers:
			open--
			errs[answer.index] = answer.err
			if errors.Is(answer.err, op.ErrForbidden) { // all nodes know the same users
				return greeted{}, answer.err
			}
			if answer.err == nil {
				answer.found.overtaken = withoutError(endpoints[:answer.index], errs)
				return answer.found, nil
			}
		}
	}
	return greeted{}, noNodeError(ctx, endpoints, errs)
}

// closeLate waits for the attempts that have lost, and closes their connections.
func closeLate(answers <-chan endpointAnswer, open int) {
	for range open {
		late := <-answers
		if late.err == nil {
			late.found.conn.Close()
		}
	}
}

func withoutError(endpoints []string, errs []error) (pending []string) {
	for i, address := range endpoints {
		if errs[i] == nil {
			pending = append(pending, address)
		}
	}
	return pending
}

// noNodeError says why each endpoint has failed. If a node answers that serves no requests now, it is that node's reason.
func noNodeError(ctx context.Context, endpoints []string, errs []error) error {
	silent := map[string][]string{} // addresses by reason
	for i, err := range errs {
		if errors.As(err, new(*refusalError)) {
			return err
		}
		silent[rootOf(err)] = append(silent[rootOf(err)], endpoints[i])
	}
	return &op.Error{Kind: op.KindUnavailable, Message: "no node answers: " + listed(silent), Cause: ctx.Err()}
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

// headStart returns how long the first of so many endpoints is asked alone. It leaves the others an equal share of the time.
func (n *connections) headStart(ctx context.Context, among int) time.Duration {
	end, bounded := ctx.Deadline()
	if !bounded {
		return n.cfg.AttemptTimeout
	}
	return min(n.cfg.AttemptTimeout, time.Until(end)/time.Duration(among))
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
	return greeted{conn: conn, address: address, node: greeting.Node, relays: greeting.Relays, cluster: m}, nil
}

// connect connects to a node at address. If another node answers there, it fails.
func (n *connections) connect(ctx context.Context, address, node string) (_ Conn, relays bool, _ error) {
	ctx, cancel := context.WithTimeout(ctx, n.cfg.DialTimeout)
	defer cancel()
	conn, greeting, err := n.open(ctx, address)
	if err != nil {
		return nil, false, op.Unavailable("%s: %s", address, rootOf(err))
	}
	if greeting.Node != node {
		conn.Close()
		return nil, false, op.Unavailable("%s: node %s answers, but the cluster map says that this is %s", address, greeting.Node, node)
	}
	if greeting.Epoch > n.caller.Map().Epoch {
		n.refreshSoon()
	}
	return conn, greeting.Relays, nil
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

// probe checks that the node behind conn answers. A refusal, for example at the user's rate limit, is an answer too.
func (n *connections) probe(ctx context.Context, conn Conn) error {
	ctx, cancel := context.WithTimeout(ctx, n.cfg.DialTimeout)
	defer cancel()
	_, err := greet(ctx, conn, n.cluster)
	if err != nil && !errors.As(err, new(*refusalError)) {
		return op.Unavailable("the node does not answer: %v", err)
	}
	return nil
}
