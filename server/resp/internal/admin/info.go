package admin

import (
	"fmt"
	"maps"
	"net"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/redis/number"
	"github.com/ringraft/ringraft/internal/sys/processors"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/pubsub"
	"github.com/ringraft/ringraft/server/resp/internal/topology"
	"github.com/ringraft/ringraft/server/resp/internal/wire"
	"github.com/ringraft/ringraft/server/resp/script"
)

// section is a part of INFO: a headline, and lines of the form name:value.
type section struct {
	name  string
	asked bool // shown only if asked for by name, or with "all"
	lines func(*Client) ([]string, error)
}

func infoSections() []section {
	return []section{
		{"Server", false, infoServer}, {"Clients", false, infoClients}, {"Memory", false, infoMemory},
		{"Persistence", false, infoPersistence}, {"Stats", false, infoStats}, {"Replication", false, infoReplication},
		{"CPU", false, infoProcessor},
		{"Commandstats", true, infoCommands},
		{"Errorstats", false, func(c *Client) ([]string, error) { return c.Figures.Stats.Errors.Lines(), nil }},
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

// Info is INFO. It omits sections that are not available now, for example while the cluster forms.
func Info(c *Client, q command.Request, r *wire.Reply) error {
	const usualSize = 3 << 10
	var text strings.Builder
	text.Grow(usualSize)
	for _, section := range infoSections() {
		if !section.in(q.Args) {
			continue
		}
		lines, err := section.lines(c)
		if err != nil {
			continue
		}
		if c.Figures.isPort() {
			lines = slices.DeleteFunc(lines, isOfProcess)
		}
		if text.Len() > 0 {
			text.WriteString("\r\n")
		}
		text.WriteString("# " + section.name + "\r\n")
		for _, line := range lines {
			text.WriteString(line)
			text.WriteString("\r\n")
		}
	}
	r.Verbatim(text.String())
	return nil
}

func infoServer(c *Client) ([]string, error) {
	uptime := int(time.Since(c.Server.started).Seconds())
	_, port, _ := net.SplitHostPort(c.localAddress()) // "" for a listener of another kind
	return []string{
		"redis_version:" + script.RedisVersion, "redis_mode:" + c.Mode().Name, "ringraft_version:" + c.Server.Version,
		"ringraft_node:" + c.Server.Node.ID(), "os:" + runtime.GOOS + " " + runtime.GOARCH, "arch_bits:" + strconv.Itoa(strconv.IntSize),
		"server_time_usec:" + strconv.FormatInt(c.Server.Cluster.Now().UnixMicro(), 10),
		"process_id:" + strconv.Itoa(os.Getpid()), "run_id:" + c.runID(), "tcp_port:" + port,
		numberLine("uptime_in_seconds", uptime), numberLine("uptime_in_days", uptime/86400), "availability_zone:" + c.Server.Zone(),
	}, nil
}

// runID differs between the ports of a range, since clients take each for a server.
func (c *Client) runID() string {
	if c.Session.PortIndex == 0 {
		return c.Server.RunID
	}
	return topology.Port{Node: c.Server.RunID, Index: c.Session.PortIndex}.ID()
}

func infoProcessor(*Client) ([]string, error) {
	user, system := processors.Time()
	return []string{fmt.Sprintf("used_cpu_sys:%f", system.Seconds()), fmt.Sprintf("used_cpu_user:%f", user.Seconds())}, nil
}

func infoClients(c *Client) ([]string, error) {
	census := c.Figures.Census
	return []string{
		numberLine("connected_clients", c.Figures.Connections()),
		numberLine("maxclients", c.Server.Places.Limit()), numberLine("blocked_clients", census.Blocked.Load()),
		numberLine("tracking_clients", c.Server.Tracked.Size()),
		numberLine("pubsub_clients", census.Subscribing.Load()), numberLine("watching_clients", census.Watching.Load()),
	}, nil
}

// infoMemory shows the size of the records on this node, and their limit. The process uses more
// memory than that.
func infoMemory(c *Client) ([]string, error) {
	used, limit := c.recordMemory()
	m := c.Server.memory.recent()
	peak := c.Figures.Stats.NoteMemory(used)
	if own := c.quotaUse(); own.Quota > 0 {
		used = own.Bytes
		limit = min(limit, own.Quota, c.tenantRule().MaxBytes)
	}
	var clients int64
	if memory := c.Server.Memory; memory != nil {
		clients = memory.Used() + memory.Lent()
	}
	sizes := slices.Concat(
		sizeLines("used_memory", used),
		sizeLines("used_memory_rss", m.resident),
		sizeLines("used_memory_peak", peak),
		sizeLines("total_system_memory", m.machine),
		sizeLines("maxmemory", limit),
	)
	return append(sizes,
		fmt.Sprintf("used_memory_peak_perc:%.2f%%", 100*float64(used)/float64(max(peak, 1))),
		numberLine("used_memory_dataset", used),
		"maxmemory_policy:"+c.policy().String(),
		numberLine("allocator_allocated", m.allocated),
		numberLine("allocator_active", m.heapActive),
		numberLine("allocator_resident", m.heapResident),
		fmt.Sprintf("mem_fragmentation_ratio:%.2f", float64(m.resident)/float64(m.allocated)),
		numberLine("mem_fragmentation_bytes", m.resident-m.allocated),
		numberLine("mem_clients_normal", clients),
		"mem_allocator:go",
	), nil
}

func numberLine[N int | int64 | uint64](name string, n N) string {
	return name + ":" + strconv.FormatInt(int64(n), 10)
}

func sizeLines(name string, bytes int64) []string {
	return []string{numberLine(name, bytes), name + "_human:" + human(bytes)}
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

// replicasHere returns the status of the replicas that the client's port covers, without the meta group.
func (c *Client) replicasHere() []clusterop.ReplicaStatus {
	if c.Server.Node.Starting() != nil {
		return nil
	}
	ctx, cancel := c.Session.Time.Usual()
	defer cancel()
	status := c.Server.StatusOf(ctx, c.Server.Node.ID())
	return slices.DeleteFunc(status.Replicas, func(r clusterop.ReplicaStatus) bool { return r.Group == 0 || !c.Figures.covers(r.Group) })
}

func infoPersistence(c *Client) ([]string, error) {
	loading := "loading:0"
	if c.Server.Node.Starting() != nil {
		loading = "loading:1"
	}
	aof := "aof_enabled:0"
	if c.Server.SavesEachWrite() { // clients then expect WAITAOF to confirm syncs
		aof = "aof_enabled:1"
	}
	written := "aof_last_write_status:ok"
	if c.Server.Node.DiskError() != nil {
		written = "aof_last_write_status:err"
	}
	lines := append([]string{loading, "async_loading:0", aof, written}, c.Server.saves.info()...)
	lines = append(lines, numberLine("rdb_last_save_time", c.Server.lastSaved().Unix()))
	if c.Server.SavesEachWrite() && c.Server.Dump == nil { // with a dump, 0 would tell a backup job that the file is current
		lines = append(lines, "rdb_changes_since_last_save:0")
	}
	return lines, nil
}

func infoStats(c *Client) ([]string, error) {
	removed := c.removals()
	counters := c.Figures.Stats
	rates := counters.Rates()
	return []string{
		numberLine("total_connections_received", c.Figures.Stats.Accepted.Load()),
		numberLine("total_commands_processed", c.Server.commandsProcessed(c.Figures)),
		fmt.Sprintf("instantaneous_ops_per_sec:%.0f", rates.Commands),
		numberLine("total_net_input_bytes", counters.Input.Load()),
		numberLine("total_net_output_bytes", counters.Output.Load()),
		fmt.Sprintf("instantaneous_input_kbps:%.2f", rates.Input/1024),
		fmt.Sprintf("instantaneous_output_kbps:%.2f", rates.Output/1024),
		numberLine("rejected_connections", counters.Rejected.Load()),
		numberLine("evicted_clients", counters.EvictedClients.Load()),
		"total_forks:0", "latest_fork_usec:0",
		numberLine("expired_keys", removed.Expired), numberLine("evicted_keys", removed.Evicted),
		numberLine("keyspace_hits", counters.Hits()), numberLine("keyspace_misses", counters.Misses()),
		numberLine("total_error_replies", c.Figures.Stats.Errors.Total.Load()),
		numberLine("ringraft_limit_refusals", counters.Refusals.Total.Load()),
		numberLine("pubsub_channels", c.Server.Broker.Size(pubsub.ChannelTopic)), numberLine("pubsub_patterns", c.Server.Broker.Size(pubsub.PatternTopic)),
		numberLine("pubsubshard_channels", c.Server.Broker.Size(pubsub.ShardTopic)),
	}, nil
}

// infoCommands shows each command that was called.
func infoCommands(c *Client) ([]string, error) {
	var lines []string
	for _, cmd := range c.Server.Catalog.Sorted {
		u := c.Figures.usageOf(cmd)
		calls, rejected, micros := u.AllCalls(), u.Rejected.Load(), u.Share().Microseconds()
		if calls+rejected > 0 {
			lines = append(lines, fmt.Sprintf("cmdstat_%s:calls=%d,usec=%d,usec_per_call=%.2f,rejected_calls=%d,failed_calls=%d",
				cmd.Name, calls, micros, float64(micros)/float64(max(calls, 1)), rejected, u.Failed.Load()+u.FailedInScripts.Load()))
		}
	}
	return lines, nil
}

func infoLatencies(c *Client) ([]string, error) {
	var lines []string
	for _, cmd := range c.Server.Catalog.Sorted {
		if u := c.Figures.usageOf(cmd); u.Timed() > 0 {
			lines = append(lines, fmt.Sprintf("latency_percentiles_usec_%s:p50=%d.000,p99=%d.000,p99.9=%d.000",
				cmd.Name, u.Percentile(50), u.Percentile(99), u.Percentile(99.9)))
		}
	}
	return lines, nil
}

func infoReplication(c *Client) ([]string, error) { return c.Server.Replication(c.Session), nil }

func infoCluster(c *Client) ([]string, error) {
	return []string{"cluster_enabled:" + c.Mode().inInfo}, nil
}

func infoKeyspace(c *Client) ([]string, error) {
	if c.Server.Node.Starting() != nil {
		return nil, nil
	}
	counts, err := c.Server.CountKeys(c.Session)
	if err != nil {
		return nil, err
	}
	var lines []string
	for _, db := range slices.Sorted(maps.Keys(counts.Databases)) {
		if !c.Session.User().UsesDatabase(db) {
			continue
		}
		n := counts.Databases[db]
		ttl := max(n.MeanDeadline-c.Server.Cluster.Now().UnixMilli(), 0)
		lines = append(lines, fmt.Sprintf("db%d:keys=%d,expires=%d,avg_ttl=%d", db, n.Keys, n.Expiring, ttl))
	}
	return lines, nil
}

// MemoryStats has those fields of Redis that mean something for this node.
func MemoryStats(c *Client, _ command.Request, r *wire.Reply) error {
	var keys, dataset int64
	for _, replica := range c.replicasHere() {
		keys, dataset = keys+replica.Keys, dataset+replica.Bytes
	}
	m := c.Server.memory.recent()
	total := max(m.resident, dataset)
	r.Dict(6)
	r.Field("total.allocated", total)
	r.Field("overhead.total", total-dataset)
	r.Field("keys.count", keys)
	r.Field("keys.bytes-per-key", min(keys, 1)*dataset/max(keys, 1))
	r.Field("dataset.bytes", dataset)
	r.Text("dataset.percentage")
	r.Score(number.AppendScore(nil, 100*float64(dataset)/float64(total)))
	return nil
}
