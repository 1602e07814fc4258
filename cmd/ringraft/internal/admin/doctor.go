package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/data/forecast"
	"github.com/ringraft/ringraft/internal/op/archivehealth"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/sys/bytesize"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/placement/census"
	"github.com/ringraft/ringraft/server"
	"github.com/ringraft/ringraft/server/memorystatus"
	"github.com/ringraft/ringraft/server/transfer"
)

func doctorCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:  "doctor",
		Usage: "check the cluster, and write a report for support",
		Description: `Prints findings, the worst first, each with what to do. With -o json, the report has the state of
all nodes, the settings and the last events, too. It has no keys, no values and no secrets, so it
is safe to share. With an archive, it also shows the age of the newest restore point.
If keys are evicted, it shows the hit rate to expect with more memory.
In a sharded cluster, it counts forwarded requests and transactions over several groups.
It also notices pipelines that would be faster without an order over groups.
Where compression is off, it reads about 8 MiB of values, and says what compression would save.
That is no use of these keys.
With ten or more nodes, similar findings share a line, unless you pass --all.

JSON: {"findings":[...],"version","time","status":{...},"nodes":[...],"settings":{...},"events":[...]}
and "traffic":{"requests","forwarded","cross_group_transactions","ordered_commands"}
If keys are evicted also: "forecast":{"points":[...],"reason","samples","evicted_age"}
If compression would help also: "compression":[{"prefix","default","sampled_keys","bytes","gain_bytes"}]
With an archive also: "archive":{"location","newest","age_ms","warnings":[...]}

Examples:
  ringraft doctor
  ringraft doctor -o json > report.json`,
		Flags:  append(console.ClientFlags(), allFlag()),
		Action: con.ConnectedAction(0, 0, examine),
	}
}

// report is what doctor prints in JSON.
type report struct {
	Findings []string               `json:"findings"`
	Version  string                 `json:"version"` // of this program
	Time     int64                  `json:"time"`    // ms since the Unix epoch
	Status   StatusDocument         `json:"status"`
	Nodes    []clusterop.NodeStatus `json:"nodes"`
	Settings map[string]string      `json:"settings"`
	Events   []placement.Event      `json:"events"`
	Traffic  traffic                `json:"traffic"`

	Archive     *archivehealth.Summary `json:"archive,omitempty"`
	Forecast    *forecast.Curve        `json:"forecast,omitempty"`
	Compression []compressionGain      `json:"compression,omitempty"`
}

func examine(ctx context.Context, cmd *console.Invocation, _ []string) error {
	m, nodes, err := Survey(ctx, cmd.Client)
	if err != nil {
		return fmt.Errorf("fetching the status: %w", err)
	}
	r := report{Version: server.Version(), Time: time.Now().UnixMilli(), Status: NewStatusDocument(m, nodes), Nodes: nodes, Settings: settingValues(m.ListSettings())}
	checkEndpoints(ctx, cmd).amend(&r.Status)
	if r.Events, err = direct.Of(cmd.Client).History(ctx, 0); err != nil {
		cmd.Note("there are no events: %v", err)
	}
	r.Compression, err = estimateCompression(ctx, cmd.Client, m, nodes)
	if err != nil {
		cmd.Note("no values were sampled for compression: %v", err)
	}
	r.diagnose(m)
	if cmd.JSON {
		return cmd.PrintJSON(r)
	}
	if wantsOverview(cmd, r.Status) {
		return cmd.Print(r.overview())
	}
	return cmd.Print(r.text())
}

// diagnose derives Findings, Traffic, Archive and Forecast from Status, Nodes and Compression.
func (r *report) diagnose(m placement.Map) {
	r.Findings = slices.Clone(r.Status.Problems)
	r.Archive = archivehealth.Summarize(r.Nodes)
	if slices.ContainsFunc(r.Nodes, hasEvicted) {
		r.Forecast = new(census.NewForecast(m, r.Nodes).Curve)
	}
	r.Traffic = newTraffic(m, r.Nodes)
	r.Findings = slices.Concat(r.Findings, r.Status.Notices, findings(m, r.Nodes), r.Traffic.findings(m), r.Traffic.idleNodes(m, r.Status), smallRanges(r.Nodes))
	for _, gain := range r.Compression {
		r.Findings = append(r.Findings, gain.finding())
	}
}

func hasEvicted(n clusterop.NodeStatus) bool {
	return slices.ContainsFunc(n.Replicas, func(r clusterop.ReplicaStatus) bool { return r.Evicted > 0 })
}

// overview is text for a large cluster.
func (r *report) overview() string {
	short := *r
	problems := len(r.Status.Problems)
	short.Findings = slices.Concat(abridged(r.Findings[:problems], shownProblems), condensed(r.Findings[problems:]))
	if len(short.Findings) == len(r.Findings) {
		return r.text()
	}
	return short.text() + "\nringraft doctor --all lists all findings."
}

func (r *report) text() string {
	text := "nothing to improve"
	if len(r.Findings) > 0 {
		text = "- " + strings.Join(r.Findings, "\n- ")
	}
	if r.Forecast != nil {
		text += "\n" + memorystatus.ForecastSummary(*r.Forecast)
	}
	if r.Traffic.sharded && r.Traffic.Forwarded+r.Traffic.Spanning > 0 {
		text += "\n" + r.Traffic.String()
	}
	if r.Archive != nil {
		text += "\n" + r.Archive.String()
	}
	return text
}

const (
	// clocksApart is how much the clocks of two nodes may differ, in ms.
	clocksApart = 2000
	// nearlyFull is how full a group may be, in percent of max-bytes.
	nearlyFull = 90
)

// findings returns what is no problem yet, but could become one.
func findings(m placement.Map, nodes []clusterop.NodeStatus) (found []string) {
	add := func(format string, args ...any) { found = append(found, fmt.Sprintf(format, args...)) }
	answer := slices.DeleteFunc(slices.Clone(nodes), func(n clusterop.NodeStatus) bool { return n.State == down })
	if len(m.Nodes) < 3 {
		add("the cluster has fewer than three nodes, so it cannot survive the loss of one: add nodes with ringraft server --join")
	}
	versions := map[string]bool{}
	level := ^uint64(0)
	for _, n := range answer {
		versions[n.Version], level = true, min(level, n.Features)
	}
	if len(versions) > 1 {
		add("the nodes run different versions: see ringraft cluster upgrade-check")
	} else if len(answer) == len(m.Nodes) && level > m.FeatureLevel {
		add("all nodes support a newer feature level: ringraft cluster upgrade enables it, and this cannot be undone")
	}
	named := slices.ContainsFunc(answer, func(n clusterop.NodeStatus) bool { return n.Clock.Skew != 0 || n.Clock.Disputed }) // as a problem
	if first, last := span(answer); !named && last.Time-first.Time > clocksApart {
		add("the clock of %s is %d s ahead of %s: synchronize them, because a node with a wrong clock does not lead", last.Node, (last.Time-first.Time)/1000, first.Node)
	}
	for _, n := range answer {
		if len(n.Slow) > 0 {
			found = append(found, slowness(n))
		}
	}
	found = append(found, overcommitted(m)...)
	found = append(found, smallDisks(answer)...)
	found = append(found, filesInMemory(answer)...)
	found = append(found, cacheFindings(m, answer)...)
	evicted := map[uint64]bool{}
	for _, n := range answer {
		for _, r := range n.Replicas {
			switch {
			case r.Role != "leader" || r.Limit == 0:
			case r.Protected > r.Limit/100*nearlyFull:
				add("group %d will soon reject writes: %s of %s are never evicted; store fewer protected records, or %s", r.Group, bytesize.Format(r.Protected), bytesize.Format(r.Limit), transfer.CapacityAdvice(m))
			case r.Evicted > 0 && !evicted[r.Group]:
				evicted[r.Group] = true
				add("group %d is full and is evicting records: if you need them, %s", r.Group, transfer.CapacityAdvice(m))
			}
		}
	}
	return found
}

// filesInMemory names the nodes whose data directory is in memory.
func filesInMemory(nodes []clusterop.NodeStatus) (found []string) {
	for _, n := range nodes {
		switch {
		case !n.DataInMemory:
		case n.ProcessMemory == 0:
			found = append(found, fmt.Sprintf("the data directory of %s is in memory, and nothing bounds its files: set --memory, or move --data to a disk", n.Node))
		default:
			found = append(found, fmt.Sprintf("the data directory of %s is in memory, so its files get %s of --memory: move --data to a disk, and more keys fit",
				n.Node, bytesize.Format(n.Disk.Limit)))
		}
	}
	return found
}

// smallDisks names the nodes whose largest replica is larger than the free space.
func smallDisks(nodes []clusterop.NodeStatus) (found []string) {
	for _, n := range nodes {
		var largest int64
		for _, r := range n.Replicas {
			largest = max(largest, r.Bytes, r.SnapshotBytes)
		}
		free := n.Disk.Limit - n.Disk.Used
		if n.Disk.Limit > 0 && free < largest {
			found = append(found, fmt.Sprintf("the disk of %s has %s free, but a snapshot needs up to %s: enlarge the disk, or the log will fill it",
				n.Node, bytesize.Format(free), bytesize.Format(largest)))
		}
	}
	return found
}

// slowness says where the time of a node's last slow requests went.
func slowness(n clusterop.NodeStatus) string {
	worst := slices.MaxFunc(n.Slow, func(a, b clusterop.SlowRequest) int { return cmp.Compare(a.Total, b.Total) })
	var waiting, log, applying int64
	for _, r := range n.Slow {
		waiting, log, applying = waiting+r.Waiting, log+r.Log, applying+r.Applying
	}
	text := fmt.Sprintf("%s has answered requests slowly, the slowest of the last %d in %s (%s): ", n.Node, len(n.Slow), micros(worst.Total), worst.Operation)
	switch max(waiting, log, applying) {
	case log:
		return text + "most of the time went to replication, so check the disks, and the network between the nodes"
	case applying:
		return text + "most of the time went to applying them, so look for large values and operations on many keys"
	}
	return text + "most of the time went to waiting, so look for transactions on the same keys, and for leader changes"
}

// span returns the nodes with the earliest and the latest clock.
func span(nodes []clusterop.NodeStatus) (first, last clusterop.NodeStatus) {
	if len(nodes) == 0 {
		return first, last
	}
	byClock := func(a, b clusterop.NodeStatus) int { return cmp.Compare(a.Time, b.Time) }
	return slices.MinFunc(nodes, byClock), slices.MaxFunc(nodes, byClock)
}
