package admin

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
)

// This file fits the status and the findings of a large cluster on one screen.

const (
	// largeCluster is the smallest number of nodes that gets an overview.
	largeCluster = 10
	// How many lines of each kind an overview has.
	shownProblems = 5
	shownChanges  = 2
	shownNotes    = 2
	shownFindings = 8
	// shownNames is how many names a line has.
	shownNames = 5
)

func allFlag() cli.Flag {
	return &cli.BoolFlag{Name: "all", Usage: "print everything, also for ten or more nodes"}
}

func wantsOverview(cmd *console.Invocation, doc StatusDocument) bool {
	return len(doc.Nodes) >= largeCluster && !cmd.CLI.Bool("all")
}

// abridged returns the first items, and one that counts the others.
func abridged(items []string, shown int) []string {
	if len(items) <= shown+1 {
		return items
	}
	return append(slices.Clone(items[:shown]), fmt.Sprintf("%d more", len(items)-shown))
}

func someOf(names []string) string { return strings.Join(abridged(names, shownNames), ", ") }

// writeOverview is writeStatus with totals in place of the tables.
func writeOverview(w io.Writer, doc StatusDocument) error {
	doc.Problems = abridged(doc.Problems, shownProblems)
	doc.Notices = abridged(doc.Notices, shownNotes)
	memory := *doc.Memory
	memory.Notes = abridged(memory.Notes, shownNotes)
	doc.Memory = &memory
	writeHead(w, doc, shownChanges)
	t := console.NewTable(w)
	fmt.Fprintf(t, "nodes\t%s\n", countNodes(doc.Nodes, func(n nodeStatus) string { return n.State }))
	if slices.ContainsFunc(doc.Nodes, func(n nodeStatus) bool { return n.Witness }) {
		fmt.Fprintf(t, "roles\t%s\n", countNodes(doc.Nodes, nodeStatus.role))
	}
	if zones := countNodes(doc.Nodes, func(n nodeStatus) string { return n.Zone }); zones != "" {
		fmt.Fprintf(t, "zones\t%s\n", zones)
	}
	fmt.Fprintf(t, "versions\t%s\n", countNodes(doc.Nodes, func(n nodeStatus) string { return n.Version }))
	writeGroupTotals(t, doc)
	fmt.Fprintln(t, "\nringraft cluster status --all lists everything.")
	return t.Flush()
}

// countNodes counts the nodes by a property, and names those with a rare one: "down: 2 (n3, n7), up: 48".
func countNodes(nodes []nodeStatus, property func(nodeStatus) string) string {
	ids := map[string][]string{}
	for _, n := range nodes {
		ids[property(n)] = append(ids[property(n)], n.ID)
	}
	delete(ids, "")
	var counts []string
	for _, value := range slices.Sorted(maps.Keys(ids)) {
		count := fmt.Sprintf("%s: %d", value, len(ids[value]))
		if 5*len(ids[value]) < len(nodes) {
			count += " (" + someOf(ids[value]) + ")"
		}
		counts = append(counts, count)
	}
	return someOf(counts)
}

func writeGroupTotals(w io.Writer, doc StatusDocument) {
	var keys int64
	var lag uint64
	qualifier := ""
	roles := map[string]int{}
	for _, g := range doc.Groups {
		keys += g.Keys
		if !slices.ContainsFunc(g.Replicas, func(r replicaStatus) bool { return r.Role != down && r.Role != cold && r.Role != waking }) {
			qualifier = "at least "
		}
		for _, r := range g.Replicas {
			roles[r.Role]++
			if r.Role != down {
				lag = max(lag, r.Lag)
			}
		}
	}
	fmt.Fprintf(w, "groups\t%d, with %s%d keys; the largest lag is %d\n", len(doc.Groups), qualifier, keys, lag)
	if roles[cold]+roles[waking] > 0 {
		fmt.Fprintf(w, "replicas\t%d cold, %d waking\n", roles[cold], roles[waking])
	}
	led := groupsLed(doc)
	most := 0
	for _, groups := range led {
		most = max(most, groups)
	}
	fmt.Fprintf(w, "leaders\ton %d of %d nodes, at most %d on each\n", len(led), len(doc.Nodes), most)
}

// groupsLed counts the groups of each node that leads any.
func groupsLed(doc StatusDocument) map[string]int {
	led := map[string]int{}
	for _, g := range doc.Groups {
		led[g.Leader]++
	}
	delete(led, "")
	return led
}

// condensed keeps the first of the findings that give the same advice, and counts the others. The advice follows the last colon.
func condensed(findings []string) []string {
	var kept, advices []string
	repeats := map[string]int{}
	for _, finding := range findings {
		advice := finding[strings.LastIndex(finding, ": ")+1:]
		if _, remedy, found := strings.Cut(advice, "; "); found {
			advice = remedy
		}
		if slices.Contains(advices, advice) {
			repeats[advice]++
			continue
		}
		kept = append(kept, finding)
		advices = append(advices, advice)
	}
	for i, advice := range advices {
		if repeats[advice] > 0 {
			kept[i] += fmt.Sprintf(" (and %d similar)", repeats[advice])
		}
	}
	return abridged(kept, shownFindings)
}
