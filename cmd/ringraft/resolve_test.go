package main

import (
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/integration/testkit/proxy"
	"github.com/ringraft/ringraft/internal/op"
)

// losing runs a command while no answer to a write with the code comes through, and
// returns the command that its message tells to type.
func losing(t *testing.T, s *clitest.Shell, code op.Code, fault proxy.Fault, stdin string, args ...string) string {
	t.Helper()
	s.Disturb(code, fault)
	o := s.RunUntilSent(t, stdin, append(args, "--timeout", "300ms")...)
	s.Cluster.Intercept(nil)
	_, command, found := strings.Cut(strings.TrimSpace(o.Err), "ringraft: to ask for the outcome: ringraft ")
	if o.Code != console.ExitUnknown || !found {
		t.Fatalf("%q: exit code %d, messages %q; want %d and how to ask again", args, o.Code, o.Err, console.ExitUnknown)
	}
	return command
}

// TestResolveTellsTheFirstAnswer as the write's own command would have, and does nothing
// again: what was written since stays.
func TestResolveTellsTheFirstAnswer(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		code  op.Code
		stdin string
		args  string
		exit  int
		out   string
		says  string
	}{
		"set":                {op.CodeSet, "", "set k v", console.ExitDone, "version 2\n", ""},
		"unmet set":          {op.CodeSet, "", "set k v --if-absent", console.ExitCondition, "", `set "k": condition not met: the key has version 1`},
		"incr":               {op.CodeAdd, "", "incr k 5", console.ExitDone, "12\n", ""},
		"incr out of bounds": {op.CodeAdd, "", "incr k -8 --at-least 0", console.ExitCondition, "", "the sum would be beyond 0"},
		"del":                {op.CodeMDelete, "", "del k", console.ExitDone, "1\n", ""},
		"del on a condition": {op.CodeDelete, "", "del k --if-value 7", console.ExitDone, "1\n", ""},
		"expire":             {op.CodeExpire, "", "expire k 1h", console.ExitDone, "", ""},
		"expire of nothing":  {op.CodeExpire, "", "expire none 1h", console.ExitNotFound, "", "not found"},
		"limit":              {op.CodeTake, "", "limit l 5/1h", console.ExitDone, "4\n", ""},
		"redis":              {op.CodeElement, "", "redis rpush l a b", console.ExitDone, "2\n", ""},
		"txn": {op.CodeTxn, `{"if": [{"key": "k", "value": "7"}], "then": [{"add": {"key": "k", "delta": 1}}, {"get": {"key": "k"}}]}`, "txn", console.ExitDone,
			`{"met":true,"results":[{"key":"k","found":true,"version":2,"number":8},{"key":"k","value":"8","found":true,"version":2}]}` + "\n", ""},
		"unmet txn": {op.CodeTxn, `{"if": [{"key": "k", "absent": true, "show": true}], "then": []}`, "txn", console.ExitCondition,
			`{"met":false,"standing":[{"key":"k","value":"7","found":true,"version":1,"ttl_ms":null}]}` + "\n", "compares"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := clitest.NewShell(t)
			s.Put(t, "", "k", "7")
			again := strings.Fields(losing(t, s, tc.code, proxy.Fault{Cut: true}, tc.stdin, strings.Fields(tc.args)...))
			s.Put(t, "", "k", "later")
			for range 2 {
				s.Run(t, again...).Check(t, tc.exit, tc.out, tc.says)
			}
			s.Run(t, "get", "k").Check(t, console.ExitDone, "later", "")
		})
	}
}

// TestResolveDoesWhatNeverArrived: then the write is done now.
func TestResolveDoesWhatNeverArrived(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	again := losing(t, s, op.CodeSet, proxy.Fault{Err: op.UnknownOutcome("who knows")}, "", "set", "k", "v")
	s.Run(t, "get", "k").Check(t, console.ExitNotFound, "", "not found")
	s.Run(t, strings.Fields(again)...).Check(t, console.ExitDone, "version 1\n", "")
	s.Run(t, append(strings.Fields(again), "-o", "json")...).Check(t, console.ExitDone, `{"key":"k","version":1}`+"\n", "")
	s.Run(t, "get", "k").Check(t, console.ExitDone, "v", "")
}

// TestResolveReadsALongTicketFromAFile that the message names, since a command line
// would not hold it.
func TestResolveReadsALongTicketFromAFile(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	s := clitest.NewShell(t)
	value := strings.Repeat("v", 200_000)
	again := losing(t, s, op.CodeSet, proxy.Fault{Cut: true}, value, "set", "k", "-")
	path, found := strings.CutPrefix(again, "resolve - < ")
	if !found {
		t.Fatalf("the message says %q", again)
	}
	ticket, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if at, err := os.Stat(path); err != nil || at.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v; want a file for its owner alone", at.Mode(), err)
	}
	s.RunWith(t, string(ticket), "resolve", "-").Check(t, console.ExitDone, "version 1\n", "")
}

// TestResolveAfterTheSessionHasEnded: nobody can tell, so no ticket is offered again.
func TestResolveAfterTheSessionHasEnded(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	again := losing(t, s, op.CodeAdd, proxy.Fault{Cut: true}, "", "incr", "n")
	s.Cluster.Advance(4 * time.Minute)
	s.Run(t, strings.Fields(again)...).Check(t, console.ExitDone, "1\n", "")
	s.Cluster.Advance(time.Hour)
	o := s.Run(t, strings.Fields(again)...)
	if o.Code != console.ExitUnknown || strings.Contains(o.Err, client.TicketPrefix) {
		t.Errorf("exit code %d, messages %q; want %d and no ticket", o.Code, o.Err, console.ExitUnknown)
	}
	s.Run(t, "incr", "n").Check(t, console.ExitDone, "2\n", "")
}

// TestResolveOfATransactionOverGroups by ticket and by the id in the message.
func TestResolveOfATransactionOverGroups(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	var ask atomic.Bool
	s.Cluster.Intercept(func(_ string, req op.Request) *proxy.Fault {
		switch req.Op.Code() {
		case op.CodeTxn, op.CodeGetTxn, op.CodeAbortTxn:
			if !ask.Load() {
				return &proxy.Fault{Cut: true}
			}
		}
		return nil
	})
	o := s.RunUntilSent(t, `{"then": [{"set": {"key": "a", "value": "x"}}, {"set": {"key": "b", "value": "y"}}, {"set": {"key": "c", "value": "z"}}]}`, "txn", "--timeout", "300ms")
	ask.Store(true)
	_, id, _ := strings.Cut(o.Err, "of transaction ")
	id, _, _ = strings.Cut(id, ":")
	_, again, found := strings.Cut(strings.TrimSpace(o.Err), "to ask for the outcome: ringraft ")
	if o.Code != console.ExitUnknown || !found {
		t.Fatalf("exit code %d, messages %q", o.Code, o.Err)
	}
	s.Run(t, "resolve", id).Check(t, console.ExitDone, "committed\n", "")
	s.Run(t, "resolve", id, "-o", "json").Check(t, console.ExitDone, `{"id":"`+id+`","outcome":"committed"}`+"\n", "")
	s.Run(t, strings.Fields(again)...).Check(t, console.ExitDone, `{"met":true}`+"\n", "")
	s.Run(t, "resolve", "000-00000000000000000000000000000000").Check(t, console.ExitDone, "undecided\n", "")
}

func TestResolveRefuses(t *testing.T) {
	t.Parallel()
	s, other := clitest.NewShell(t), clitest.NewShell(t)
	again := strings.Fields(losing(t, s, op.CodeSet, proxy.Fault{Cut: true}, "", "set", "k", "v"))
	s.Run(t, "resolve").Check(t, console.ExitUsage, "", "takes TICKET")
	s.Run(t, "resolve", "nonsense").Check(t, console.ExitUsage, "", "neither a ticket")
	s.Run(t, "resolve", "-").Check(t, console.ExitUsage, "", "neither a ticket")
	s.Run(t, "resolve", "fff-0").Check(t, console.ExitUsage, "", "neither a ticket")
	s.Run(t, "resolve", again[1][:len(again[1])-1]).Check(t, console.ExitUsage, "", "ticket: is damaged")
	other.Run(t, again...).Check(t, console.ExitUsage, "", "ticket: is of cluster")
}

func TestResolvePrintsTheNamesOfEventsAndJobs(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	for code, verbs := range map[op.Code][2]string{op.CodeEmit: {"outbox emit o k v", "outbox read o"}, op.CodeElement: {"queue push q v", "queue jobs q"}} {
		o := s.Run(t, strings.Fields(losing(t, s, code, proxy.Fault{Cut: true}, "", strings.Fields(verbs[0])...))...)
		name, _, _ := strings.Cut(o.Out, "\n")
		if all := s.Run(t, strings.Fields(verbs[1])...).Out; o.Code != console.ExitDone || len(name) < 5 || !strings.Contains(all, name) {
			t.Errorf("%s: %+v; want the name in %q", verbs[0], o, all)
		}
	}
}
