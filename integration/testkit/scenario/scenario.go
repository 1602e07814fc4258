// Package scenario runs tests that read like a story. A scenario is a text file of
// commands. Below each command stands what it answers, indented by a tab:
//
//	# Only the first caller gets the lock.
//	set seat alice if=absent
//		version 1
//	set seat bob if=absent
//		unmet: version 1
//
// The flag -update writes the answers anew: go test ./raftfsm -run Scenarios -update.
// Read the difference before you commit it.
package scenario

import (
	"cmp"
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

var update = flag.Bool("update", false, "write the answers in scenarios anew")

// Each runs a subtest for every file that pattern matches. There must be one.
func Each(t *testing.T, pattern string, run func(t *testing.T, path string)) {
	t.Helper()
	paths, err := filepath.Glob(pattern)
	if err != nil || len(paths) == 0 {
		t.Fatalf("no scenario matches %s: %v", pattern, err)
	}
	for _, path := range paths {
		t.Run(strings.TrimSuffix(filepath.Base(path), ".txt"), func(t *testing.T) { run(t, path) })
	}
}

// Run gives do the file's commands in order, and compares what it answers with the file.
// It goes on after a difference, since others may explain it.
func Run(t *testing.T, path string, do func(command string) string) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	before := strings.Split(string(text), "\n")
	var after []string
	for i := 0; i < len(before); {
		line := before[i]
		i++
		after = append(after, line)
		if line == "" || line[0] == '#' {
			continue
		}
		number, answer := i, indent(do(line))
		for i < len(before) && strings.HasPrefix(before[i], "\t") {
			i++
		}
		if want := before[number:i]; !*update && !slices.Equal(answer, want) {
			t.Errorf("%s:%d: %s\n%s\nwant\n%s", path, number, line, strings.Join(answer, "\n"), strings.Join(want, "\n"))
		}
		after = append(after, answer...)
	}
	if *update && !t.Failed() {
		if err := os.WriteFile(path, []byte(strings.Join(after, "\n")), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// indent returns the lines of an answer as they stand in a file.
func indent(answer string) []string {
	var lines []string
	for line := range strings.Lines(answer) {
		lines = append(lines, "\t"+strings.TrimRight(line, " \n"))
	}
	return lines
}

// Words are what is left to read of a command.
type Words []string

// Next takes the first word, "" if there is none.
func (w *Words) Next() string {
	if len(*w) == 0 {
		return ""
	}
	word := (*w)[0]
	*w = (*w)[1:]
	return word
}

// Flag takes the word name, and reports whether it was there.
func (w *Words) Flag(name string) bool {
	i := slices.Index(*w, name)
	if i >= 0 {
		*w = slices.Delete(slices.Clone(*w), i, i+1)
	}
	return i >= 0
}

// Option takes the word name=value and returns the value, "" without such a word.
func (w *Words) Option(name string) string {
	for _, word := range *w {
		if value, ok := strings.CutPrefix(word, name+"="); ok {
			w.Flag(word)
			return value
		}
	}
	return ""
}

// Int reads a number.
func Int(t *testing.T, text string) int64 {
	t.Helper()
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// Duration reads a duration such as 10s. An empty text is none.
func Duration(t *testing.T, text string) time.Duration {
	t.Helper()
	d, err := time.ParseDuration(cmp.Or(text, "0"))
	if err != nil {
		t.Fatal(err)
	}
	return d
}
