package main

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"
)

// markdown returns a table for each row, in the form of docs/reference/benchmarks.md.
func (t *tally) markdown() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s, %d cores of %s, %s %s, %s. Runs: %d. Each load: %v s.\n\n",
		t.Started.Format(time.DateOnly), t.Machine.Cores, t.Machine.CPU, t.Machine.System, t.Machine.Kernel, t.Machine.Go, t.Runs, t.Seconds)
	for _, system := range slices.Sorted(maps.Keys(t.Versions)) {
		fmt.Fprintf(&b, "- %s: %s\n", properName(system), t.Versions[system])
	}
	if t.DelayMS > 0 {
		fmt.Fprintf(&b, "- added to a round trip between nodes: %v ms\n", t.DelayMS)
	}
	for _, what := range t.Skipped {
		fmt.Fprintf(&b, "- %s\n", what)
	}
	for _, row := range distinct(t.Figures, func(f *figure) string { return f.Row }) {
		fmt.Fprintf(&b, "\n### %s\n\n", row)
		writeTable(&b, t.cells(row))
	}
	return b.String()
}

// cells returns a heading, and a line for each case and system. The first unit has a range and a ratio.
func (t *tally) cells(row string) [][]string {
	figures := slices.DeleteFunc(slices.Clone(t.Figures), func(f *figure) bool { return f.Row != row })
	units := distinct(figures, func(f *figure) string { return f.Unit })
	alone := !slices.ContainsFunc(figures, func(f *figure) bool { return f.System != ringraft })
	heading := []string{"case", "system"}
	for _, unit := range units {
		heading = append(heading, unit, "Ringraft ÷ system", "standalone ÷ system")
	}
	lines := [][]string{heading}
	for _, name := range distinct(figures, func(f *figure) string { return f.Case }) {
		label := name
		for _, f := range figures {
			if f.Case != name || f.Unit != units[0] {
				continue
			}
			line := []string{label, properName(f.System), withRange(f.Values), withRange(t.ratios(ringraft, f)), withRange(t.ratios(standalone, f))}
			if label = ""; alone {
				line[1] = ""
			}
			for _, unit := range units[1:] {
				line = append(line, t.laterCells(key{row, name, f.System, unit})...)
			}
			lines = append(lines, line)
		}
	}
	return lines
}

// laterCells returns the median of a unit other than the first, and its two ratios. Only some units have ratios.
func (t *tally) laterCells(k key) []string {
	f := t.figure(k)
	switch {
	case f == nil:
		return []string{"", "", ""}
	case !slices.Contains([]string{p99, leaderCPU, totalCPU, untilCaughtUp, leaderDisk}, k.unit):
		return []string{number(f.Median), "", ""}
	}
	return []string{number(f.Median), withRange(t.ratios(ringraft, f)), withRange(t.ratios(standalone, f))}
}

// writeTable leaves out the columns that have only a heading.
func writeTable(b *strings.Builder, lines [][]string) {
	for i, line := range lines {
		var cells []string
		for column, cell := range line {
			if slices.ContainsFunc(lines[1:], func(l []string) bool { return l[column] != "" }) {
				cells = append(cells, cell)
			}
		}
		fmt.Fprintf(b, "| %s |\n", strings.Join(cells, " | "))
		if i == 0 {
			fmt.Fprintf(b, "|%s\n", strings.Repeat("---|", len(cells)))
		}
	}
}

func withRange(values []float64) string {
	switch len(values) {
	case 0:
		return ""
	case 1:
		return number(values[0])
	}
	return fmt.Sprintf("%s (%s–%s)", number(median(values)), number(slices.Min(values)), number(slices.Max(values)))
}

// number keeps at most three significant digits.
func number(x float64) string {
	switch {
	case x == 0:
		return "0"
	case x < 10:
		return fmt.Sprintf("%.2f", x)
	case x < 100:
		return fmt.Sprintf("%.1f", x)
	}
	step := math.Pow10(int(math.Log10(x)) - 2)
	text := fmt.Sprintf("%.0f", math.Round(x/step)*step)
	for i := len(text) - 3; i > 0; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}

func properName(system string) string {
	return cmp.Or(map[string]string{ringraft: "Ringraft", nats: "NATS", redis: "Redis", valkey: "Valkey"}[system], system)
}

// distinct returns the names of a list's members, in the order of their first use.
func distinct[T any](list []T, name func(T) string) (names []string) {
	for _, member := range list {
		if !slices.Contains(names, name(member)) {
			names = append(names, name(member))
		}
	}
	return names
}
