package main

import (
	"errors"
	"os/exec"
	"runtime"
	"slices"
	"testing"
	"time"

	launcher "github.com/ringraft/ringraft/integration/testkit/cluster"
	resp "github.com/ringraft/ringraft/integration/testkit/redis"
)

func TestLargeRowRunsAtATinySize(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("the row reads /proc")
	}
	for _, s := range scenarios() {
		if s.row != rowLarge || s.system == standalone {
			continue
		}
		t.Run(s.system, func(t *testing.T) {
			t.Parallel()
			l := newLab(t, s.system, command{program: serverProgram(t, s.system)})
			defer l.close()
			l.largeGB = 0.001
			l.largeTime = time.Second
			figures := newTally(l.options)
			err := l.measure(t.Context(), s, figures) // fails unless all units are read
			if err != nil {
				t.Fatal(err)
			}
			for _, f := range figures.Figures {
				mayBeZero := slices.Contains([]string{failures, leaderDisk, followerDisk}, f.Unit) // a tmpfs has no disk
				if f.Median < 0 || f.Median == 0 && !mayBeZero {
					t.Errorf("%s = %v, want more", f.Unit, f.Median)
				}
			}
		})
	}
}

func TestMain(m *testing.M) {
	defer launcher.RemovePrograms()
	m.Run()
}

// serverProgram builds Ringraft, or finds Redis in the PATH.
func serverProgram(t *testing.T, system string) string {
	t.Helper()
	if system == redis {
		path, err := exec.LookPath("redis-server")
		if err != nil {
			t.Skip(err)
		}
		return path
	}
	return launcher.Program(t)
}

func TestPauseShowsInTheGapAndTheWorstMinute(t *testing.T) {
	t.Parallel()
	const length = 10 * time.Minute
	stalled := period{200 * time.Second, 203 * time.Second}
	var list writes
	for due := time.Duration(0); due < length; due += 100 * time.Millisecond {
		w := write{due: due, answered: due}
		if due > stalled.from {
			w.answered = max(due, stalled.to)
		}
		w.answered += time.Second
		list = append(list, w)
	}
	got := []float64{list.latency(0.99), list.worstMinute(length), list.latency(1), list.longestGap()}
	want := []float64{1000, 3300, 3900, 3000}
	if !slices.Equal(got, want) {
		t.Errorf("p99, worst minute, longest and gap = %v, want %v", got, want)
	}
}

func TestWritesMayFailOnlyDuringTheRestart(t *testing.T) {
	t.Parallel()
	refused := resp.Error("-TRYAGAIN")
	for name, c := range map[string]struct {
		write write
		want  error
	}{
		"before":          {write{1, 9, refused}, refused},
		"in flight":       {write{9, 11, refused}, nil},
		"answered later":  {write{19, 25, refused}, nil},
		"after":           {write{20, 21, refused}, refused},
		"without failure": {write{1, 2, nil}, nil},
	} {
		got := writes{c.write}.failureOutside(period{10, 20})
		if !errors.Is(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
