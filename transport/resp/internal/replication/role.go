package replication

import (
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/ringraft/ringraft/transport/resp/internal/wire"
)

// Role is a node's part in the replication, in the terms of Redis. All offsets are 0, since each group has a log of its own.
type Role struct {
	IsMaster bool
	replicas []Instance // of a master

	// The other fields are those of a replica.
	master  Instance
	linked  bool
	silence time.Duration // of the master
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

// Info returns the lines of INFO replication.
func (role Role) Info() []string {
	lines := []string{"role:master"}
	if !role.IsMaster {
		lines = role.replicaInfo()
	}
	lines = append(lines, fmt.Sprintf("connected_slaves:%d", len(role.replicas)))
	for i, replica := range role.replicas {
		host, port := replica.hostPort()
		lines = append(lines, fmt.Sprintf("slave%d:ip=%s,port=%d,state=online,offset=0,lag=0", i, host, port))
	}
	return append(lines, "master_repl_offset:0")
}

func (role Role) replicaInfo() []string {
	host, port := role.master.hostPort()
	seconds := strconv.Itoa(int(role.silence.Seconds()))
	lines := []string{"role:slave", "master_host:" + host, "master_port:" + strconv.Itoa(port)}
	if role.linked {
		lines = append(lines, "master_link_status:up", "master_last_io_seconds_ago:"+seconds)
	} else {
		lines = append(lines, "master_link_status:down", "master_last_io_seconds_ago:-1", "master_link_down_since_seconds:"+seconds)
	}
	return append(lines, "master_sync_in_progress:0", "slave_repl_offset:0", "slave_priority:100", "slave_read_only:0")
}

// Reply writes the reply to ROLE.
func (role Role) Reply(r *wire.Reply) {
	if !role.IsMaster {
		role.replicaReply(r)
		return
	}
	r.Array(3)
	r.Text("master")
	r.Integer(0)
	r.Array(len(role.replicas))
	for _, replica := range role.replicas {
		host, port := replica.hostPort()
		r.Array(3)
		r.Texts(host, strconv.Itoa(port), "0")
	}
}

func (role Role) replicaReply(r *wire.Reply) {
	host, port := role.master.hostPort()
	r.Array(5)
	r.Texts("slave", host)
	r.Integer(int64(port))
	if role.linked {
		r.Text("connected")
		r.Integer(0)
	} else {
		r.Text("connect")
		r.Integer(-1)
	}
}
