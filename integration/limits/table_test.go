// Package limits checks the tables of limits in the documentation against a cluster. Each row has a probe, which gets the row's value. It
// must succeed there, and get an error that names the limit above it.
//
// A cheap probe runs in each form at each kind of node. The others take seconds each, so they run less often without -everywhere.
package limits

import (
	"flag"
	"maps"
	"os"
	"regexp"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/short"
)

var everywhere = flag.Bool("everywhere", false, "run every probe in each form at each kind of node; takes minutes and gigabytes")

const mib = 1 << 20

// limit is a row of a table.
type limit struct {
	item  string
	text  string // such as "16 MiB"
	value int    // in bytes, if it is a size
}

var limitTable = regexp.MustCompile(`\| item \| limit \|\n.*\n((?:\|.*\n)+)`)

func readLimits(t *testing.T) (limits []limit) {
	units := map[string]int{"": 1, "bytes": 1, "s": 1, "years": 1, "KiB": 1 << 10, "MiB": mib, "GiB": 1 << 30}
	for _, page := range []string{"redis.md", "reference/limits.md"} {
		text, err := os.ReadFile("../../docs/" + page)
		if err != nil {
			t.Fatal(err)
		}
		rows := ""
		for _, table := range limitTable.FindAllSubmatch(text, -1) {
			rows += string(table[1])
		}
		for line := range strings.Lines(rows) {
			item, cell, _ := strings.Cut(strings.Trim(line, "| \n"), " | ")
			digits, unit, _ := strings.Cut(strings.ReplaceAll(cell, ",", ""), " ")
			n, err := strconv.Atoi(digits)
			if err != nil || units[unit] == 0 {
				t.Fatalf("%s: the limit of %q is %q, want one number with its unit", page, item, cell)
			}
			limits = append(limits, limit{item: item, text: cell, value: n * units[unit]})
		}
	}
	return limits
}

// cost says how often a probe runs without -everywhere.
type cost int

const (
	cheap cost = iota
	heavy      // once, in its first form at a follower; not with -short or -race
	huge       // not at all
	vast       // not at all, and with -everywhere only on a single node
)

type probe struct {
	cost  cost
	forms []form // nil: only alone
	// try uses n of the item. It returns the refusal, or checks the result.
	try func(c *session, n int) error
	// overhead is how much of the limit the probe uses besides n, at most.
	overhead int
	// spare is how much more than the documented value is allowed, for the longest key.
	spare int
	// check replaces try, for a limit that is no threshold of success.
	check func(c *session, l limit)
}

func allProbes() map[string][]probe {
	all := generalProbes()
	maps.Copy(all, protocolProbes())
	maps.Copy(all, dataProbes())
	maps.Copy(all, scriptProbes())
	return all
}

func TestEachLimitHasAProbe(t *testing.T) {
	probes := allProbes()
	for _, l := range readLimits(t) {
		if len(probes[l.item]) == 0 {
			t.Errorf("the limit of %q has no probe", l.item)
		}
		delete(probes, l.item)
	}
	for item := range probes {
		t.Errorf("the limit of %q is in no table", item)
	}
}

func TestLimitsAreTrue(t *testing.T) {
	shared := startCluster(t, allRoles)
	probes := allProbes()
	for _, l := range readLimits(t) {
		for _, p := range probes[l.item] {
			t.Run(l.item, func(t *testing.T) { p.runAll(t, shared, l) })
		}
	}
}

func (p probe) runAll(t *testing.T, shared *cluster, l limit) {
	roles := []role{follower, leader, outsider}
	forms := p.forms
	if forms == nil {
		forms = []form{alone}
	}
	if p.cost != cheap && !*everywhere {
		short.Skip(t)
		if p.cost >= huge || detectsRaces() {
			t.Skip("needs -everywhere")
		}
		roles = roles[:1]
		forms = forms[:1]
	}
	if p.cost == vast {
		p.run(&session{T: t, cluster: startCluster(t, 1), role: leader}, l)
		return
	}
	for _, at := range roles {
		for _, as := range forms {
			t.Run(string(as)+" at "+string(at), func(t *testing.T) {
				nodes := shared
				if p.cost != cheap && *everywhere { // the logs are in memory
					nodes = startCluster(t, allRoles)
				}
				p.run(&session{T: t, cluster: nodes, role: at, form: as}, l)
			})
		}
	}
}

func detectsRaces() bool {
	info, ok := debug.ReadBuildInfo()
	return ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"})
}

func (p probe) run(c *session, l limit) {
	if p.check != nil {
		c.reset()
		p.check(c, l)
		return
	}
	if err := p.attempt(c, l.value-p.overhead); err != nil {
		c.Errorf("within the limit: %v", err)
	}
	l.value += p.spare
	c.wantRefusal(p.attempt(c, l.value+1), l)
}

// attempt repeats a probe that a loaded machine has made too slow.
func (p probe) attempt(c *session, n int) (err error) {
	for range attempts {
		c.reset()
		err = p.try(c, n)
		if !isDelay(err) {
			break
		}
		c.Logf("with %d: %v", n, err)
	}
	return err
}
