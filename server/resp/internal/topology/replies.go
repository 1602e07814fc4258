package topology

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/server/resp/script"
)

// ID returns the id of a node in the form of Redis: 40 hexadecimal digits.
func ID(node string) string { return script.SHA(node) }

// ShardID returns the id of a master's shard.
func ShardID(master string) string { return ID("shard of " + master) }

// MyShardID writes the reply to CLUSTER MYSHARDID.
func (v *View) MyShardID(r *wire.Reply) {
	master := v.shardMaster()
	switch {
	case master.dedicated():
		r.Text(ShardID(fmt.Sprint("group ", master.hosted[0])))
	case master.inRange:
		r.Text(ShardID(master.id))
	default:
		r.Text(ShardID(master.Node))
	}
}

// Info writes the reply to CLUSTER INFO. Unless alwaysOK is true, the state is "fail" if a group has no leader. At the cluster port, all
// groups must have none: some clients do not connect in that state.
func (v *View) Info(r *wire.Reply, alwaysOK bool) {
	led := 0
	for slots, group := range v.ranges {
		if v.owners[group].led {
			led += slots.last - slots.first + 1
		}
	}
	state := "fail"
	if alwaysOK || led == Slots || v.self.Cluster && led > 0 {
		state = "ok"
	}
	var newest uint64
	for _, m := range v.members {
		newest = max(newest, v.epochOf(m))
	}
	r.Verbatim(fmt.Sprintf("cluster_enabled:1\r\ncluster_state:%s\r\ncluster_slots_assigned:%d\r\ncluster_slots_ok:%d\r\n"+
		"cluster_slots_pfail:0\r\ncluster_slots_fail:%d\r\ncluster_known_nodes:%d\r\ncluster_size:%d\r\ncluster_current_epoch:%d\r\ncluster_my_epoch:%d\r\n",
		state, Slots, led, Slots-led, len(v.members), len(v.masters()), newest, v.epochOf(v.self)))
}

func (v *View) epochOf(m *member) uint64 {
	if !v.self.Cluster {
		return 1
	}
	return cmp.Or(m.master, m).term
}

// Nodes writes the reply to CLUSTER NODES.
func (v *View) Nodes(r *wire.Reply) {
	var text strings.Builder
	for _, m := range v.members {
		text.WriteString(v.lineOf(m) + "\n")
	}
	r.Verbatim(text.String())
}

func (v *View) lineOf(m *member) string {
	flags := "master"
	master := "-"
	link := "connected"
	if m.master != nil {
		flags = "slave"
		master = m.master.id
	}
	if m == v.self {
		flags = "myself," + flags
	}
	if m.down || m.master != nil && !m.serves {
		flags += ",fail"
		link = "disconnected"
	}
	line := fmt.Appendf(nil, "%s %s:%d@%d %s %s 0 0 %d %s", m.id, m.host, m.number, m.number, flags, master, v.epochOf(m), link)
	for _, s := range m.shares {
		line = fmt.Appendf(line, " %d-%d", s.first, s.last)
	}
	return string(line)
}

// Replicas writes the reply to CLUSTER REPLICAS.
func (v *View) Replicas(r *wire.Reply, id []byte) error {
	i := slices.IndexFunc(v.members, func(m *member) bool { return m.id == string(id) })
	switch {
	case i < 0:
		return wire.Error("ERR Unknown node " + wire.Excerpt(id))
	case v.members[i].master != nil:
		return wire.Error("ERR The specified node is not a master")
	}
	replicas := v.members[i].replicas
	r.Array(len(replicas))
	for _, m := range replicas {
		r.Text(v.lineOf(m))
	}
	return nil
}

// Slots writes the reply to CLUSTER SLOTS.
func (v *View) Slots(r *wire.Reply) {
	r.Array(len(v.shares))
	for _, s := range v.shares {
		r.Array(2 + len(s.nodes))
		r.Integer(int64(s.first))
		r.Integer(int64(s.last))
		for _, m := range s.nodes {
			r.Array(4)
			r.Text(m.host)
			r.Integer(int64(m.number))
			r.Text(m.id)
			if v.self.Cluster {
				r.Dict(0)
			} else {
				r.Array(0)
			}
		}
	}
}

// Offsets returns the replication offsets of a shard's nodes. groups are those of its master.
type Offsets func(groups []uint64, nodes []string) map[string]uint64

// Shards writes the reply to CLUSTER SHARDS.
func (v *View) Shards(r *wire.Reply, offsetsOf Offsets) {
	masters := v.masters()
	r.Array(len(masters))
	for _, master := range masters {
		r.Dict(2)
		r.Text("slots")
		r.Array(2 * len(master.shares))
		for _, s := range master.shares {
			r.Integer(int64(s.first))
			r.Integer(int64(s.last))
		}
		ports := master.shard()
		var nodes []string
		for _, m := range ports {
			nodes = append(nodes, m.Node)
		}
		offsets := offsetsOf(master.groups, nodes)
		r.Text("nodes")
		r.Array(len(ports))
		role := "master"
		for _, m := range ports {
			v.writeShardNode(r, m, role, offsets[m.Node])
			role = "replica"
		}
	}
}

// shard returns a master, and then all replicas of its slots.
func (m *member) shard() (ports []*member) {
	if m.Cluster {
		return append([]*member{m}, m.replicas...)
	}
	for _, s := range m.shares {
		for _, port := range s.nodes {
			if !slices.Contains(ports, port) {
				ports = append(ports, port)
			}
		}
	}
	return ports
}

// writeShardNode names the zone only in a range. go-redis 9.14 refuses unknown fields, so that would break programs at the older ports.
func (v *View) writeShardNode(r *wire.Reply, m *member, role string, offset uint64) {
	var zone []string
	if v.self.inRange && m.zone != "" {
		zone = []string{"availability-zone", m.zone}
	}
	r.Dict(7 + len(zone)/2)
	r.Texts("id", m.id, "ip", m.host, "endpoint", m.host, "role", role, "health", m.health())
	r.Field("port", int64(m.number))
	r.Field("replication-offset", int64(offset))
	r.Texts(zone...)
}

func (m *member) health() string {
	switch {
	case m.down || m.master != nil && !m.serves:
		return "fail"
	case m.Cluster && m.master != nil && !m.stays:
		return "loading"
	}
	return "online"
}
