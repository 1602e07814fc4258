package resp

import (
	"context"
	"fmt"
	"net"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ringraft/ringraft/internal/sizing"
	"github.com/ringraft/ringraft/op"
	"github.com/ringraft/ringraft/transport/resp/internal/command"
	"github.com/ringraft/ringraft/transport/resp/internal/pubsub"
	"github.com/ringraft/ringraft/transport/resp/internal/topology"
	"github.com/ringraft/ringraft/transport/resp/internal/wire"
	"github.com/ringraft/ringraft/transport/resp/script"
)

// likeRedis is the version of Redis that this front imitates.
const likeRedis = script.RedisVersion

// section is a part of INFO: a headline, and lines of the form name:value.
type section struct {
	name  string
	asked bool // shown only if asked for by name, or with "all"
	lines func(*conn) ([]string, error)
}

func infoSections() []section {
	return []section{
		{"Server", false, infoServer}, {"Clients", false, infoClients}, {"Memory", false, infoMemory},
		{"Persistence", false, infoPersistence}, {"Stats", false, infoStats}, {"Replication", false, infoReplication},
		{"CPU", false, infoProcessor},
		{"Commandstats", true, infoCommands},
		{"Errorstats", false, func(c *conn) ([]string, error) { return c.server.errors.list(), nil }},
		{"Latencystats", true, infoLatencies}, {"Cluster", false, infoCluster}, {"Keyspace", false, infoKeyspace},
	}
}

// in reports whether the arguments of INFO include the section.
func (s section) in(args [][]byte) bool {
	if len(args) == 0 {
		return !s.asked
	}
	return slices.ContainsFunc(args, func(a []byte) bool {
		switch name := strings.ToLower(string(a)); name {
		case "all", "everything":
			return true
		case "default":
			return !s.asked
		default:
			return name == strings.ToLower(s.name)
		}
	})
}

// serverInfo omits sections that are not available now, for example while the cluster forms.
func serverInfo(c *conn, q command.Request, r *wire.Reply) error {
	var text strings.Builder
	for _, section := range infoSections() {
		if !section.in(q.Args) {
			continue
		}
		lines, err := section.lines(c)
		if err != nil {
			continue
		}
		if text.Len() > 0 {
			text.WriteString("\r\n")
		}
		text.WriteString("# " + section.name + "\r\n")
		for _, line := range lines {
			text.WriteString(line + "\r\n")
		}
	}
	r.Verbatim(text.String())
	return nil
}

func infoServer(c *conn) ([]string, error) {
	uptime := int(time.Since(c.server.started).Seconds())
	_, port, _ := net.SplitHostPort(c.conn.LocalAddr().String()) // "" for a listener of another kind
	return []string{
		"redis_version:" + likeRedis, "redis_mode:" + c.server.mode().name, "ringraft_version:" + c.server.cfg.Version,
		"ringraft_node:" + c.server.cfg.Node.ID(), "os:" + runtime.GOOS + " " + runtime.GOARCH, "arch_bits:" + strconv.Itoa(strconv.IntSize),
		"server_time_usec:" + strconv.FormatInt(time.Now().UnixMicro(), 10),
		"process_id:" + strconv.Itoa(os.Getpid()), "run_id:" + topology.ID(c.server.cfg.Node.ID()), "tcp_port:" + port,
		fmt.Sprintf("uptime_in_seconds:%d", uptime), fmt.Sprintf("uptime_in_days:%d", uptime/86400),
	}, nil
}

func infoProcessor(*conn) ([]string, error) {
	user, system := processorTime()
	return []string{fmt.Sprintf("used_cpu_sys:%f", system.Seconds()), fmt.Sprintf("used_cpu_user:%f", user.Seconds())}, nil
}

func infoClients(c *conn) ([]string, error) {
	blocked := 0
	for _, x := range c.server.conns() {
		if x.blocked.Load() != nil {
			blocked++
		}
	}
	return []string{
		fmt.Sprintf("connected_clients:%d", len(c.server.conns())),
		fmt.Sprintf("maxclients:%d", c.server.cfg.Places.Limit()), fmt.Sprintf("blocked_clients:%d", blocked),
		fmt.Sprintf("tracking_clients:%d", c.server.tracked.Size()),
	}, nil
}

// infoMemory shows the size of the records on this node, and their limit. The process uses more
// memory than that.
func infoMemory(c *conn) ([]string, error) {
	here, err := c.replicasHere()
	if err != nil {
		return nil, err
	}
	var used, limit int64
	for _, r := range here {
		used += r.Bytes
		limit += r.Limit
	}
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	resident := int64(m.Sys - m.HeapReleased)
	allocated := int64(m.HeapAlloc)
	peak := c.server.stats.NoteMemory(used)
	var clients int64
	for _, client := range c.server.conns() {
		clients += client.account.Held()
	}
	sizes := slices.Concat(
		sizeLines("used_memory", used),
		sizeLines("used_memory_rss", resident),
		sizeLines("used_memory_peak", peak),
		sizeLines("total_system_memory", sizing.Machine(os.DirFS("/"))),
		sizeLines("maxmemory", limit),
	)
	return append(sizes,
		fmt.Sprintf("used_memory_peak_perc:%.2f%%", 100*float64(used)/float64(max(peak, 1))),
		fmt.Sprintf("used_memory_dataset:%d", used),
		"maxmemory_policy:"+c.server.cfg.Cluster.Map().Settings.Policy().String(),
		fmt.Sprintf("allocator_allocated:%d", allocated),
		fmt.Sprintf("allocator_active:%d", m.HeapInuse),
		fmt.Sprintf("allocator_resident:%d", m.HeapSys-m.HeapReleased),
		fmt.Sprintf("mem_fragmentation_ratio:%.2f", float64(resident)/float64(allocated)),
		fmt.Sprintf("mem_fragmentation_bytes:%d", resident-allocated),
		fmt.Sprintf("mem_clients_normal:%d", clients),
		"mem_allocator:go",
	), nil
}

func sizeLines(name string, bytes int64) []string {
	return []string{fmt.Sprintf("%s:%d", name, bytes), name + "_human:" + human(bytes)}
}

// human formats a number of bytes for people, as Redis does.
func human(bytes int64) string {
	n, units := float64(bytes), "BKMGTP"
	for n >= 1024 && len(units) > 1 {
		n, units = n/1024, units[1:]
	}
	if units[0] == 'B' {
		return strconv.FormatInt(bytes, 10) + "B"
	}
	return fmt.Sprintf("%.2f%c", n, units[0])
}

// replicasHere returns the status of this node's replicas, without the meta group.
func (c *conn) replicasHere() (here []op.ReplicaStatus, err error) {
	if c.server.cfg.Node.Starting() != nil {
		return nil, nil
	}
	ctx, cancel := c.limited()
	defer cancel()
	status := c.server.statusOf(ctx, c.server.cfg.Node.ID())
	return slices.DeleteFunc(status.Replicas, func(r op.ReplicaStatus) bool { return r.Group == 0 }), nil
}

func infoPersistence(c *conn) ([]string, error) {
	loading := "loading:0"
	if c.server.cfg.Node.Starting() != nil {
		loading = "loading:1"
	}
	lines := []string{
		loading, "async_loading:0", "aof_enabled:1", "aof_last_write_status:ok", "rdb_bgsave_in_progress:0", "rdb_last_bgsave_status:ok",
		fmt.Sprintf("rdb_last_save_time:%d", c.server.lastSaved().Unix()),
	}
	if c.server.savesEachWrite() {
		lines = append(lines, "rdb_changes_since_last_save:0")
	}
	return lines, nil
}

func infoStats(c *conn) ([]string, error) {
	here, err := c.replicasHere()
	if err != nil {
		return nil, err
	}
	var evicted, expired uint64
	for _, r := range here {
		evicted += r.Evicted
		expired += r.Expired
	}
	counters := &c.server.stats
	rates := counters.Rates()
	return []string{
		fmt.Sprintf("total_connections_received:%d", c.server.taken.Load()),
		fmt.Sprintf("total_commands_processed:%d", c.server.commandsProcessed()),
		fmt.Sprintf("instantaneous_ops_per_sec:%.0f", rates.Commands),
		fmt.Sprintf("total_net_input_bytes:%d", counters.Input.Load()),
		fmt.Sprintf("total_net_output_bytes:%d", counters.Output.Load()),
		fmt.Sprintf("instantaneous_input_kbps:%.2f", rates.Input/1024),
		fmt.Sprintf("instantaneous_output_kbps:%.2f", rates.Output/1024),
		fmt.Sprintf("rejected_connections:%d", counters.Rejected.Load()),
		fmt.Sprintf("evicted_clients:%d", counters.EvictedClients.Load()),
		"total_forks:0", "latest_fork_usec:0",
		fmt.Sprintf("expired_keys:%d", expired), fmt.Sprintf("evicted_keys:%d", evicted),
		fmt.Sprintf("keyspace_hits:%d", c.server.hits.Load()), fmt.Sprintf("keyspace_misses:%d", c.server.misses.Load()),
		fmt.Sprintf("total_error_replies:%d", c.server.errors.total.Load()),
		fmt.Sprintf("pubsub_channels:%d", c.server.hub.Size(pubsub.ChannelTopic)), fmt.Sprintf("pubsub_patterns:%d", c.server.hub.Size(pubsub.PatternTopic)),
		fmt.Sprintf("pubsubshard_channels:%d", c.server.hub.Size(pubsub.ShardTopic)),
	}, nil
}

func (s *Server) commandsProcessed() (total int64) {
	for _, cmd := range s.sorted {
		total += cmd.Usage.Calls.Load()
	}
	return total
}

// sampleStats feeds the rates and the peak of memory.
func (s *Server) sampleStats(ctx context.Context) {
	s.stats.Sample(s.commandsProcessed())
	var used int64
	for _, node := range s.cfg.Observer.Statuses(ctx, []string{s.cfg.Node.ID()}) {
		for _, r := range node.Replicas {
			if r.Group != 0 {
				used += r.Bytes
			}
		}
	}
	s.stats.NoteMemory(used)
}

// infoCommands shows each command that was called.
func infoCommands(c *conn) ([]string, error) {
	var lines []string
	for _, cmd := range c.server.sorted {
		u := cmd.Usage
		calls, rejected, micros := u.Calls.Load(), u.Rejected.Load(), u.Took().Microseconds()
		if calls+rejected > 0 {
			lines = append(lines, fmt.Sprintf("cmdstat_%s:calls=%d,usec=%d,usec_per_call=%.2f,rejected_calls=%d,failed_calls=%d",
				cmd.Name, calls, micros, float64(micros)/float64(max(calls, 1)), rejected, u.Failed.Load()))
		}
	}
	return lines, nil
}

func infoLatencies(c *conn) ([]string, error) {
	var lines []string
	for _, cmd := range c.server.sorted {
		if u := cmd.Usage; u.Timed() > 0 {
			lines = append(lines, fmt.Sprintf("latency_percentiles_usec_%s:p50=%d.000,p99=%d.000,p99.9=%d.000",
				cmd.Name, u.Percentile(50), u.Percentile(99), u.Percentile(99.9)))
		}
	}
	return lines, nil
}

// resetStats is CONFIG RESETSTAT. It does not reset the counts of the replicas.
func (s *Server) resetStats() {
	for _, n := range []*atomic.Int64{&s.taken, &s.hits, &s.misses} {
		n.Store(0)
	}
	s.errors.reset()
	s.stats.Reset()
	for _, cmd := range s.commands {
		cmd.Usage.Reset()
	}
}

func infoCluster(c *conn) ([]string, error) {
	return []string{"cluster_enabled:" + c.server.mode().inInfo}, nil
}

func infoKeyspace(c *conn) ([]string, error) {
	if c.server.cfg.Node.Starting() != nil {
		return nil, nil
	}
	ctx, cancel := c.limited()
	defer cancel()
	counts := c.server.keyCounter.Count(ctx, c.session).Databases
	var lines []string
	for db, n := range counts {
		if n.Keys > 0 {
			lines = append(lines, fmt.Sprintf("db%d:keys=%d,expires=%d,avg_ttl=0", db, n.Keys, n.Expiring))
		}
	}
	return lines, nil
}
