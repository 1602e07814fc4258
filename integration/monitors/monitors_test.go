package monitors

import (
	"flag"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/livecluster"
	"github.com/ringraft/ringraft/integration/testkit/suite"
)

var monitorsFlag = flag.Bool("monitors", false, "run the tests, with prometheus, prometheus-redis-exporter and telegraf from the PATH")

func TestMain(m *testing.M) { suite.Main(m) }

func needMonitors(t *testing.T) {
	if !*monitorsFlag {
		t.Skip("needs -monitors: run .ci/run monitors")
	}
	t.Parallel()
}

// The monitors have no right to any key.
const (
	monitorUser     = "monitor"
	monitorPassword = "the-monitors-password"
	monitorRules    = "-@all +@connection +info +config|get +client +slowlog +latency"
)

// enter causes a state, and returns the node that shows it.
func (s *servers) enter(st state, before func(shows *livecluster.Node)) (shows *livecluster.Node, keep, end func()) {
	s.t.Log(st.name)
	master, replica := s.settle()
	shows = master
	if st.atReplica {
		shows = replica
	}
	before(shows)
	keep, end = st.cause(s, master, replica)
	return shows, keep, end
}

func TestTheUsualAlertsForRedisFireAndEnd(t *testing.T) {
	needMonitors(t)
	s := startRingraft(t)
	say(t, s.Nodes[0], "ACL SETUSER default on nopass ~* &* +@all")
	say(t, s.Nodes[0], "ACL SETUSER "+monitorUser+" on >"+monitorPassword+" "+monitorRules)
	p := startPrometheus(t, s.Nodes)
	for _, st := range states {
		shows, keep, end := s.enter(st, func(*livecluster.Node) { p.awaitQuiet(t, s.Nodes) })
		p.awaitAlerts(t, keep, slices.Clone(st.alerts)...)
		if st.field != "" {
			got := fmt.Sprint(askTelegraf(t, shows)[st.field])
			if got != st.value {
				t.Errorf("Telegraf has %s for %s, want %s", got, st.field, st.value)
			}
		}
		end()
	}
	s.settle()
	p.awaitQuiet(t, s.Nodes)
}

// restless are the fields that move without a cause or by the test's own connections, and those that are samples.
var restless = regexp.MustCompile(`^(connected_clients|total_commands_processed|total_connections_received|` +
	`used_cpu_|allocator_|mem_|instantaneous_|used_memory|uptime_|server_time|total_net_|master_last_io|slave\d|\w+_repl_offset)`)

// ownWays are the fields that move in Redis for a reason that Ringraft does not have.
var ownWays = map[string]string{
	"total_forks":      "no node forks",
	"latest_fork_usec": "no node forks",

	"rdb_changes_since_last_save": "each write is saved before its reply",
}

func TestFieldsThatMoveInRedisMoveHere(t *testing.T) {
	needMonitors(t)
	ours, theirs := startRingraft(t), startRedis(t)
	for _, st := range states {
		moved, has := ours.movedBy(st)
		want, _ := theirs.movedBy(st)
		for _, field := range slices.Sorted(maps.Keys(want)) {
			if has[field] != "" && moved[field] == "" && ownWays[field] == "" && !restless.MatchString(field) {
				t.Errorf("%s: %s stays %s, and goes %s in Redis", st.name, field, has[field], want[field])
			}
		}
	}
}

// movedBy returns how a state changes the fields of INFO, and all fields in that state.
func (s *servers) movedBy(st state) (moved, all map[string]string) {
	var before map[string]string
	shows, _, end := s.enter(st, func(shows *livecluster.Node) { before = s.fieldsOf(shows) })
	defer end()
	all = s.fieldsOf(shows)
	moved = map[string]string{}
	for field, value := range all {
		if value != before[field] {
			moved[field] = fmt.Sprintf("from %q to %q", before[field], value)
		}
	}
	return moved, all
}

func (s *servers) fieldsOf(node *livecluster.Node) map[string]string {
	info, err := infoOf(node)
	if err != nil {
		s.t.Fatal(err)
	}
	fields := map[string]string{}
	for line := range strings.Lines(info) {
		field, value, _ := strings.Cut(strings.TrimSpace(line), ":")
		fields[field] = value
	}
	return fields
}
