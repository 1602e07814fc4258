package server

import (
	"context"
	"errors"
	"time"

	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/internal/auth/access"
	"github.com/ringraft/ringraft/internal/sys/hidden"
	"github.com/ringraft/ringraft/server/resp"
	"github.com/ringraft/ringraft/server/startup"
	"github.com/ringraft/ringraft/shard"
	"github.com/ringraft/ringraft/transport"
	"github.com/ringraft/ringraft/transport/caller"
)

// This file runs the steps of a startup.Plan. They use two private fronts, while a gate holds back the clients.
// See docs/decisions/0105-redis-server.md.

// internals has the calls that only the command line needs.
type internals struct{}

type door = hidden.Door[internals]

// NewWithPlan is [New] for the command redis-server.
func (internals) NewWithPlan(cfg Config, plan startup.Plan) (*Node, error) {
	cfg.plan = &plan
	n, err := open(cfg, parts{})
	if err != nil {
		return nil, err
	}
	plan.Listening()
	n.running.Go(func() {
		if err := n.runSteps(plan.Steps); err != nil {
			n.end(err)
			return
		}
		n.gate.open()
		plan.Serving()
	})
	n.start()
	return n, nil
}

func (n *Node) runSteps(steps startup.Steps) (err error) {
	if err := n.await(n.ctx, n.shard.Starting); err != nil {
		return err
	}
	node := startup.Node{ID: n.cfg.ID, Redis: startup.NewPipes(), Native: startup.NewPipes(), Map: n.shard.Map, Ready: n.Ready, Configure: n.shard.Configure}
	private, err := n.openPrivateFronts(&node)
	if err != nil {
		return err
	}
	private.serve() // a failure shows in the steps
	defer func() { err = errors.Join(err, private.end(front.Close)) }()
	if err := steps.ApplyUsers(n.ctx, node); err != nil {
		return err
	}
	close(n.gate.usersApplied)
	n.shard.PostponeSnapshots(steps.Loads())
	defer n.shard.PostponeSnapshots(false)
	return steps.Prepare(n.ctx, node)
}

// openPrivateFronts also sets node.AccountOf.
func (n *Node) openPrivateFronts(node *startup.Node) (fronts, error) {
	native, err := transport.NewServer(transport.ServerConfig{Listener: node.Native, Handler: n.shard.Front(), Users: access.Open(), Logger: n.log})
	if err != nil {
		return nil, err
	}
	redis, err := resp.NewServer(resp.ServerConfig{
		Listener: node.Redis, Cluster: n.caller, Node: isolatedNode{n.shard.Front()}, Replicas: n.shard.Replicas(), Standalone: true, Logger: n.log,
		MaxWait: time.Minute,
	})
	if err != nil {
		return nil, errors.Join(err, native.Close())
	}
	node.AccountOf = redis.AccountOf
	return fronts{native, redis}, nil
}

// plannedFront returns nil without a plan.
func (n *Node) plannedFront() *startup.Front {
	if n.cfg.plan == nil {
		return nil
	}
	return &n.cfg.plan.Front
}

// saveAtStop writes the dump if that is wanted, and the node has served. No front may be open any more.
func (n *Node) saveAtStop() error {
	if n.cfg.plan == nil {
		return nil
	}
	dump := n.cfg.plan.Front.Dump
	failed := !errors.Is(context.Cause(n.ctx), errClosed)
	if dump == nil || failed || !n.gate.isOpen.Load() || !dump.AtStop(len(n.shard.Map().Nodes)) {
		return nil
	}
	return dump.Write(context.Background(), direct.Within(n.caller, new(caller.Seen), access.System)) // it ends if the copy makes no progress
}

// isolatedNode keeps the private Redis front away from other nodes. Their messages belong to the public one.
type isolatedNode struct{ *shard.Front }

func (isolatedNode) Others() []string                            { return nil }
func (isolatedNode) OnTold(func(string, []byte) ([]byte, error)) {}

// redisNode returns the node as the public Redis front sees it.
func (n *Node) redisNode() resp.Node {
	if n.gate == nil {
		return restoringNode{n.shard.Front()}
	}
	return &gatedNode{n.shard.Front(), n.gate}
}
