package replication

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// Role is a node's part in the replication, in the terms of Redis.
type Role struct {
	IsMaster bool
	self     string
	replicas []Instance // of a master

	// The other fields are those of a replica.
	master   Instance
	linked   bool
	readOnly bool
	witness  bool
	silence  time.Duration // of the master
}

// MasterOf returns the role of a master in a Redis Cluster.
func MasterOf(self string, replicas []Instance) Role {
	return Role{IsMaster: true, self: self, replicas: replicas}
}

// ReplicaOf returns the role of a replica in a Redis Cluster.
func ReplicaOf(self string, master Instance, linked bool) Role {
	return Role{self: self, master: master, linked: linked, readOnly: true}
}

// WitnessOf returns the role of a witness in a Redis Cluster.
func WitnessOf(self string, master Instance, linked bool) Role {
	role := ReplicaOf(self, master, linked)
	role.witness = true
	return role
}

// Nodes returns those whose offsets [Role.Status] needs.
func (role Role) Nodes() []string {
	nodes := []string{role.self}
	for _, replica := range role.replicas {
		nodes = append(nodes, replica.Node)
	}
	return nodes
}

// Progress says how far the nodes of a role are. The maps are by node.
type Progress struct {
	Offsets map[string]uint64
	Lags    map[string]time.Duration
	Behind  map[string]bool // as the leaders see it
	Synced  bool            // this node has caught up since its start
}

// Status is a role with the progress of its nodes.
type Status struct {
	Role
	Progress
}

// Status lists as many replicas as [Copies.Connected] counts. If the cluster has more nodes, it prefers those that lag.
func (role Role) Status(connected int, progress Progress) Status {
	s := Status{Role: role, Progress: progress}
	if len(s.replicas) > connected {
		byLag := func(a, b Instance) int { return cmp.Compare(s.lag(b.Node), s.lag(a.Node)) }
		s.replicas = slices.SortedStableFunc(slices.Values(s.replicas), byLag)[:connected]
	}
	return s
}

// offset is at most this node's own, because tools subtract a replica's offset from its master's.
func (s Status) offset(node string) int64 { return int64(min(s.Offsets[node], s.Offsets[s.self])) }

// lag is in seconds.
func (s Status) lag(node string) int64 { return int64(s.Lags[node] / time.Second) }

// syncing reports whether this replica reaches its master, but could not help it with a commit yet. As in Redis, its link is down then.
func (s Status) syncing() bool { return s.linked && (!s.Synced || s.Behind[s.self]) }

// state returns that of a replica of this master.
func (s Status) state(node string) string {
	if s.Behind[node] {
		return "send_bulk"
	}
	return "online"
}

// hostPort returns "?" for an unknown host, as Redis Sentinel does.
func (i Instance) hostPort() (string, int) {
	host, digits, err := net.SplitHostPort(i.Address)
	if err != nil {
		return "?", 0
	}
	port, _ := strconv.Atoi(digits) // its node has checked it
	return host, port
}

// InHello returns the role's name in the reply to HELLO.
func (role Role) InHello() string {
	if role.IsMaster {
		return "master"
	}
	return "replica"
}

// Info returns the lines of INFO replication. priority is the node's replica-priority.
func (s Status) Info(priority int64) []string {
	lines := []string{"role:master"}
	if !s.IsMaster {
		lines = s.replicaInfo(priority)
	}
	lines = append(lines, fmt.Sprintf("connected_slaves:%d", len(s.replicas)))
	for i, replica := range s.replicas {
		host, port := replica.hostPort()
		lines = append(lines, fmt.Sprintf("slave%d:ip=%s,port=%d,state=%s,offset=%d,lag=%d",
			i, host, port, s.state(replica.Node), s.offset(replica.Node), s.lag(replica.Node)))
	}
	return append(lines, fmt.Sprint("master_repl_offset:", s.offset(s.self)))
}

func (s Status) replicaInfo(priority int64) []string {
	host, port := s.master.hostPort()
	seconds := strconv.Itoa(int(s.silence.Seconds()))
	lines := []string{"role:slave", "master_host:" + host, "master_port:" + strconv.Itoa(port)}
	switch {
	case s.syncing(): // monitors read the time whenever the link is down; -1 is Redis's value for a replica that was never in sync
		lines = append(lines, "master_link_status:down", "master_last_io_seconds_ago:-1", "master_link_down_since_seconds:-1", "master_sync_in_progress:1")
	case s.linked:
		lines = append(lines, "master_link_status:up", "master_last_io_seconds_ago:"+seconds, "master_sync_in_progress:0")
	default:
		lines = append(lines, "master_link_status:down", "master_last_io_seconds_ago:-1", "master_link_down_since_seconds:"+seconds, "master_sync_in_progress:0")
	}
	readOnly := "slave_read_only:0"
	if s.readOnly {
		readOnly = "slave_read_only:1"
	}
	lines = append(lines, fmt.Sprint("slave_repl_offset:", s.offset(s.self)))
	if s.witness { // as a replica of Redis that is neither promoted nor shown to clients
		return append(lines, "slave_priority:0", readOnly, "replica_announced:0", "ringraft_witness:1")
	}
	return append(lines, fmt.Sprint("slave_priority:", priority), readOnly)
}

// Reply writes the reply to ROLE.
func (s Status) Reply(r *wire.Reply) {
	if !s.IsMaster {
		s.replicaReply(r)
		return
	}
	r.Array(3)
	r.Text("master")
	r.Integer(s.offset(s.self))
	r.Array(len(s.replicas))
	for _, replica := range s.replicas {
		host, port := replica.hostPort()
		r.Array(3)
		r.Texts(host, strconv.Itoa(port), strconv.FormatInt(s.offset(replica.Node), 10))
	}
}

func (s Status) replicaReply(r *wire.Reply) {
	host, port := s.master.hostPort()
	r.Array(5)
	r.Texts("slave", host)
	r.Integer(int64(port))
	switch {
	case s.syncing():
		r.Text("sync")
		r.Integer(-1)
	case s.linked:
		r.Text("connected")
		r.Integer(s.offset(s.self))
	default:
		r.Text("connect")
		r.Integer(-1)
	}
}
