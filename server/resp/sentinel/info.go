package sentinel

import (
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/server/resp/script"
)

// info is INFO. Its counts are those of this port. It leaves out the section CPU, since the Redis port reports that for the process.
func (s *Server) info(q request, r *wire.Reply) error {
	var sections []string
	add := func(name string, lines func() []string) {
		includes := func(arg string) bool {
			return slices.Contains([]string{strings.ToLower(name), "all", "default", "everything"}, strings.ToLower(arg))
		}
		if len(q.args) == 0 || slices.ContainsFunc(q.args, includes) {
			sections = append(sections, "# "+name+"\r\n"+strings.Join(lines(), "\r\n")+"\r\n")
		}
	}
	add("Server", s.serverInfo)
	add("Clients", s.clientsInfo)
	add("Stats", s.statsInfo)
	add("Sentinel", s.sentinelInfo)
	r.Verbatim(strings.Join(sections, "\r\n"))
	return nil
}

func field(name string, value any) string { return fmt.Sprintf("%s:%v", name, value) }

func (s *Server) serverInfo() []string {
	_, port, _ := net.SplitHostPort(s.cfg.Listener.Addr().String()) // it is a TCP address
	uptime := time.Since(s.started)
	return []string{
		field("redis_version", script.RedisVersion),
		field("redis_mode", "sentinel"),
		field("arch_bits", strconv.IntSize),
		field("process_id", os.Getpid()),
		field("run_id", Instance{Node: s.cfg.Node}.sentinelID()),
		field("tcp_port", port),
		field("uptime_in_seconds", int64(uptime/time.Second)),
		field("uptime_in_days", int64(uptime/(24*time.Hour))),
	}
}

func (s *Server) clientsInfo() []string {
	return []string{
		field("connected_clients", s.accept.Len()),
		field("blocked_clients", 0), // no command blocks
		field("pubsub_clients", len(s.subscribers())),
	}
}

func (s *Server) statsInfo() []string {
	return []string{
		field("total_connections_received", s.lastID.Load()),
		field("total_commands_processed", s.commands.Load()),
		field("rejected_connections", s.rejected.Load()),
	}
}

func (s *Server) sentinelInfo() []string {
	v := s.report(s.cfg.View())
	status := "ok"
	if v.Master.Down {
		status = "sdown"
	}
	address := net.JoinHostPort(v.Master.hostPort())
	var running, unfinished int
	if s.cfg.Hooks != nil {
		running, unfinished = s.cfg.Hooks.Pending()
	}
	lines := []string{
		field("sentinel_masters", len(s.cfg.Names)),
		field("sentinel_tilt", 0), // there is no such mode
		field("sentinel_running_scripts", running),
		field("sentinel_scripts_queue_length", unfinished),
	}
	for i, name := range s.cfg.Names {
		lines = append(lines, fmt.Sprintf("master%d:name=%s,status=%s,address=%s,slaves=%d,sentinels=%d", i, name, status, address, len(v.Replicas), len(v.Sentinels)+1))
	}
	return lines
}
