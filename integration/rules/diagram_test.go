package rules_test

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "draw the packages in docs/architecture.md anew")

const (
	pictureStart = "<!-- packages: go test ./integration/rules -run Packages -update -->\n"
	pictureEnd   = "<!-- end of packages -->\n"
)

// imports are the packages of ours that one may import.
type imports struct {
	all  bool // but forTests
	list []string
}

func (i imports) has(folder string) bool {
	return i.all && !slices.Contains(forTests, folder) || slices.Contains(i.list, folder)
}

var inQuotes = regexp.MustCompile("`([^`]+)`")

// readLayers returns the table of packages: what each folder may import.
func readLayers(t *testing.T) map[string]imports {
	t.Helper()
	doc, err := os.ReadFile(architecture)
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(doc), "\n| package |")
	table, _, _ = strings.Cut(table, "\n\n")
	layers := map[string]imports{}
	for line := range strings.Lines(table) {
		cells := strings.Split(line, "|")
		if len(cells) != 5 || !strings.HasPrefix(cells[1], " `") {
			continue
		}
		may := imports{all: strings.TrimSpace(cells[3]) == "all"}
		for _, m := range inQuotes.FindAllStringSubmatch(cells[3], -1) {
			may.list = append(may.list, m[1])
		}
		layers[inQuotes.FindStringSubmatch(cells[1])[1]] = may
	}
	if len(layers) < 10 {
		t.Fatalf("%s lists %d packages; its table has the columns package, what it does, imports", architecture, len(layers))
	}
	return layers
}

// TestPackagesAreDrawnFromTheirTable keeps the picture in docs/architecture.md equal to its table.
func TestPackagesAreDrawnFromTheirTable(t *testing.T) {
	doc, err := os.ReadFile(architecture)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, ok := strings.Cut(string(doc), pictureStart)
	_, after, ok2 := strings.Cut(rest, pictureEnd)
	if !ok || !ok2 {
		t.Fatalf("%s lacks the lines %q and %q", architecture, pictureStart, pictureEnd)
	}
	want := before + pictureStart + picture(readLayers(t)) + pictureEnd + after
	switch {
	case *update:
		if err := os.WriteFile(architecture, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	case string(doc) != want:
		t.Errorf("the picture in %s differs from its table: run go test ./integration/rules -run Packages -update", architecture)
	}
}

// picture draws the packages outside internal. It leaves out an import of what another import
// reaches, too.
func picture(layers map[string]imports) string {
	below := map[string][]string{}
	for _, folder := range slices.Sorted(maps.Keys(layers)) {
		if !drawn(folder) {
			continue
		}
		below[folder] = nil
		for _, other := range slices.Sorted(maps.Keys(layers)) {
			if drawn(other) && other != folder && !layers[other].all && layers[folder].has(other) {
				below[folder] = append(below[folder], other)
			}
		}
	}
	var reaches func(from, to string) bool
	reaches = func(from, to string) bool {
		return slices.ContainsFunc(below[from], func(next string) bool { return next == to || reaches(next, to) })
	}
	var b strings.Builder
	b.WriteString("```mermaid\nflowchart TB\n")
	id := strings.NewReplacer("/", "_")
	for _, from := range slices.Sorted(maps.Keys(below)) {
		fmt.Fprintf(&b, "    %s[\"%s\"]\n", id.Replace(from), from)
		for _, to := range below[from] {
			if !slices.ContainsFunc(below[from], func(other string) bool { return reaches(other, to) }) {
				fmt.Fprintf(&b, "    %s --> %s\n", id.Replace(from), id.Replace(to))
			}
		}
	}
	b.WriteString("```\n")
	return b.String()
}

func drawn(folder string) bool {
	return !strings.HasPrefix(folder, "internal/") && folder != "integration"
}
