package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	launcher "github.com/ringraft/ringraft/integration/testkit/cluster"
	resp "github.com/ringraft/ringraft/integration/testkit/redis"
)

func TestFlagsOutOfBoundsAreRefused(t *testing.T) {
	t.Parallel()
	for args, message := range map[string]string{
		"-systems mysql":   `-systems has "mysql"`,
		"-rows mixed,fast": `-rows has "fast"`,
		"-runs 0":          "-runs is 0; it must lie between 1 and 100",
		"-kills 101":       "-kills is 101",
		"-restarts 0":      "-restarts is 0",
		"-time 10ms":       "-time is 10ms",
		"-delay -1ms":      "-delay is -1ms",
		"-entries 10":      "-entries is 10",
		"-large-gb 16":     "-large-gb is 16",
		"-large-time 0":    "-large-time is 0s",
		"writes":           `got "writes"`,
	} {
		if _, err := parse(strings.Fields(args)); err == nil || !strings.Contains(err.Error(), message) {
			t.Errorf("%s: err = %v, want %q in it", args, err, message)
		}
	}
	o, err := parse(strings.Fields("-systems etcd,redis -rows mixed -runs 5"))
	if err != nil || !slices.Equal(o.systems, []string{etcd, redis}) || !slices.Equal(o.rows, []string{rowMixed}) || o.runs != 5 {
		t.Errorf("options %+v, %v", o, err)
	}
}

func TestMeasuresReadWhatTheySay(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		units []string
		fails bool
	}{"as said": {[]string{gap}, false}, "another unit": {[]string{p99}, true}, "less": {[]string{gap, p99}, true}} {
		m := measure{"case", c.units, func(context.Context, *cluster) ([]reading, error) {
			return []reading{{unit: gap}, {unit: gap}}, nil
		}}
		if _, err := m.read(t.Context(), &cluster{}); (err != nil) != c.fails {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestProcessorsAreReadFromProc(t *testing.T) {
	t.Parallel()
	var w watch
	w.look()
	if len(w.looks) != 1 || w.looks[0].spent.all <= w.looks[0].spent.idle+w.looks[0].spent.stolen {
		t.Errorf("%+v, want a look at processors that have worked", w.looks)
	}
}

// What came before the measurement does not count: the keys are put then.
func TestWatchLooksAtTheMeasurementOnly(t *testing.T) {
	t.Parallel()
	start := time.Now()
	at := func(second int, all, idle, stolen float64) look {
		return look{start.Add(time.Duration(second) * time.Second), processors{all, idle, stolen}}
	}
	w := watch{[]look{at(0, 0, 0, 0), at(10, 2000, 0, 2000), at(11, 2200, 100, 2020), at(12, 2400, 100, 2020)}}
	if b := w.last(2 * time.Second); b == nil || *b != (busy{25, 5}) {
		t.Errorf("%+v, want 25 %% idle and 5 %% stolen", b)
	}
	if b := new(watch).last(time.Second); b != nil {
		t.Errorf("%+v of nothing", b)
	}
	tl := newTally(options{runs: 1})
	tl.add(scenario{row: rowIdle}, "4 groups", reading{cpu, 1, &busy{25.04, 5}})
	b, err := json.Marshal(tl.Figures[0])
	if err != nil || !strings.Contains(string(b), `"idle":[25],"steal":[5]`) {
		t.Errorf("%s, %v", b, err)
	}
}

func TestIdlenessIsMeasuredForHalfAMinute(t *testing.T) {
	t.Parallel()
	self, err := os.FindProcess(os.Getpid())
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{lab: &lab{options: options{duration: time.Second}}, nodes: []*process{{name: "self", Process: &launcher.Process{Cmd: &exec.Cmd{Process: self}}}}}
		start := time.Now()
		if _, err := c.usage(); err != nil {
			t.Skip(err)
		}
		if _, err := idle(t.Context(), c); err != nil || time.Since(start) < idleSettle+30*time.Second {
			t.Errorf("after %v: %v", time.Since(start), err)
		}
	})
}

func TestLoadTellsWhatItMeasuredUntilItsEnd(t *testing.T) {
	t.Parallel()
	l := newLab(t, loadTool, command{program: "sh"})
	defer l.close()
	ready := filepath.Join(l.root, "ready")
	if err := syscall.Mkfifo(ready, 0o600); err != nil {
		t.Fatal(err)
	}
	const script = `trap 'kill $!; echo "{\"ok\": 3, \"seconds\": 1}"; exit 1' INT; sleep 1000 >/dev/null 2>&1 & echo >"$0"; wait`
	c := &cluster{lab: l, loader: loadTool, loadArgs: []string{"-c", script, ready}}
	end := make(chan struct{})
	go func() {
		_, _ = os.ReadFile(ready) // returns once the trap is set
		close(end)
	}()
	if r, err := c.loadUntil(t.Context(), end, time.Hour, 0); err != nil || r.OK != 3 {
		t.Errorf("%+v, %v", r, err)
	}
}

// The router of a network looks at where a packet comes from and goes to.
func TestCutsDropWhatTheySay(t *testing.T) {
	t.Parallel()
	w := &wire{octet: 40}
	for how, want := range map[cut]string{
		cutOff:    "[[from 198.18.42.2] [to 198.18.42.2]]",
		mute:      "[[from 198.18.42.2]]",
		deaf:      "[[to 198.18.42.2]]",
		muteAmong: "[[from 198.18.42.2 to 198.18.41.2] [from 198.18.42.2 to 198.18.43.2]]",
		deafAmong: "[[to 198.18.42.2 from 198.18.41.2] [to 198.18.42.2 from 198.18.43.2]]",
	} {
		if got := fmt.Sprint(w.rules(how, 1, 3)); got != want {
			t.Errorf("cut %d of node 1: %s, want %s", how, got, want)
		}
	}
}

// TestCutsAreSilent makes a network, cuts it and takes it away.
func TestCutsAreSilent(t *testing.T) {
	t.Parallel()
	l, err := openLab(options{dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer l.close()
	w, err := l.wire(t.Context(), 2)
	if missing := (skipped{}); errors.As(err, &missing) {
		t.Skip(missing)
	} else if err != nil {
		t.Fatal(err)
	}
	reaches := func(within time.Duration) bool { // from this process, whether the namespace answers
		ctx, cancel := context.WithTimeout(t.Context(), within)
		defer cancel()
		_, err := new(net.Dialer).DialContext(ctx, "tcp", w.port(0, 7000))
		return errors.Is(err, syscall.ECONNREFUSED)
	}
	if !reaches(10 * time.Second) {
		t.Fatal("nothing comes back from a whole network")
	}
	for _, how := range []cut{cutOff, mute, deaf} {
		if err := w.cut(t.Context(), how, 0, 2); err != nil {
			t.Fatal(err)
		}
		if reaches(200 * time.Millisecond) {
			t.Errorf("cut %d: an answer comes back", how)
		}
		if err := w.heal(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if !reaches(10 * time.Second) {
		t.Error("nothing comes back once the network is healed")
	}
	l.clear()
	if err := ip(t.Context(), "netns", "exec", w.router(), "true"); err == nil {
		t.Error("a namespace is left")
	}
}

func TestUsageIncludesChildrenThatHaveEnded(t *testing.T) {
	t.Parallel()
	const script = `sh -c 'i=0; while [ $i -lt 200000 ]; do i=$((i+1)); done'; echo done; exec sleep 600`
	p, err := startProcess("parent", t.TempDir(), command{program: "sh", args: []string{"-c", script}})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Kill()
	if err := p.AwaitLog(time.Minute, "done"); err != nil {
		t.Fatal(err)
	}
	if u, err := p.usage(); err != nil || u.cpu == 0 {
		t.Errorf("usage %+v, %v; want the time of the child", u, err)
	}
}

func TestMachineIsDescribed(t *testing.T) {
	t.Parallel()
	b, err := json.Marshal(thisMachine())
	if err != nil || !strings.Contains(string(b), `"cores"`) {
		t.Errorf("%s, %v", b, err)
	}
}

func TestNoCaseIsMeasuredTwice(t *testing.T) {
	t.Parallel()
	seen := map[key]bool{}
	for _, s := range scenarios() {
		for _, m := range s.cases {
			k := key{row: s.row, name: m.name, system: s.system}
			if seen[k] {
				t.Errorf("%v is measured twice", k)
			}
			seen[k] = true
		}
	}
}

// measured is a tally of two systems over three runs. The ratio of its medians is 3, but that of no run is.
func measured() *tally {
	t := newTally(options{runs: 3, duration: time.Second})
	for _, run := range [][2]float64{{30_000, 20_000}, {90_040, 45_020}, {60_000, 10_000}} {
		t.add(scenario{row: rowCommands, system: ringraft}, "SET", reading{unit: opsPerS, value: run[0]})
		t.add(scenario{row: rowCommands, system: ringraft}, "SET", reading{unit: leaderCPU, value: 12.34})
		t.add(scenario{row: rowCommands, system: redis}, "SET", reading{unit: opsPerS, value: run[1]})
	}
	t.add(scenario{row: rowRestart, system: ringraft}, "the leader", reading{unit: seconds, value: 7})
	return t
}

func TestTablesHaveRatiosWithinRuns(t *testing.T) {
	t.Parallel()
	const want = `### commands

| case | system | ops/s | Ringraft ÷ system | leader µs |
|---|---|---|---|---|
| SET | Ringraft | 60,000 (30,000–90,000) |  | 12.3 |
|  | Redis | 20,000 (10,000–45,000) | 2.00 (1.50–6.00) |  |

### restart

| case | s |
|---|---|
| the leader | 7.00 |
`
	if got := measured().markdown(); !strings.HasSuffix(got, want) {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestOldProgramIsComparedInTheSameMode(t *testing.T) {
	t.Parallel()
	figures := newTally(options{runs: 1})
	for i, s := range withOld([]scenario{{system: ringraft}, {system: standalone}}) {
		figures.add(s, "SET", reading{unit: opsPerS, value: 100})
		figures.add(s, "SET", reading{unit: leaderCPU, value: float64(1 + i)})
	}
	for _, want := range []string{"| old | 100 | 1.00 |  | 1.00 | 2.00 |  |", "| old standalone | 100 |  | 1.00 | 3.00 |  | 1.33 |"} {
		if got := figures.markdown(); !strings.Contains(got, want) {
			t.Errorf("got\n%s\nwant %s", got, want)
		}
	}
}

func TestRateIsReadFromRedisBenchmark(t *testing.T) {
	t.Parallel()
	const head = "WARNING: Could not fetch server CONFIG\n" + `"test","rps","avg_latency_ms"` + "\n"
	if got, err := parseRate(head + `"MSET (10 keys)","1234.50","0.3"`); got != 1234.5 || err != nil {
		t.Errorf("got %v, %v; want 1234.5", got, err)
	}
	if _, err := parseRate(head); err == nil {
		t.Error("a heading has a rate")
	}
}

func TestCPUPerOperationLeavesOutTheWarmUp(t *testing.T) {
	t.Parallel()
	const s = time.Second
	start := time.Now()
	samples := cpuSamples{{start, cpuTimes{0, 0, 0}}, {start.Add(9 * s), cpuTimes{s, s, s}}, {start.Add(11 * s), cpuTimes{2 * s, 5 * s, 3 * s}}}
	want := []reading{{unit: leaderCPU, value: 2000}, {unit: followerCPU, value: 1000}}
	if got := samples.perSecond(2*s).perOperation(1, 1000); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestFillingStoresEachElementOnce(t *testing.T) {
	t.Parallel()
	f := filling{[]string{"RPUSH", "k"}, 2, func(n int) []string { return []string{numbered("e", n)} }}
	want := append(resp.Command("RPUSH", "k", "e:000000000004", "e:000000000005"), resp.Command("RPUSH", "k", "e:000000000006")...)
	if got, commands := f.encode(4, 7); commands != 2 || !bytes.Equal(got, want) {
		t.Errorf("got %d commands %q, want %q", commands, got, want)
	}
}
