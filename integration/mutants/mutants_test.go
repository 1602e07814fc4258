package main

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestEveryFaultCanBePlanted: each has its place in the product, and tests that must catch it. Who
// changes a line that a fault replaces gives the fault its new text.
func TestEveryFaultCanBePlanted(t *testing.T) {
	t.Parallel()
	source, err := readTree("../..")
	if err != nil {
		t.Fatal(err)
	}
	names := map[string]bool{}
	for _, f := range faults {
		if names[f.name] || f.what == "" || len(f.nets) == 0 {
			t.Errorf("%s: want a name of its own, what is broken, and tests", f.name)
		}
		names[f.name] = true
		for _, n := range f.nets {
			if _, err := source.folders(n); err != nil {
				t.Errorf("%s: %v", f.name, err)
			}
		}
		if _, err := source.plant(f); err != nil {
			t.Error(err)
		}
	}
}

// TestPromisesNameFaults: those in the table of promises can be planted.
func TestPromisesNameFaults(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../docs/internals/testing.md")
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(text), "## Promises")
	table, _, _ = strings.Cut(table, "\n## ")
	named := 0
	for line := range strings.Lines(table) {
		cells := strings.Split(line, "|")
		if len(cells) != 5 {
			continue
		}
		for _, m := range regexp.MustCompile("`([a-z]+)`").FindAllStringSubmatch(cells[3], -1) {
			named++
			if !slices.ContainsFunc(faults, func(f fault) bool { return f.name == m[1] }) {
				t.Errorf("docs/internals/testing.md names the fault %s, which does not exist", m[1])
			}
		}
	}
	if named == 0 {
		t.Error("docs/internals/testing.md names no fault")
	}
}

func TestWhatCounts(t *testing.T) {
	t.Parallel()
	tests := map[string]struct {
		events string
		failed []string
		err    string
	}{
		"a test that fails": {
			events: `{"Action":"run","Test":"TestA"}
{"Action":"fail","Test":"TestA/part"}
{"Action":"fail","Test":"TestA"}
{"Action":"fail","Package":"p"}
`,
			failed: []string{"TestA/part", "TestA"},
		},
		"tests that pass": {
			events: `{"Action":"pass","Test":"TestA"}
{"Action":"pass","Package":"p"}
`,
		},
		"a build that fails": {
			events: `{"ImportPath":"p","Action":"build-fail"}
{"Action":"fail","Package":"p"}
`,
			err: "cannot be built",
		},
		"a test that hangs": {
			events: `{"Action":"output","Test":"TestA","Output":"panic: test timed out after 2m0s\n"}
{"Action":"fail","Test":"TestA"}
`,
			failed: []string{"TestA"},
			err:    "out of time",
		},
		"a test that hangs after another has failed": {
			events: `{"Action":"fail","Test":"TestA"}
{"Action":"output","Test":"TestB","Output":"panic: test timed out after 2m0s\n"}
`,
			failed: []string{"TestA"},
		},
		"another program's words": {events: "hello\n", err: "is no event"},
	}
	for behaviour, test := range tests {
		t.Run(behaviour, func(t *testing.T) {
			t.Parallel()
			o, err := read(strings.NewReader(test.events))
			if !slices.Equal(o.failed, test.failed) {
				t.Errorf("failed %q, want %q", o.failed, test.failed)
			}
			if test.err == "" && err != nil || test.err != "" && (err == nil || !strings.Contains(err.Error(), test.err)) {
				t.Errorf("error %v, want %q", err, test.err)
			}
		})
	}
}

func TestFaultsAreChosenByName(t *testing.T) {
	t.Parallel()
	if all, err := choose(nil); err != nil || len(all) != len(faults) {
		t.Errorf("without names: %d faults, %v; want all %d", len(all), err, len(faults))
	}
	if two, err := choose([]string{"skipround", "localclock"}); err != nil || len(two) != 2 || two[1].name != "localclock" {
		t.Errorf("two names: %+v, %v", two, err)
	}
	if _, err := choose([]string{"skipround", "typo"}); err == nil || !strings.Contains(err.Error(), "typo") {
		t.Errorf("a wrong name: %v", err)
	}
}
