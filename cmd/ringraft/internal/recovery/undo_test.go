package recovery

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/integration/testkit/testhash"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/server"
)

func TestThePlanSaysWhatEachChoiceLoses(t *testing.T) {
	t.Parallel()
	s := newArchivedShell(t, server.Config{Slots: testhash.Hash().String(), Groups: 2})
	s.send("rpush q:wait 1 2, hset q:1 data old, hset q:2 data old, set q:\xff 1, flushall, rpush q:wait 1, hset q:1 data new, set q:newer 1")
	preview := s.run("undo q: --to before-flush --missing-only --dry-run").Err
	for _, want := range []string{"created again since the flush: 2 keys\n  list    \"q:wait\"", "new contents, and 1 newer keys", "* --missing-only", "--into-db N"} {
		if !strings.Contains(preview, want) {
			t.Errorf("the plan lacks %q:\n%s", want, preview)
		}
	}
	var plan struct {
		Conflicts int
		Keys      []plannedKeyDocument
	}
	s.run("undo q: --to before-flush --dry-run -o json").Parse(t, &plan)
	var listed []string
	for _, k := range plan.Keys {
		key, _ := k.KeyBytes()
		listed = append(listed, fmt.Sprintf("%s %s %t", k.Action, key, k.Conflict))
	}
	slices.Sort(listed)
	if want := "[delete q:newer false restore q:2 false restore q:\xff false revert q:1 true revert q:wait true]"; fmt.Sprint(listed) != want || plan.Conflicts != 2 {
		t.Errorf("got %q with %d conflicts, want %q", listed, plan.Conflicts, want)
	}

	s.run("undo q: --to before-flush --into-db 9 --yes").Check(t, 0, "4 restored, 0 reverted, 0 deleted\n", "use --db 9 --to 2")
	s.run("undo q:2 --exact --to before-flush --yes").Check(t, 0, "1 restored, 0 reverted, 0 deleted\n", `key "q:2" in database 0`)
	s.run("undo q: --to before-flush --missing-only --yes").Check(t, 0, "1 restored, 0 reverted, 0 deleted\n", "2 keys exist again")
	s.send("select 9, lpop q:wait")
	s.run("undo q: --to before-flush --into-db 9 --yes").Check(t, console.ExitCondition, "", "choose an empty database")
	s.run("undo q: --to before-flush --into-db 0").Check(t, console.ExitUsage, "", "own database")
	s.run("undo q: --to before-flush --into-db 1024").Check(t, console.ExitUsage, "", "--into-db")
	s.run("undo --all --to before-flush --into-db 3").Check(t, console.ExitUsage, "", "one database")
	s.run("undo --db 0 --exact --to before-flush").Check(t, console.ExitUsage, "", "name of a key")
}

func TestUndoBringsMarkersBackButNoReleasedLock(t *testing.T) {
	t.Parallel()
	for _, pageByPage := range []bool{false, true} {
		s := newArchivedShell(t, server.Config{Slots: testhash.Hash().String(), Groups: 2})
		if pageByPage { // so flushes a user who may not write all keys
			s.send("acl setuser default on >admin-password ~* &* +@all, auth admin-password, acl setuser app on >a-long-password ~k:* +@all, auth app a-long-password")
			s.Env["RINGRAFT_USER"] = "default"
			s.Env["RINGRAFT_SECRET"] = "admin-password"
		}
		s.send("set k:order 1 nx ex 900, set k:cron 1 nx ex 900, set k:report 6f1c1a0e3b9d nx ex 900, multi, incr k:failed, expire k:failed 900, exec")
		s.send("flushall")
		var past undoDocument
		s.run("undo k: --to before-flush --yes -o json").Parse(t, &past)
		s.wantValues("k:order k:failed k:report", "1,1,")
		if past.Withheld != 1 {
			t.Errorf("page by page %t: got %+v, want one withheld key", pageByPage, past)
		}

		s.send("del k:cron")
		s.run("undo k: --to before-flush --yes").Check(t, 0, "nothing was changed\n", "2 absent keys that may be released locks")
		s.run("undo k:cron --to before-flush --yes --with-locks").Check(t, 0, "1 restored, 0 reverted, 0 deleted\n", "restore point")
	}
}

func TestHistoryShowsTheChangedElements(t *testing.T) {
	t.Parallel()
	s := newArchivedShell(t, server.Config{Slots: testhash.Hash().String(), Groups: 1})
	s.run("history prices") // it waits until the archive has begun
	for i := range 300 {
		s.send(fmt.Sprint("hset prices item", i, " 100"))
	}
	long := strings.Repeat("x", 100)
	s.send("hset prices item40 mistake, hdel prices item7, hset prices note " + long + "a, hset prices note " + long + "b, hset prices raw \xff")
	s.send("multi, hset prices item1 5, expire prices 900, exec")
	s.send("zadd rank 1 ann, zadd rank 2 ann, rpush jobs a b, lpop jobs, xadd log 1-1 f v, xadd log 2-1 f \x1b[2J")
	wantOutput(t, s.run("history prices"), 0,
		`hash of 300: changed "item40" from "100" to "mistake"`, `hash of 299: removed "item7"="100"`, `xxa" to …"xx`, `changed "item1" from "100" to "5"`)
	wantOutput(t, s.run("history prices -o json"), 0,
		`"length":300,"changed":1,"changes":[{"of":"element","old":["item40","100"],"new":["item40","mistake"]}]`, `"new_base64":["cmF3","/w=="]`)
	wantOutput(t, s.run("history rank"), 0, `zset of 1: changed "ann" from 1 to 2`)
	wantOutput(t, s.run("history jobs"), 0, `list of 1: removed [0]="a"`)
	wantOutput(t, s.run("history log"), 0, `stream of 2: added 2-1 "f"="\x1b[2J"`)
}

func TestOnlyNodesOnThisMachineBoundTheMemory(t *testing.T) {
	t.Parallel()
	m := placement.Map{Nodes: []placement.Node{{ID: "n1", Native: "127.0.0.1:1"}, {ID: "n2", Native: "192.0.2.77:1"}, {ID: "n3", Native: "[::1]:1"}}}
	nodes := []clusterop.NodeStatus{{Node: "n1", ProcessMemory: 512, RSS: 400}, {Node: "n2", ProcessMemory: 512, RSS: 500}, {Node: "n3", RSS: 100}}
	if got, want := freeBeside(localNodes(t.Context(), m, nodes), 12), (freeMemory{100, "100 B are free beside n1"}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestAnAmbiguousHourIsAskedFor(t *testing.T) {
	t.Parallel()
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	first := time.Date(2026, 10, 25, 0, 30, 0, 0, time.UTC).In(berlin)
	for _, test := range []struct {
		input string
		yes   bool
		want  int64
	}{
		{"1\nyes\n", false, first.UnixMilli()}, {"2\nyes\n", false, first.Add(time.Hour).UnixMilli()}, {"", false, 0}, {"3\n", false, 0}, {"1\n", true, 0},
	} {
		flags := flag.NewFlagSet("undo", flag.ContinueOnError)
		flags.String("to", "02:30", "")
		flags.Bool("yes", test.yes, "")
		var messages bytes.Buffer
		cmd := &console.Invocation{Console: &console.Console{Stdin: strings.NewReader(test.input), Stderr: &messages}}
		cmd.CLI = cli.NewContext(nil, flags, &cli.Context{Context: context.Background()})
		when, err := askWhen(cmd, "to", first.Add(3*time.Hour))
		switch {
		case when.Time != test.want:
			t.Errorf("%+v: got %d, %v", test, when.Time, err)
		case test.want == 0 && !strings.Contains(fmt.Sprint(err), "write 2026-10-25T02:30:00.000+02:00 or 2026-10-25T02:30:00.000+01:00"):
			t.Errorf("%+v: got %v, want both times", test, err)
		case test.want != 0 && (cmd.Ask(t.Context(), "", "yes") != nil || !strings.Contains(messages.String(), "(CEST), 3h0m0s ago")):
			t.Errorf("%+v: the next answer is lost, or the question is not %q", test, messages.String())
		}
	}
}
