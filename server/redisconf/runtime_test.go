package redisconf

import (
	"fmt"
	"log/slog"
	"strings"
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

func TestANeedlessDirectiveIsKeptUnlessItProtects(t *testing.T) {
	r := NewRuntime(nil, nil)
	for _, refused := range [][2]string{{"save", "900 1"}, {"hide-user-data-from-log", "yes"}, {"hz", strings.Repeat("1", maxKeptValue+1)}} {
		if _, err := r.Check(refused[0], refused[1]); err == nil {
			t.Errorf("%s is accepted", refused[0])
		}
	}
	r.Set("hz", "50")
	r.Set("masterauth", "secret")
	if got := fmt.Sprint(r.Kept()); got != "map[hz:50]" {
		t.Errorf("got %s, want only hz", got)
	}
	for i := range maxKept {
		name := fmt.Sprint("lazyfree-", i)
		if _, err := r.Check(name, "yes"); (err != nil) != (i == maxKept-1) {
			t.Fatalf("directive %d: %v", i+2, err)
		}
		r.Set(name, "yes")
	}
}
