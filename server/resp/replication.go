package resp

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/placement/priority"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/pipeline"
	"github.com/ringraft/ringraft/server/resp/internal/replication"
	"github.com/ringraft/ringraft/server/resp/internal/session"
	"github.com/ringraft/ringraft/server/resp/internal/topology"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/transport/caller"
)

// The commands that describe replicas: ROLE, INFO replication, WAIT and WAITAOF.

type (
	// Topology is the cluster as one node sees it now.
	Topology = replication.Topology
	// Instance is a node at its port for Redis clients.
	Instance = replication.Instance
)

// Observer tells a server about the nodes of its cluster.
type Observer interface {
	// Topology must not block.
	Topology() Topology
	// Statuses asks some nodes, which may include this one. The status of a node that does not answer has no replicas.
	Statuses(ctx context.Context, nodes []string) []clusterop.NodeStatus
}

// soleMaster is the Observer of a node that knows no others.
type soleMaster string

func (id soleMaster) Topology() Topology { return Topology{Master: Instance{Node: string(id)}} }

func (soleMaster) Statuses(context.Context, []string) []clusterop.NodeStatus { return nil }

// progress tells how far the replicas of other nodes are. shard.Replicas documents the methods.
type progress interface {
	Stored(ctx context.Context, group, index uint64, nodes []string, wanted int) int
	Offsets(ctx context.Context, nodes []string) (map[string]uint64, map[string]time.Duration)
	Behind(ctx context.Context, groups []uint64) map[string]bool
	OffsetsIn(ctx context.Context, groups []uint64, nodes []string) (map[string]uint64, map[string]time.Duration)
}

// roles describes the node as a master or a replica, as each port presents it. Its fields never change, and none is nil.
type roles struct {
	node        Node
	cluster     *caller.Caller
	monitor     *replication.Monitor
	progress    progress
	priority    *priority.Setting
	plainRole   func(*session.Session) replication.Role // remembers its answer, so that a promotion can disconnect the client
	clusterView func(*session.Session) *topology.View   // only for clients of the cluster port
}

// roleFor returns the node's role, for a reply to a client.
func (r *roles) roleFor(client *session.Session) replication.Role {
	if client.ClusterPort {
		role, _ := r.clusterRole(client)
		return role
	}
	return r.plainRole(client)
}

func (r *roles) copies(client *session.Session) replication.Copies {
	copies := replication.Copies{
		Map:       r.cluster.Map,
		Reachable: func(node string) bool { return node == r.node.ID() || r.node.Reachable(node) },
		Stored:    r.progress.Stored,
	}
	if client.ClusterPort {
		v := r.clusterView(client)
		copies.Counts = func(group uint64) bool { return v.IsMasterOf(group) || client.Options.Seen.Newest(group) > 0 }
	}
	return copies
}

// clusterRole returns the node's role at the cluster port, and the groups of its master. A starting node is a master without slots.
func (r *roles) clusterRole(client *session.Session) (role replication.Role, groups []uint64) {
	v := r.clusterView(client)
	if !v.Complete() {
		return replication.MasterOf(r.node.ID(), nil), nil
	}
	return v.Role(), v.OwnGroups()
}

func (r *roles) status(ctx context.Context, client *session.Session) replication.Status {
	if client.ClusterPort {
		role, groups := r.clusterRole(client)
		return role.Status(len(role.Nodes()), r.progressIn(ctx, groups, role))
	}
	var groups []uint64
	for _, g := range r.cluster.Map().Groups {
		groups = append(groups, g.ID)
	}
	role := r.roleFor(client)
	return role.Status(r.copies(client).Connected(), r.progressIn(ctx, groups, role))
}

func (r *roles) progressIn(ctx context.Context, groups []uint64, role replication.Role) (p replication.Progress) {
	p.Behind = r.progress.Behind(ctx, groups)
	p.Offsets, p.Lags = r.progress.OffsetsIn(ctx, groups, role.Nodes())
	p.Synced = role.IsMaster || r.node.Synced()
	return p
}

func role(c *conn, _ command.Request, r *wire.Reply) error {
	ctx, cancel := context.WithCancel(c.ctx)
	defer cancel()
	if c.session.Time.Running() { // a transaction must not hold up the executor
		cancel()
	}
	c.server.roles.status(ctx, c.session).Reply(r)
	return nil
}

// info returns the lines of INFO replication.
func (r *roles) info(client *session.Session) []string {
	own := fmt.Sprintf("ringraft_replicas_that_acknowledge:%d", r.copies(client).Acknowledging())
	return append(r.status(client.Time.Connection(), client).Info(r.priority.Get()), own)
}

// wait is WAIT replicas timeout.
func wait(c *conn, q command.Request, r *wire.Reply) error {
	wanted, ok := number.ParseInteger(q.Args[0])
	if !ok {
		return wire.ErrNotInteger
	}
	count, err := awaitReplicas(c, wanted, q.Args[1])
	if err != nil {
		return err
	}
	r.Integer(count)
	return nil
}

// waitAOF is WAITAOF local replicas timeout. With durability disk, a replica syncs an entry before it acknowledges it.
func waitAOF(c *conn, q command.Request, r *wire.Reply) error {
	local, ok := number.ParseInteger(q.Args[0])
	if !ok || local < 0 {
		return wire.ErrNotInteger
	}
	wanted, ok := number.ParseInteger(q.Args[1])
	if !ok || wanted < 0 {
		return wire.ErrNotInteger
	}
	if !c.server.admin.SavesEachWrite() {
		return waitWithoutAOF(local, q.Args[2], r)
	}
	count, err := awaitReplicas(c, wanted, q.Args[2])
	if err != nil {
		return err
	}
	r.Array(2)
	r.Integer(1)
	r.Integer(count)
	return nil
}

// waitWithoutAOF answers as a Redis without an append-only file. It does not wait, since no replica will confirm a sync.
func waitWithoutAOF(local int64, timeoutArg []byte, r *wire.Reply) error {
	if _, err := command.ParseMilliseconds(timeoutArg); err != nil {
		return err
	}
	if local > 0 {
		return wire.Error("ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled. It needs the setting durability disk")
	}
	r.Array(2)
	r.Integer(0)
	r.Integer(0)
	return nil
}

// awaitReplicas returns the number of replicas that have the connection's writes.
func awaitReplicas(c *conn, wanted int64, timeoutArg []byte) (int64, error) {
	timeout, err := command.ParseMilliseconds(timeoutArg)
	if err != nil {
		return 0, err
	}
	copies := c.server.roles.copies(c.session)
	inTransaction := c.session.Time.Running()
	if inTransaction || wanted <= int64(copies.Acknowledging()) {
		return int64(copies.Await(c.ctx, 0, c.session.Options.Seen.Newest)), nil
	}
	ctx, cancel := c.session.Time.ForWait(cmp.Or(timeout, command.ForEver))
	defer cancel()
	ctx, dismiss := context.WithCancel(ctx)
	defer dismiss()
	mayBlock := c.failover.MayBlock()
	defer context.AfterFunc(mayBlock, dismiss)()

	var count int64
	c.pipeline.Block(func() {
		count = int64(copies.Await(ctx, wanted, c.session.Options.Seen.Newest))
	})
	if count < wanted && mayBlock.Err() != nil {
		return 0, pipeline.ErrDismissed
	}
	return count, nil
}

// checkReplicas refuses a write while fewer other nodes are reachable than min-replicas-to-write asks for.
func (s *Server) checkReplicas(q command.Request) error {
	least := s.cfg.RedisServer.Directives.MinReplicas()
	writes := q.Has(command.Write|command.Script) && !q.Has(command.ReadOnly)
	if least == 0 || !writes || s.roles.monitor.HasReplicas(least) {
		return nil
	}
	return wire.Error("NOREPLICAS Not enough good replicas to write.")
}
