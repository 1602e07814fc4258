package admin

import (
	"slices"
	"strings"

	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/sys/usage"
	"github.com/ringraft/ringraft/server/resp/internal/command"
	"github.com/ringraft/ringraft/server/resp/internal/session"
	"github.com/ringraft/ringraft/server/resp/internal/stats"
)

// Figures are what INFO counts, for a whole node or for one port of a range. Monitors add up the ports of a range, so each has only its
// own clients and records.
type Figures struct {
	Stats       *stats.Counters
	Census      *session.Census
	Connections func() int      // their number
	Groups      func() []uint64 // those of a port; nil for a node
}

func (f *Figures) isPort() bool { return f.Groups != nil }

func (f *Figures) covers(group uint64) bool { return !f.isPort() || slices.Contains(f.Groups(), group) }

// unused stands for the commands that a port has never had. Nobody counts in it.
var unused usage.Counts

// usageOf returns the counts of a command since the last reset.
func (f *Figures) usageOf(cmd *command.Spec) *usage.Counts {
	counts := f.Stats.Of(cmd.Usage)
	if counts == nil {
		return &unused
	}
	return counts.SinceReset()
}

// processFields begin the lines of INFO that cannot be divided among ports, and whose sum would be too high.
var processFields = []string{
	"used_cpu_", "used_memory_rss", "allocator_", "mem_fragmentation_", "mem_clients_", "tracking_clients", "pubsub_channels", "pubsub_patterns",
	"pubsubshard_channels",
}

func isOfProcess(line string) bool {
	return slices.ContainsFunc(processFields, func(field string) bool { return strings.HasPrefix(line, field) })
}

func (s *Server) commandsProcessed(f *Figures) (total int64) {
	for _, cmd := range s.Catalog.Sorted {
		if counts := f.Stats.Of(cmd.Usage); counts != nil {
			total += counts.CallsSinceReset()
		}
	}
	return total
}

// SampleStats feeds the rates and the peaks of memory. statuses has that of this node.
func (s *Server) SampleStats(all []*Figures, statuses []clusterop.NodeStatus) {
	for _, f := range all {
		f.Stats.Sample(s.commandsProcessed(f))
		f.Stats.Removals.Total(stats.WholeNode, s.removalsReader(f)) // a replica may leave before the next INFO
		f.Stats.NoteMemory(f.usedMemory(statuses))
	}
}

func (f *Figures) usedMemory(statuses []clusterop.NodeStatus) (bytes int64) {
	for _, node := range statuses {
		for _, r := range node.Replicas {
			if r.Group != 0 && f.covers(r.Group) {
				bytes += r.Bytes
			}
		}
	}
	return bytes
}

// resetStats is CONFIG RESETSTAT.
func (c *Client) resetStats() {
	c.Figures.Stats.Reset()
	c.resetRemovals()
	for _, cmd := range c.Server.Catalog.Sorted {
		if counts := c.Figures.Stats.Of(cmd.Usage); counts != nil {
			counts.Reset()
		}
	}
}
