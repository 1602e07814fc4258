package pause

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/tasks"
	"github.com/ringraft/ringraft/server/resp/internal/peers"
)

const (
	// Mark is the first byte of this package's messages.
	Mark = 'p'
	// drainTimeout bounds the wait for running writes. It is shorter than the time limit of a call to another node.
	drainTimeout = 4 * time.Second
	drainPeriod  = time.Millisecond
	// releaseTimeout is how long a silent node can delay the stop of this one.
	releaseTimeout = time.Second
)

// Change begins a pause, or ends it if Mode is None.
type Change struct {
	Mode   Mode          `codec:"mode"`
	Length time.Duration `codec:"length"`
	Origin Origin        `codec:"origin"`
}

// Origin tells when a pause ends early. In Redis, a pause is a state of one server, which its successor does not have.
type Origin struct {
	Node   string `codec:"node"`   // has got the command
	Master string `codec:"master"` // as its Sentinel named it then, or ""
}

// Connection is a client's connection at this node.
type Connection interface {
	// Writing reports whether a write may be running.
	Writing() bool
}

// Cluster pauses all nodes, because each of them takes writes. All fields are required.
type Cluster struct {
	Node        string // this one
	Gate        *Gate
	Connections func() []Connection
	Peers       *peers.Set
	Logger      *slog.Logger
}

// Apply makes a change on all nodes, and returns those that have not confirmed it. The others keep the change.
func (c *Cluster) Apply(ctx context.Context, change Change) (unconfirmed []string) {
	return c.applyAtAll(ctx, slices.Concat([]string{c.Node}, c.Peers.Others()), change)
}

// Release ends the pause at the other nodes, if this one has begun it. Call it when the node stops.
func (c *Cluster) Release(ctx context.Context) {
	if c.Gate.Origin().Node != c.Node {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()
	c.applyAtAll(ctx, c.Peers.Others(), Change{}) // at a node that misses it, the pause runs out
}

// FollowMaster ends the pause of a former master. master is "" during an election.
func (c *Cluster) FollowMaster(master string) {
	ended := c.Gate.endUnlessOf(master)
	if ended {
		c.Logger.Info("CLIENT PAUSE has ended with the master's role: Redis clients continue")
	}
}

func (c *Cluster) applyAtAll(ctx context.Context, nodes []string, change Change) (unconfirmed []string) {
	errs := make([]error, len(nodes))
	tasks.InParallel(nodes, func(i int, node string) { errs[i] = c.applyAt(ctx, node, change) })
	for i, err := range errs {
		if err != nil && !peers.HasNoFront(err) {
			unconfirmed = append(unconfirmed, nodes[i])
		}
	}
	return unconfirmed
}

func (c *Cluster) applyAt(ctx context.Context, node string, change Change) error {
	if node == c.Node {
		return c.applyHere(ctx, change)
	}
	_, err := c.Peers.Tell(ctx, node, append([]byte{Mark}, op.EncodeDetail(change)...))
	return err
}

// Handle applies another node's message, which comes without its Mark.
func (c *Cluster) Handle(ctx context.Context, message []byte) error {
	var change Change
	if err := op.DecodeDetail(message, &change); err != nil {
		return fmt.Errorf("malformed pause: %w", err)
	}
	if change.Mode > All {
		return fmt.Errorf("unknown mode of a pause: %d", change.Mode)
	}
	return c.applyHere(ctx, change)
}

func (c *Cluster) applyHere(ctx context.Context, change Change) error {
	if change.Mode == None {
		c.Logger.Info("CLIENT UNPAUSE: Redis clients continue")
		c.Gate.End()
		return nil
	}
	c.FollowMaster(change.Origin.Master)
	c.Logger.Info("CLIENT PAUSE: Redis clients wait", "length", change.Length, "only_writes", change.Mode == Writes)
	c.Gate.Begin(change)
	return c.drain(ctx)
}

// drain waits for the writes that have passed the gate.
func (c *Cluster) drain(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, drainTimeout)
	defer cancel()
	for _, conn := range c.Connections() {
		for conn.Writing() && c.Gate.Mode() != None {
			inTime := tasks.Pause(ctx, drainPeriod)
			if !inTime {
				return errors.New("a write is still running")
			}
		}
	}
	return nil
}
