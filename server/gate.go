package server

import (
	"cmp"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/server/startup"
	"github.com/ringraft/ringraft/shard"
)

// errLoading has the words of Redis, which some clients match.
var errLoading = errors.New("Redis is loading the dataset in memory")

// usersPatience is how long Redis clients wait for a node that cannot apply its users without other nodes. Then they get LOADING.
const usersPatience = 2 * time.Second

// gate holds back clients until the steps of a startup.Plan are done.
type gate struct {
	usersMatch     bool // at the start
	loads          bool
	stopped        <-chan struct{}
	waitsForOthers func() bool

	usersApplied chan struct{}
	opened       chan struct{}
	isOpen       atomic.Bool // cheaper than opened, for each command
}

func newGate(steps startup.Steps, node *shard.Node, stopped <-chan struct{}) *gate {
	return &gate{
		usersMatch: steps.UsersMatch(node.Map().Users), loads: steps.Loads(), stopped: stopped,
		waitsForOthers: func() bool { return len(node.Map().Nodes) != 1 && node.Ready() != nil },
		usersApplied:   make(chan struct{}), opened: make(chan struct{}),
	}
}

func (g *gate) open() {
	g.isOpen.Store(true)
	close(g.opened)
}

// hasUsers reports whether the cluster has the users of the node's configuration.
func (g *gate) hasUsers() bool {
	select {
	case <-g.usersApplied:
		return true
	default:
		return g.usersMatch
	}
}

// await returns when a front may accept connections, or false if the node stops first.
func (g *gate) await(answersLoading bool) bool {
	for !g.hasUsers() {
		select {
		case <-g.usersApplied:
		case <-time.After(usersPatience):
			if answersLoading && g.waitsForOthers() {
				return true
			}
		case <-g.stopped:
			return false
		}
	}
	var late <-chan time.Time
	switch {
	case !g.loads:
		late = time.After(startPatience) // so a normal start shows no LOADING
	case answersLoading:
		return true
	}
	select {
	case <-g.opened:
	case <-late:
	case <-g.stopped:
		return false
	}
	return true
}

// gatedFront leaves connections in the listener's backlog until the gate admits them.
type gatedFront struct {
	front
	gate           *gate
	answersLoading bool
}

func (f gatedFront) Serve() error {
	admitted := f.gate.await(f.answersLoading)
	if !admitted {
		return nil
	}
	return f.front.Serve()
}

// gatedNode makes the Redis front answer LOADING until the gate is open.
type gatedNode struct {
	*shard.Front
	gate *gate
}

func (n *gatedNode) Starting() error {
	err := n.Front.Starting()
	if !n.gate.isOpen.Load() && !n.gate.hasUsers() {
		return fmt.Errorf("%w; %w", cmp.Or(err, errLoading), startup.ErrUsersPending)
	}
	if err == nil && (!n.gate.isOpen.Load() || n.AwaitsRestore()) {
		return errLoading
	}
	return err
}
