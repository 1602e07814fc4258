package redisconf

import (
	"fmt"
	"log/slog"
	"testing"
)

func TestDirectivesAtRunTime(t *testing.T) {
	start, _, err := load("port 7000\nsave 60 1")
	if err != nil {
		t.Fatal(err)
	}
	var level slog.LevelVar
	r := NewRuntime(start, &level)
	outcome := func(name, value string) string {
		known, err := r.Check(name, value)
		switch {
		case !known:
			return "unknown"
		case err != nil:
			return "refused"
		}
		return map[bool]string{true: "needless", false: "applied"}[r.Set(name, value)]
	}
	for _, tt := range [][3]string{
		{"activedefrag", "yes", "needless"}, {"save", "900 1 300 10", "applied"}, {"loglevel", "warning", "applied"},
		{"min-replicas-to-write", "1", "applied"}, {"port", "7000", "applied"}, {"port", "7001", "refused"}, {"dir", "/", "refused"},
		{"loglevel", "loud", "refused"}, {"include", "other.conf", "unknown"},
	} {
		if got := outcome(tt[0], tt[1]); got != tt[2] {
			t.Errorf("%s %s is %s, want %s", tt[0], tt[1], got, tt[2])
		}
	}
	got := fmt.Sprintln(r.SavePoints(), level.Level(), r.MinReplicas(), r.Unsaved())
	if want := "900 1 300 10 WARN 1 [loglevel min-replicas-to-write save]\n"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
