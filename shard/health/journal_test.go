package health

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"
)

// TestJournalTellsOfAProblemOnce looks every second for a minute at a disk that is full as the row says.
func TestJournalTellsOfAProblemOnce(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		full func(second int) bool
		want []string // the lines' beginnings
	}{
		"full all the time":    {func(int) bool { return true }, []string{"level=WARN msg=\"disk full on n1: "}},
		"full for a moment":    {func(s int) bool { return s < 2 }, nil},
		"full now and then":    {func(s int) bool { return s%4 != 0 }, []string{"level=WARN msg=\"disk full"}},
		"full, then not":       {func(s int) bool { return s < 30 }, []string{"level=WARN msg=\"disk full", "level=INFO msg=\"over: disk full"}},
		"full, not, and again": {func(s int) bool { return s/20 != 1 }, []string{"level=WARN", "level=INFO", "level=WARN"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var text bytes.Buffer
			withoutTime := func(_ []string, a slog.Attr) slog.Attr {
				if a.Key == slog.TimeKey {
					return slog.Attr{}
				}
				return a
			}
			log := slog.New(slog.NewTextHandler(&text, &slog.HandlerOptions{ReplaceAttr: withoutTime}))
			j := newJournal(log, "n1", func(Problem) []any { return nil })
			for second := range 60 {
				problems := []Problem{{Cause: DiskFull, Nodes: []string{"n2"}}} // which n2 tells its own log
				if test.full(second) {
					problems = append(problems, Problem{Cause: DiskFull, Nodes: []string{"n1"}})
				}
				j.note(problems, time.Unix(int64(second), 0))
			}
			lines := strings.Split(strings.TrimSuffix(text.String(), "\n"), "\n")
			if text.Len() == 0 {
				lines = nil
			}
			if len(lines) != len(test.want) {
				t.Fatalf("%d lines %q, want %d", len(lines), lines, len(test.want))
			}
			for i, line := range lines {
				if !strings.HasPrefix(line, test.want[i]) {
					t.Errorf("line %q, want it to begin with %q", line, test.want[i])
				}
			}
		})
	}
}
