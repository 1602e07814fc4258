package main

import (
	"context"
	"encoding/json"
	"io"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/ringraft/ringraft/internal/sealed"
	"github.com/ringraft/ringraft/internal/testkit/proxy"
	"github.com/ringraft/ringraft/op"
)

func TestACommandRunsUnderALock(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	s.run(t, "lock", "l", "--", "sh", "-c", `echo "$RINGRAFT_LOCK"; test "$RINGRAFT_TOKEN" -gt 0`).check(t, 0, "l\n", "")
	s.run(t, "lock", "l", "--", "sh", "-c", "exit 17").check(t, 17, "", "")
	s.run(t, "lock", "l", "--", "/no/such/program").check(t, exitUsage, "", "/no/such/program")
	s.run(t, "lock", "list").check(t, 0, "NAME  OWNER  TOKEN  TTL\n", "")
}

// heldLock runs a command that holds the lock l until the context ends, and returns its outcome.
func heldLock(ctx context.Context, t *testing.T, s *shell, args ...string) (ended chan outcome) {
	t.Helper()
	ended = make(chan outcome, 1)
	go func() {
		ended <- invocation{env: s.env}.runIn(ctx, t, append(append([]string{"lock", "l", "--owner", "ann"}, args...), "--", "sleep", "1000")...)
	}()
	for !strings.Contains(s.run(t, "lock", "show", "l").out, "holds  ann") {
		if t.Context().Err() != nil {
			t.Fatal("nobody took the lock")
		}
	}
	return ended
}

func TestABusyLock(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := heldLock(ctx, t, s)
	s.run(t, "lock", "l", "--wait", "0s", "--", "true").check(t, exitCondition, "", `held by "ann"`)
	s.run(t, "lock", "l", "--wait", "1ms", "--", "true").check(t, exitCondition, "", "busy")
	var held struct{ Places []struct{ Token json.Number } }
	s.run(t, "lock", "show", "l", "-o", "json").parse(t, &held)
	inside := invocation{env: maps.Clone(s.env)} // a script that the command runs
	inside.env["RINGRAFT_LOCK"], inside.env["RINGRAFT_TOKEN"] = "l", held.Places[0].Token.String()
	inside.run(t, "lock", "l", "--", "true").check(t, exitCondition, "", "runs under that lock already")
	inside.run(t, "lock", "other", "--", "true").check(t, 0, "", "")
	cancel() // as SIGTERM does
	if o := <-ended; o.code != 128+15 {
		t.Errorf("after SIGTERM: %+v; want the signal to reach the command", o)
	}
	s.run(t, "lock", "l", "--wait", "0s", "--", "true").check(t, 0, "", "")
}

func TestACommandEndsWithItsLock(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	ended := heldLock(t.Context(), t, s, "--ttl", "300ms")
	if o := s.run(t, "lock", "break", "l"); o.code != 0 || !strings.HasPrefix(o.out, "taken from ann, token ") {
		t.Errorf("breaking the lock: %+v", o)
	}
	if o := <-ended; o.code != exitCondition || !strings.Contains(o.err, `does not hold the lock "l"`) {
		t.Errorf("the command whose lock was broken: %+v", o)
	}
	s.run(t, "lock", "break", "l").check(t, exitNotFound, "", "not found")
}

func TestACommandThatRunsOnce(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	s.run(t, "once", "n", "--", "sh", "-c", "echo out; exit 3").check(t, 3, "out\n", "")
	s.run(t, "once", "m", "--", "sh", "-c", "echo $$").check(t, 0, s.run(t, "once", "m", "--", "sh", "-c", "echo $$").out, "")
	s.run(t, "once", "m", "--", "echo", "other").check(t, exitCondition, "", "another request")
}

// TestACommandThatWasEndedHasFailed, even if the cluster still has its lock.
func TestACommandThatWasEndedHasFailed(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	s.disturb(op.CodeRenew, proxy.Fault{Err: &op.Error{Kind: op.KindFenced}})
	for _, verb := range []string{"lock", "once"} {
		s.run(t, verb, "l", "--ttl", "3s", "--", "sleep", "1000").check(t, exitCondition, "", "was lost")
	}
}

// TestNoExitCodeSaysThatACommandDidNotRun if it did.
func TestNoExitCodeSaysThatACommandDidNotRun(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	s.disturb(op.CodeRelease, proxy.Fault{Err: op.Unavailable("nobody leads")})
	s.run(t, "lock", "l", "--", "true").check(t, exitDone, "", "unlocking")
	if o := s.run(t, "once", "n", "--", "head", "-c", "17000000", "/dev/zero"); o.code != exitFailed || len(o.out) != 17000000 {
		t.Errorf("too much output to store: exit code %d, %d bytes, %s", o.code, len(o.out), o.err)
	}
}

func TestACommandMayLeaveAProcessBehind(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	const script = "echo out; echo warning >&2; sleep 2 &"
	s.run(t, "once", "n", "--", "sh", "-c", script).check(t, exitDone, "out\n", "warning")
	s.run(t, "once", "n", "--", "sh", "-c", script).check(t, exitDone, "out\n", "")
	s.run(t, "queue", "push", "q", "job", "--attempts", "2")
	s.run(t, "queue", "work", "q", "--until-empty", "--pause", "0s", "--", "sh", "-c", script).check(t, exitDone, "out\n", "warning")
}

func TestReserveLimitAndElect(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	var r struct{ Token json.Number }
	s.run(t, "reserve", "seat", "-o", "json").parse(t, &r)
	s.run(t, "reserve", "other", "seat").check(t, exitCondition, "", "seat")
	s.run(t, "reserve", "confirm", "seat", r.Token.String()).check(t, 0, "", "")
	s.cluster.Advance(time.Hour)
	s.run(t, "reserve", "cancel", "seat", r.Token.String()).check(t, 0, "", "")
	s.run(t, "reserve", "cancel", "seat", r.Token.String()).check(t, exitCondition, "", "does not hold")

	s.run(t, "limit", "mails", "2/1h").check(t, 0, "1\n", "")
	s.run(t, "limit", "mails", "2/1h", "--take", "2").check(t, exitCondition, "1\n", "try again in")
	s.run(t, "limit", "mails", "2").check(t, exitUsage, "", "100/1m")

	s.run(t, "elect", "show", "e").check(t, exitNotFound, "", "not found")
	s.run(t, "elect", "e", "--candidate", "ann", "--", "sh", "-c", "exit 5").check(t, 5, "", "")
}

func TestWatchPrintsChanges(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	s.put(t, "", "a/1", "one")
	var first struct{ Cursor string }
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	printed := make(chan string, 100)
	out := writerFunc(func(b []byte) (int, error) { printed <- string(b); return len(b), nil })
	con := &console{in: strings.NewReader(""), out: out, err: out, lookupEnv: func(name string) (string, bool) { v, ok := s.env[name]; return v, ok }}
	ended := make(chan int)
	go func() { ended <- con.run(ctx, []string{"ringraft", "watch", "a/", "-o", "json"}) }()
	var line string
	for line == "" { // until the watch has begun
		s.put(t, "", "a/2", "two")
		select {
		case line = <-printed:
		default:
		}
	}
	if err := json.Unmarshal([]byte(line), &first); err != nil || !strings.Contains(line, `"event":"set","key":"a/2","value":"two"`) {
		t.Errorf("%s, %v", line, err)
	}
	cancel()
	if code := <-ended; code != 0 {
		t.Errorf("exit code %d after an interrupt", code)
	}
	s.run(t, "watch", "a/", "--from", "x").check(t, exitUsage, "", "from: ")
	old := sealed.Seal("ringraft-cursor.", map[string]any{"c": s.cluster.Map().Cluster, "a": []uint64{1, 0, 1, 2, 0, 1, 3, 0, 1, 4, 0, 1}})
	s.run(t, "watch", "a/", "--from", old).check(t, exitFailed, "", "the events are gone")
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(b []byte) (int, error) { return f(b) }

func TestTheChildrenOfACommandEndWithIt(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		args, trap string
		lost       bool
	}{
		"lost lock": {"lock l --ttl 3s", `trap "" TERM;`, true},
		"SIGTERM":   {"lock l", "", false},
		"job":       {"queue work q --grace 0s", `trap "" TERM;`, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, fifo := newShell(t), filepath.Join(t.TempDir(), "fifo")
			s.run(t, "queue", "push", "q", "job")
			if err := syscall.Mkfifo(fifo, 0o600); err != nil {
				t.Fatal(err)
			}
			var running sync.WaitGroup
			defer running.Wait()
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			script := `(` + test.trap + ` sleep 20 & exec >"$0"; wait; echo survived); true`
			running.Go(func() {
				invocation{env: s.env}.runIn(ctx, t, append(strings.Fields(test.args), "--", "sh", "-c", script, fifo)...)
			})
			child, err := os.Open(fifo) // waits for the child
			if err != nil {
				t.Fatal(err)
			}
			defer child.Close()
			if test.lost {
				s.run(t, "lock", "break", "l")
			} else {
				cancel()
			}
			if got, err := io.ReadAll(child); len(got) > 0 || err != nil {
				t.Errorf("the child wrote %q, %v; want nothing", got, err)
			}
		})
	}
}

// TestOnceKeepsNoMoreThanCanBeStored measures the memory of the process, so it runs alone.
func TestOnceKeepsNoMoreThanCanBeStored(t *testing.T) {
	s := newShell(t)
	const size = 16 * op.MaxValueLimit
	var before, after runtime.MemStats
	var messages strings.Builder
	printed := 0
	out := writerFunc(func(b []byte) (int, error) { printed += len(b); return len(b), nil })
	con := &console{out: out, err: &messages, lookupEnv: func(name string) (string, bool) { v, ok := s.env[name]; return v, ok }}
	runtime.ReadMemStats(&before)
	code := con.run(t.Context(), []string{"ringraft", "once", "n", "--", "head", "-c", strconv.Itoa(size), "/dev/zero"})
	runtime.ReadMemStats(&after)
	if used := after.TotalAlloc - before.TotalAlloc; code != exitFailed || printed != size || used > size {
		t.Errorf("exit code %d, %d of %d bytes printed, %d allocated: %s", code, printed, size, used, &messages)
	}
}
