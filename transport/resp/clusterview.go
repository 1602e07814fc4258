package resp

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
	"github.com/ringraft/ringraft/transport/resp/script"
)

// mode is how a server describes itself. Some clients choose their own mode by it.
type mode struct {
	name             string
	inInfo, inConfig string // whether the cluster is enabled
}

func (s *Server) mode() mode {
	if s.cfg.Standalone {
		return mode{"standalone", "0", "no"}
	}
	return mode{"cluster", "1", "yes"}
}

// inClusterMode lets a standalone server refuse subcommands, in the words of Redis.
func inClusterMode(all []subcommand) []subcommand {
	for i, sub := range all {
		all[i].serve = func(c *conn, q command.Request, r *wire.Reply) error {
			if c.server.cfg.Standalone {
				return wire.Error("ERR This instance has cluster support disabled")
			}
			return sub.serve(c, q, r)
		}
	}
	return all
}

func clusterCommands() []subcommand {
	return inClusterMode([]subcommand{
		{"info", 2, clusterInfo},
		{"myid", 2, func(c *conn, _ command.Request, r *wire.Reply) error {
			r.Text(idOf(c.server.cfg.Node.ID()))
			return nil
		}},
		{"myshardid", 2, func(c *conn, _ command.Request, r *wire.Reply) error {
			r.Text(idOf("shard of " + c.server.cfg.Node.ID()))
			return nil
		}},
		{"nodes", 2, ofView(clusterNodes)},
		{"slots", 2, ofView(clusterSlots)},
		{"shards", 2, ofView(clusterShards)},
		{"keyslot", 3, func(_ *conn, q command.Request, r *wire.Reply) error {
			r.Integer(int64(redisSlot(q.Args[1])))
			return nil
		}},
	})
}

// ofView serves a command that describes the cluster as it is now. self is this node.
func ofView(tell func(v view, self string, r *wire.Reply)) handler {
	return func(c *conn, _ command.Request, r *wire.Reply) error {
		v, err := c.server.look()
		if err == nil {
			tell(v, c.server.cfg.Node.ID(), r)
		}
		return err
	}
}

// idOf returns the id of a node in the form of Redis: 40 hexadecimal digits.
func idOf(node string) string { return script.SHA(node) }

// clusterInfo reports the state "fail" if a group has no leader. Some clients refuse to connect then, so at level Available it is "ok".
func clusterInfo(c *conn, _ command.Request, r *wire.Reply) error {
	v, err := c.server.look()
	if err != nil {
		return err
	}
	state, led := "ok", 0
	for _, s := range v.shares {
		if s.led {
			led += s.last - s.first + 1
		}
	}
	if led < redisSlots && c.session.Level != op.Available {
		state = "fail"
	}
	r.Verbatim(fmt.Sprintf("cluster_enabled:1\r\ncluster_state:%s\r\ncluster_slots_assigned:%d\r\ncluster_slots_ok:%d\r\n"+
		"cluster_slots_pfail:0\r\ncluster_slots_fail:%d\r\ncluster_known_nodes:%d\r\ncluster_size:%d\r\ncluster_current_epoch:1\r\ncluster_my_epoch:1\r\n",
		state, redisSlots, led, redisSlots-led, len(v.members), len(v.leaders())))
	return nil
}

// clusterNodes answers with a line per node. If a node leads nothing, it appears as a replica of
// the first node that leads one of its groups.
func clusterNodes(v view, self string, r *wire.Reply) {
	var text strings.Builder
	for _, m := range v.members {
		role, master, ranges := "master", "-", ""
		for _, s := range v.ledBy(m) {
			ranges += fmt.Sprintf(" %d-%d", s.first, s.last)
		}
		if i := slices.IndexFunc(v.shares, func(s share) bool { return slices.Contains(s.nodes, m) }); ranges == "" && i >= 0 {
			role, master = "slave", idOf(v.shares[i].nodes[0].node)
		}
		if m.node == self {
			role = "myself," + role
		}
		fmt.Fprintf(&text, "%s %s:%d@%d %s %s 0 0 1 connected%s\n", idOf(m.node), m.host, m.port, m.port, role, master, ranges)
	}
	r.Verbatim(text.String())
}

func clusterSlots(v view, _ string, r *wire.Reply) {
	r.Array(len(v.shares))
	for _, s := range v.shares {
		r.Array(2 + len(s.nodes))
		r.Integer(int64(s.first))
		r.Integer(int64(s.last))
		for _, m := range s.nodes {
			r.Array(4)
			r.Text(m.host)
			r.Integer(int64(m.port))
			r.Text(idOf(m.node))
			r.Array(0)
		}
	}
}

// clusterShards answers with each node that leads: its slots, the node, and its replicas.
func clusterShards(v view, _ string, r *wire.Reply) {
	leaders := v.leaders()
	r.Array(len(leaders))
	for _, leader := range leaders {
		led, nodes := v.ledBy(leader), []member{leader}
		r.Dict(2)
		r.Text("slots")
		r.Array(2 * len(led))
		for _, s := range led {
			r.Integer(int64(s.first))
			r.Integer(int64(s.last))
			for _, m := range s.nodes {
				if !slices.Contains(nodes, m) {
					nodes = append(nodes, m)
				}
			}
		}
		r.Text("nodes")
		r.Array(len(nodes))
		role := "master"
		for _, m := range nodes {
			r.Dict(7)
			r.Texts("id", idOf(m.node), "ip", m.host, "endpoint", m.host, "role", role, "health", "online")
			r.Field("port", int64(m.port))
			r.Field("replication-offset", 0)
			role = "replica"
		}
	}
}
