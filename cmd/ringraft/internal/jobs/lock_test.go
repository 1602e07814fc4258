package jobs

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

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/integration/testkit/proxy"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/sealed"
)

func TestACommandRunsUnderALock(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	s.Run(t, "lock", "l", "--", "sh", "-c", `echo "$RINGRAFT_LOCK"; test "$RINGRAFT_TOKEN" -gt 0`).Check(t, 0, "l\n", "")
	s.Run(t, "lock", "l", "--", "sh", "-c", "exit 17").Check(t, 17, "", "")
	s.Run(t, "lock", "l", "--", "/no/such/program").Check(t, console.ExitUsage, "", "/no/such/program")
	s.Run(t, "lock", "list").Check(t, 0, "NAME  OWNER  TOKEN  TTL\n", "")
}

// heldLock runs a command that holds the lock l until the context ends, and returns its outcome.
func heldLock(ctx context.Context, t *testing.T, s *clitest.Shell, args ...string) (ended chan clitest.Outcome) {
	t.Helper()
	ended = make(chan clitest.Outcome, 1)
	go func() {
		ended <- clitest.Invocation{Env: s.Env}.RunIn(ctx, t, append(append([]string{"lock", "l", "--owner", "ann"}, args...), "--", "sleep", "1000")...)
	}()
	for !strings.Contains(s.Run(t, "lock", "show", "l").Out, "holds  ann") {
		if len(ended) > 0 {
			t.Fatalf("the command ended early: %+v", <-ended)
		}
	}
	return ended
}

func TestABusyLock(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := heldLock(ctx, t, s)
	s.Run(t, "lock", "l", "--wait", "0s", "--", "true").Check(t, console.ExitCondition, "", `held by "ann"`)
	s.Run(t, "lock", "l", "--wait", "1ms", "--", "true").Check(t, console.ExitCondition, "", "busy")
	var held struct{ Places []struct{ Token json.Number } }
	s.Run(t, "lock", "show", "l", "-o", "json").Parse(t, &held)
	inside := clitest.Invocation{Env: maps.Clone(s.Env)} // a script that the command runs
	inside.Env["RINGRAFT_LOCK"], inside.Env["RINGRAFT_TOKEN"] = "l", held.Places[0].Token.String()
	inside.Run(t, "lock", "l", "--", "true").Check(t, console.ExitCondition, "", "runs under that lock already")
	inside.Run(t, "lock", "other", "--", "true").Check(t, 0, "", "")
	cancel() // as SIGTERM does
	if o := <-ended; o.Code != 128+15 {
		t.Errorf("after SIGTERM: %+v; want the signal to reach the command", o)
	}
	s.Run(t, "lock", "l", "--wait", "0s", "--", "true").Check(t, 0, "", "")
}

func TestACommandEndsWithItsLock(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	ended := heldLock(t.Context(), t, s, "--ttl", "3s")
	if o := s.Run(t, "lock", "break", "l"); o.Code != 0 || !strings.HasPrefix(o.Out, "taken from ann, token ") {
		t.Errorf("breaking the lock: %+v", o)
	}
	if o := <-ended; o.Code != console.ExitCondition || !strings.Contains(o.Err, `does not hold the lock "l"`) {
		t.Errorf("the command whose lock was broken: %+v", o)
	}
	s.Run(t, "lock", "break", "l").Check(t, console.ExitNotFound, "", "not found")
}

func TestACommandThatRunsOnce(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	s.Run(t, "once", "n", "--", "sh", "-c", "echo out; exit 3").Check(t, 3, "out\n", "")
	s.Run(t, "once", "m", "--", "sh", "-c", "echo $$").Check(t, 0, s.Run(t, "once", "m", "--", "sh", "-c", "echo $$").Out, "")
	s.Run(t, "once", "m", "--", "echo", "other").Check(t, console.ExitCondition, "", "another request")
}

// TestACommandThatWasEndedHasFailed, even if the cluster still has its lock.
func TestACommandThatWasEndedHasFailed(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	s.Disturb(op.CodeRenew, proxy.Fault{Err: &op.Error{Kind: op.KindFenced}})
	for _, verb := range []string{"lock", "once"} {
		s.Run(t, verb, "l", "--ttl", "3s", "--", "sleep", "1000").Check(t, console.ExitCondition, "", "was lost")
	}
}

// TestNoExitCodeSaysThatACommandDidNotRun if it did.
func TestNoExitCodeSaysThatACommandDidNotRun(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	s.Disturb(op.CodeRelease, proxy.Fault{Err: op.Unavailable("nobody leads")})
	s.Run(t, "lock", "l", "--", "true").Check(t, console.ExitDone, "", "unlocking")
	if o := s.Run(t, "once", "n", "--", "head", "-c", "17000000", "/dev/zero"); o.Code != console.ExitFailed || len(o.Out) != 17000000 {
		t.Errorf("too much output to store: exit code %d, %d bytes, %s", o.Code, len(o.Out), o.Err)
	}
}

func TestACommandMayLeaveAProcessBehind(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	const script = "echo out; echo warning >&2; sleep 2 &"
	s.Run(t, "once", "n", "--", "sh", "-c", script).Check(t, console.ExitDone, "out\n", "warning")
	s.Run(t, "once", "n", "--", "sh", "-c", script).Check(t, console.ExitDone, "out\n", "")
	s.Run(t, "queue", "push", "q", "job", "--attempts", "2")
	s.Run(t, "queue", "work", "q", "--until-empty", "--pause", "0s", "--", "sh", "-c", script).Check(t, console.ExitDone, "out\n", "warning")
}

func TestReserveLimitAndElect(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	var r struct{ Token json.Number }
	s.Run(t, "reserve", "seat", "-o", "json").Parse(t, &r)
	s.Run(t, "reserve", "other", "seat").Check(t, console.ExitCondition, "", "seat")
	s.Run(t, "reserve", "confirm", "seat", r.Token.String()).Check(t, 0, "", "")
	s.Cluster.Advance(time.Hour)
	s.Run(t, "reserve", "cancel", "seat", r.Token.String()).Check(t, 0, "", "")
	s.Run(t, "reserve", "cancel", "seat", r.Token.String()).Check(t, console.ExitCondition, "", "does not hold")

	s.Run(t, "limit", "mails", "2/1h").Check(t, 0, "1\n", "")
	s.Run(t, "limit", "mails", "2/1h", "--take", "2").Check(t, console.ExitCondition, "1\n", "try again in")
	s.Run(t, "limit", "mails", "2").Check(t, console.ExitUsage, "", "100/1m")

	s.Run(t, "elect", "show", "e").Check(t, console.ExitNotFound, "", "not found")
	s.Run(t, "elect", "e", "--candidate", "ann", "--", "sh", "-c", "exit 5").Check(t, 5, "", "")
}

func TestWatchPrintsChanges(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	s.Put(t, "", "a/1", "one")
	var first struct{ Cursor string }
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	printed := make(chan string, 100)
	out := clitest.WriterFunc(func(b []byte) (int, error) { printed <- string(b); return len(b), nil })
	con := &console.Console{Stdin: strings.NewReader(""), Stdout: out, Stderr: out, LookupEnv: func(name string) (string, bool) { v, ok := s.Env[name]; return v, ok }}
	ended := make(chan int)
	go func() { ended <- clitest.RunOn(ctx, con, []string{"ringraft", "watch", "a/", "-o", "json"}) }()
	var line string
	for line == "" { // until the watch has begun
		s.Put(t, "", "a/2", "two")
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
	s.Run(t, "watch", "a/", "--from", "x").Check(t, console.ExitUsage, "", "from: ")
	old := sealed.Seal("ringraft-cursor.", map[string]any{"c": s.Cluster.Map().Cluster, "a": []uint64{1, 0, 1, 2, 0, 1, 3, 0, 1, 4, 0, 1}})
	s.Run(t, "watch", "a/", "--from", old).Check(t, console.ExitFailed, "", "the events are gone")
}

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
			s, fifo := clitest.NewShell(t), filepath.Join(t.TempDir(), "fifo")
			s.Run(t, "queue", "push", "q", "job")
			if err := syscall.Mkfifo(fifo, 0o600); err != nil {
				t.Fatal(err)
			}
			var running sync.WaitGroup
			defer running.Wait()
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			script := `(` + test.trap + ` sleep 20 & exec >"$0"; wait; echo survived); true`
			running.Go(func() {
				clitest.Invocation{Env: s.Env}.RunIn(ctx, t, append(strings.Fields(test.args), "--", "sh", "-c", script, fifo)...)
			})
			child, err := os.Open(fifo) // waits for the child
			if err != nil {
				t.Fatal(err)
			}
			defer child.Close()
			if test.lost {
				s.Run(t, "lock", "break", "l")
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
	s := clitest.NewShell(t)
	const size = 16 * op.MaxValueLimit
	var before, after runtime.MemStats
	var messages strings.Builder
	printed := 0
	out := clitest.WriterFunc(func(b []byte) (int, error) { printed += len(b); return len(b), nil })
	con := &console.Console{Stdout: out, Stderr: &messages, LookupEnv: func(name string) (string, bool) { v, ok := s.Env[name]; return v, ok }}
	runtime.ReadMemStats(&before)
	code := clitest.RunOn(t.Context(), con, []string{"ringraft", "once", "n", "--", "head", "-c", strconv.Itoa(size), "/dev/zero"})
	runtime.ReadMemStats(&after)
	if used := after.TotalAlloc - before.TotalAlloc; code != console.ExitFailed || printed != size || used > size {
		t.Errorf("exit code %d, %d of %d bytes printed, %d allocated: %s", code, printed, size, used, &messages)
	}
}
