package sentinel

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/server/resp/script"
)

// The commands that describe the master: SENTINEL, INFO and ROLE. Valkey says primary for master.

func (s *Server) sentinel(client *session, q request, r *wire.Reply) error {
	switch q = newRequest(q.args); q.name {
	case "masters", "primaries":
		return s.withMaster(s.masters)(r)
	case "myid":
		r.Text(Instance{Node: s.cfg.Node}.runID())
		return nil
	case "get-master-addr-by-name", "get-primary-addr-by-name":
		if len(q.args) == 1 && q.args[0] != s.cfg.Name {
			r.NullArray()
			return nil
		}
		return s.byName(q, r, s.withMaster(address))
	case "master", "primary":
		return s.byName(q, r, s.withMaster(s.master))
	case "sentinels":
		return s.byName(q, r, s.sentinels)
	case "replicas", "slaves":
		return s.byName(q, r, s.withMaster(s.replicas))
	case "ckquorum":
		return s.byName(q, r, s.checkQuorum)
	case "failover":
		return s.byName(q, r, client.failOver)
	}
	return wire.Error("ERR unknown subcommand '" + q.name + "'. There are GET-MASTER-ADDR-BY-NAME, MASTER, MASTERS, SENTINELS, REPLICAS, CKQUORUM, FAILOVER and MYID.")
}

// byName serves a subcommand whose argument is the name of the master.
func (s *Server) byName(q request, r *wire.Reply, serve func(*wire.Reply) error) error {
	switch {
	case len(q.args) != 1:
		return wire.ErrArity("sentinel|" + q.name)
	case q.args[0] != s.cfg.Name:
		return wire.Error("ERR No such master with that name")
	}
	return serve(r)
}

// withMaster hangs up if there is no master. Only that makes all clients ask the next Sentinel: some raise an error reply, some take a
// null for the default address, and some ask again if the master is marked as down.
func (s *Server) withMaster(reply func(View, *wire.Reply)) func(*wire.Reply) error {
	return func(r *wire.Reply) error {
		v := s.awaitMaster()
		if !v.hasMaster() {
			return errHangUp
		}
		reply(v, r)
		return nil
	}
}

func address(v View, r *wire.Reply) {
	r.Array(2)
	r.Texts(v.Master.hostPort())
}

func (s *Server) masters(v View, r *wire.Reply) {
	r.Array(1)
	s.master(v, r)
}

// master has the order of Redis. It omits the fields about a Sentinel's commands to the master, since a node only gets heartbeats.
func (s *Server) master(v View, r *wire.Reply) {
	describe(r, s.cfg.Name, "master", v.Master,
		"last-ok-ping-reply", milliseconds(v.Silence),
		"last-ping-reply", milliseconds(v.Silence),
		"down-after-milliseconds", milliseconds(s.cfg.DownAfter),
		"info-refresh", milliseconds(v.Silence), // each heartbeat confirms the role
		"role-reported", "master",
		"role-reported-time", milliseconds(s.watcher.timeAsMaster(v.Master)),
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

func (s *Server) replicas(v View, r *wire.Reply) {
	offsets := s.offsetsOf(v.Replicas)
	host, port := v.Master.hostPort()
	r.Array(len(v.Replicas))
	for _, replica := range v.Replicas {
		link := "ok"
		if replica.Down {
			link = "err"
		}
		describe(r, replica.Address, "slave", replica, "role-reported", "slave", "master-link-status", link,
			"master-host", host, "master-port", port, "slave-priority", strconv.Itoa(v.Priorities[replica.Node]), "slave-repl-offset", strconv.FormatUint(offsets[replica.Node], 10))
	}
}

func (s *Server) sentinels(r *wire.Reply) error {
	others := s.cfg.View().Sentinels
	r.Array(len(others))
	for _, other := range others {
		describe(r, other.runID(), "sentinel", other)
	}
	return nil
}

// describe adds the entry of an instance. Predis reads the first five fields by their position.
func describe(r *wire.Reply, name, flags string, i Instance, more ...string) {
	if i.Down {
		flags = "s_down," + flags + ",disconnected"
		more = append(more, "s-down-time", "0") // rueidis looks for this field, and not at the flags
	}
	host, port := i.hostPort()
	r.Dict(5 + len(more)/2)
	r.Texts("name", name, "ip", host, "port", cmp.Or(port, "0"), "runid", i.runID(), "flags", flags)
	r.Texts(more...)
}

func (s *Server) checkQuorum(r *wire.Reply) error {
	v, usable := s.awaitMaster(), 1
	for _, other := range v.Sentinels {
		if !other.Down {
			usable++
		}
	}
	if !v.hasMaster() {
		return wire.Error(fmt.Sprintf("NOQUORUM %d usable Sentinels. This node reaches no master: see ringraft cluster status", usable))
	}
	r.Simple(fmt.Sprintf("OK %d usable Sentinels. Quorum and failover authorization can be reached", usable))
	return nil
}

func (s *Server) role(_ request, r *wire.Reply) error {
	r.Array(2)
	r.Text("sentinel")
	r.Array(1)
	r.Text(s.cfg.Name)
	return nil
}

func (s *Server) info(q request, r *wire.Reply) error {
	v, status := s.cfg.View(), "ok"
	if !v.hasMaster() {
		status = "sdown"
	}
	var sections []string
	add := func(name string, lines ...string) {
		includes := func(arg string) bool {
			return slices.Contains([]string{strings.ToLower(name), "all", "default", "everything"}, strings.ToLower(arg))
		}
		if len(q.args) == 0 || slices.ContainsFunc(q.args, includes) {
			sections = append(sections, "# "+name+"\r\n"+strings.Join(lines, "\r\n")+"\r\n")
		}
	}
	add("Server", "redis_version:"+script.RedisVersion, "redis_mode:sentinel", "run_id:"+Instance{Node: s.cfg.Node}.runID())
	add("Sentinel", "sentinel_masters:1", "sentinel_tilt:0",
		fmt.Sprintf("master0:name=%s,status=%s,address=%s,slaves=%d,sentinels=%d", s.cfg.Name, status, v.Master.Address, len(v.Replicas), len(v.Sentinels)+1))
	r.Verbatim(strings.Join(sections, "\r\n"))
	return nil
}
