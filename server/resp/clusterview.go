package resp

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/keyslot"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/handlers"
	"github.com/ringraft/ringraft/server/resp/internal/topology"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// inClusterMode lets a standalone server refuse a command, in the words of Redis.
func inClusterMode(serve handler) handler {
	return func(c *conn, q command.Request, r *wire.Reply) error {
		if c.admin.Standalone() {
			return wire.Error("ERR This instance has cluster support disabled")
		}
		return serve(c, q, r)
	}
}

func clusterCommands() []subcommand {
	all := []subcommand{
		{Name: "info", Arity: 2, Summary: "Sums up the state of the cluster.", Tips: "nondeterministic_output", serve: clusterInfo},
		{Name: "myid", Arity: 2, Summary: "Shows the id of this node.", serve: func(c *conn, _ command.Request, r *wire.Reply) error {
			r.Text(c.port.name().ID())
			return nil
		}},
		{Name: "myshardid", Arity: 2, Summary: "Shows the id of this node's shard.", Tips: "nondeterministic_output", serve: clusterShardID},
		{Name: "nodes", Arity: 2, Summary: "Describes each node in a line of text.",
			Tips: "nondeterministic_output", serve: ofView((*topology.View).Nodes)},
		{Name: "slots", Arity: 2, Summary: "Lists the ranges of slots, with their nodes.",
			Tips: "nondeterministic_output", serve: ofView((*topology.View).Slots)},
		{Name: "shards", Arity: 2, Summary: "Lists the shards, with their slots and nodes.", Tips: "nondeterministic_output", serve: clusterShards},
		{Name: "replicas", Arity: 3, ACL: "admin dangerous", Summary: "Describes the replicas of a master.",
			Traits: command.ForTenants, Tips: "nondeterministic_output", serve: clusterReplicas},
		{Name: "slaves", Arity: 3, ACL: "admin dangerous", Summary: "Is the old name of CLUSTER REPLICAS.",
			Traits: command.ForTenants, Tips: "nondeterministic_output", serve: clusterReplicas},
		{Name: "countkeysinslot", Arity: 3, Summary: "Counts the keys of a slot.", serve: ofHandlers(handlers.CountKeysInSlot)},
		{Name: "getkeysinslot", Arity: 4, Summary: "Lists keys of a slot.", Tips: "nondeterministic_output", serve: ofHandlers(handlers.GetKeysInSlot)},
		{Name: "keyslot", Arity: 3, Summary: "Computes the slot of a key.", serve: func(_ *conn, q command.Request, r *wire.Reply) error {
			r.Integer(int64(keyslot.Of(q.Args[1])))
			return nil
		}},
	}
	for i := range all {
		all[i].serve = inClusterMode(all[i].serve)
	}
	return all
}

// ofView serves a command that describes the cluster.
func ofView(render func(*topology.View, *wire.Reply)) handler {
	return func(c *conn, _ command.Request, r *wire.Reply) error {
		v, err := c.port.completeView()
		if err == nil {
			render(v, r)
		}
		return err
	}
}

// clusterInfo reports the state "ok" at level Available, even if a group has no leader. Some clients refuse to connect otherwise.
func clusterInfo(c *conn, q command.Request, r *wire.Reply) error {
	render := func(v *topology.View, r *wire.Reply) { v.Info(r, c.session.Options.Level == op.Available) }
	return ofView(render)(c, q, r)
}

func clusterShardID(c *conn, q command.Request, r *wire.Reply) error {
	if c.session.ClusterPort {
		return ofView((*topology.View).MyShardID)(c, q, r)
	}
	r.Text(topology.ShardID(c.server.cfg.Node.ID()))
	return nil
}

func clusterShards(c *conn, q command.Request, r *wire.Reply) error {
	offsetsOf := func(groups []uint64, nodes []string) (offsets map[string]uint64) {
		if c.session.ClusterPort {
			offsets, _ = c.server.roles.progress.OffsetsIn(c.ctx, groups, nodes)
		} else {
			offsets, _ = c.server.roles.progress.Offsets(c.ctx, nodes)
		}
		return offsets
	}
	return ofView(func(v *topology.View, r *wire.Reply) { v.Shards(r, offsetsOf) })(c, q, r)
}

func clusterReplicas(c *conn, q command.Request, r *wire.Reply) error {
	v, err := c.port.completeView()
	if err != nil {
		return err
	}
	return v.Replicas(r, q.Args[1])
}
