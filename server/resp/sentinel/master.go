package sentinel

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/ringraft/ringraft/server/resp/internal/wire"
)

// The commands that describe the master: SENTINEL and ROLE. Valkey says primary for master.

func (s *Server) sentinel(client *session, q request, r *wire.Reply) error {
	switch q = newRequest(q.args); q.name {
	case "masters", "primaries":
		client.isMonitor = true
		s.masters(s.reportForMonitor(), r)
		return nil
	case "myid":
		r.Text(Instance{Node: s.cfg.Node}.sentinelID())
		return nil
	case "get-master-addr-by-name", "get-primary-addr-by-name":
		if len(q.args) == 1 && !slices.Contains(s.cfg.Names, q.args[0]) {
			r.NullArray()
			return nil
		}
		return s.byName(q, r, s.withMaster(address))
	case "master", "primary":
		return s.byName(q, r, client.withReport(func(v report, r *wire.Reply) { s.master(q.args[0], v, r) }))
	case "sentinels":
		return s.byName(q, r, s.sentinels)
	case "replicas", "slaves":
		return s.byName(q, r, client.withReport(s.replicas))
	case "ckquorum":
		client.isMonitor = true
		return s.byName(q, r, s.checkQuorum)
	case "failover":
		return s.byName(q, r, client.failOver)
	}
	return wire.Error("ERR unknown subcommand '" + q.name + "'. There are GET-MASTER-ADDR-BY-NAME, MASTER, MASTERS, SENTINELS, REPLICAS, CKQUORUM, FAILOVER and MYID.")
}

// byName serves a subcommand whose argument is a name of the master.
func (s *Server) byName(q request, r *wire.Reply, serve func(*wire.Reply) error) error {
	switch {
	case len(q.args) != 1:
		return wire.ErrArity("sentinel|" + q.name)
	case !slices.Contains(s.cfg.Names, q.args[0]):
		return wire.Error("ERR No such master with that name")
	}
	return serve(r)
}

// withMaster hangs up if there is no master. Only that makes all clients ask the next Sentinel: some raise an error reply, some take a
// null for the default address, and some ask again if the master is marked as down.
func (s *Server) withMaster(reply func(report, *wire.Reply)) func(*wire.Reply) error {
	return func(r *wire.Reply) error {
		v := s.awaitMaster()
		if !v.hasMaster() {
			return errHangUp
		}
		reply(s.report(v), r)
		return nil
	}
}

// withReport is withMaster, except for a monitor. That must get through all its questions, or it drops the whole measurement.
func (s *session) withReport(reply func(report, *wire.Reply)) func(*wire.Reply) error {
	if !s.isMonitor {
		return s.server.withMaster(reply)
	}
	return func(r *wire.Reply) error {
		reply(s.server.reportForMonitor(), r)
		return nil
	}
}

func address(v report, r *wire.Reply) {
	r.Array(2)
	r.Texts(v.Master.hostPort())
}

// masters also answers without a master. redis-py finds the master by it, and asks the next Sentinel if that is marked as down.
func (s *Server) masters(v report, r *wire.Reply) {
	r.Array(len(s.cfg.Names))
	for _, name := range s.cfg.Names {
		s.master(name, v, r)
	}
}

// master has the order of Redis. It omits the fields about a Sentinel's commands to the master, since a node only gets heartbeats.
func (s *Server) master(name string, v report, r *wire.Reply) {
	v.describe(r, name, "master", v.Master,
		"last-ok-ping-reply", milliseconds(v.Silence),
		"last-ping-reply", milliseconds(v.Silence),
		"down-after-milliseconds", milliseconds(s.cfg.DownAfter),
		"info-refresh", milliseconds(v.Silence), // each heartbeat confirms the role
		"role-reported", "master",
		"role-reported-time", milliseconds(v.now.Sub(cmp.Or(v.history.elected, v.now))),
		"config-epoch", strconv.FormatUint(v.Epoch, 10),
		"num-slaves", strconv.Itoa(len(v.Replicas)),
		"num-other-sentinels", strconv.Itoa(len(v.Sentinels)),
		"quorum", strconv.Itoa(v.Quorum),
		"failover-timeout", milliseconds(ioTimeout),
		"parallel-syncs", strconv.Itoa(len(v.Replicas)), // all follow a new master at once
	)
}

func milliseconds(d time.Duration) string { return strconv.FormatInt(d.Milliseconds(), 10) }

func (s *Server) offsetsOf(instances []Instance) map[string]uint64 {
	var nodes []string
	for _, instance := range instances {
		nodes = append(nodes, instance.Node)
	}
	return s.cfg.Offsets(s.ctx, nodes)
}

func (s *Server) replicas(v report, r *wire.Reply) {
	offsets := s.offsetsOf(v.Replicas)
	behind := s.cfg.Behind(s.ctx)
	host, port := v.Master.hostPort()
	r.Array(len(v.Replicas))
	for _, replica := range v.Replicas {
		link := "ok"
		if replica.Down || v.Master.Down || behind[replica.Node] {
			link = "err"
		}
		v.describe(r, replica.Address, "slave", replica, "role-reported", "slave", "master-link-status", link,
			"master-host", host, "master-port", port, "slave-priority", strconv.Itoa(v.Priorities[replica.Node]), "slave-repl-offset", strconv.FormatUint(offsets[replica.Node], 10))
	}
}

func (s *Server) sentinels(r *wire.Reply) error {
	v := s.report(s.cfg.View())
	r.Array(len(v.Sentinels))
	for _, other := range v.Sentinels {
		v.describe(r, other.sentinelID(), "sentinel", other)
	}
	return nil
}

// describe adds the entry of an instance. Predis reads the first five fields by their position.
func (v report) describe(r *wire.Reply, name, flags string, i Instance, more ...string) {
	runID := v.RunIDs[i.Node]
	if flags == "sentinel" {
		runID = i.sentinelID()
	}
	if i.Down {
		flags = "s_down," + flags + ",disconnected"
		more = append(more, "s-down-time", milliseconds(v.downTime(i))) // rueidis looks for this field, and not at the flags
	}
	host, port := i.hostPort()
	r.Dict(5 + len(more)/2)
	r.Texts("name", name, "ip", host, "port", port, "runid", runID, "flags", flags)
	r.Texts(more...)
}

func (s *Server) checkQuorum(r *wire.Reply) error {
	v, usable := s.reportForMonitor(), 1
	for _, other := range v.Sentinels {
		if !other.Down {
			usable++
		}
	}
	if v.Master.Down {
		return wire.Error(fmt.Sprintf("NOQUORUM %d usable Sentinels. This node reaches no master: see ringraft cluster status", usable))
	}
	r.Simple(fmt.Sprintf("OK %d usable Sentinels. Quorum and failover authorization can be reached", usable))
	return nil
}

func (s *Server) role(_ request, r *wire.Reply) error {
	r.Array(2)
	r.Text("sentinel")
	r.Array(len(s.cfg.Names))
	r.Texts(s.cfg.Names...)
	return nil
}
