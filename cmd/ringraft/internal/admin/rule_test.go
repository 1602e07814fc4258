package admin

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/rule"
)

// listedRules waits until the counts are complete.
func listedRules(t *testing.T, s *clitest.Shell) (all []ruleDocument) {
	t.Helper()
	o := s.Run(t, "rule", "list", "-o", "json")
	for strings.Contains(o.Err, "incomplete") {
		o = s.Run(t, "rule", "list", "-o", "json")
	}
	for line := range strings.Lines(o.Out) {
		var doc ruleDocument
		if err := json.Unmarshal([]byte(line), &doc); err != nil {
			t.Fatal(err)
		}
		all = append(all, doc)
	}
	return all
}

func importKilos(t *testing.T, s *clitest.Shell, prefix string, n int) {
	t.Helper()
	var records strings.Builder
	for i := range n {
		fmt.Fprintf(&records, "{\"key\":\"%s%d\",\"value\":\"%01000d\"}\n", prefix, i, i)
	}
	if o := s.RunWith(t, records.String(), "import", "-", "--may-evict"); o.Code != console.ExitDone {
		t.Fatalf("import: %+v", o)
	}
}

func TestRulesThatWouldEvictNeedForce(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	importKilos(t, s, "cache:page:", 2000)
	for line, want := range map[string]string{
		"cache: --evict lru --max-bytes 1MiB": "evicted at once", "cache: --evict never --max-bytes 1MiB": "would fail at once",
		"cache: --evict fifo": "not a policy", "cache: --max-bytes 1PiB": "above the cluster's memory", "cache: --max-bytes much": "not a size",
		"cache:* --no-flush": "not a pattern", "--db 1024": "between 0 and 1023", "--no-flush": "name a PREFIX",
	} {
		s.Run(t, strings.Fields("rule set "+line)...).Check(t, console.ExitUsage, "", want)
	}
	s.Run(t, "rule", "remove", "cache:").Check(t, console.ExitNotFound, "", "cache:")
	s.Run(t, "rule", "set", "cache:page:", "--no-flush").Check(t, console.ExitDone, "", "no flush")
	s.Run(t, "rule", "set", "cache:page:", "--evict", "never").Check(t, console.ExitDone, "", "noeviction, no flush")
	s.Run(t, "rule", "set", "cache:", "--evict", "lru", "--max-bytes", "1MiB").Check(t, console.ExitDone, "", "quota 1MiB")
	s.Run(t, "rule", "remove", "cache:page:").Check(t, console.ExitUsage, "", "evicted at once")
	s.Run(t, "get", "cache:page:1")
	s.Run(t, "get", "cache:other")
	if got := listedRules(t, s); len(got) != 3 || got[0].Keys != 0 || got[0].Misses != 1 || got[1].Keys != 2000 || got[1].Hits != 1 {
		t.Fatalf("got %+v, want all keys under the longer prefix", got)
	}
	s.Run(t, "rule", "remove", "cache:page:", "--force").Check(t, console.ExitDone, "", "")
	got := listedRules(t, s)[0]
	for got.Bytes > 1<<20 {
		got = listedRules(t, s)[0]
	}
	if got.Keys < 960 || got.Keys+int64(got.Evicted) != 2000 {
		t.Errorf("got %+v, want a full quota, and the other keys evicted", got)
	}
}

func TestALongerRuleKeepsTheProtectionsThatItDoesNotName(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	s.Run(t, strings.Fields("rule set job: --evict never --no-flush --no-redelivery --max-bytes 2MiB")...)
	for line, want := range map[string]string{
		"job:a: --compress":                   "noeviction, no flush, no redelivery, compress\nit keeps the protections",
		"job:b: --evict lru --no-flush=false": "allkeys-lru, no redelivery\nit keeps the protections",
		"job:c: --evict default":              "the cluster's policy, no flush",
		"--db 1 job:d: --compress":            "the cluster's policy, compress",
	} {
		s.Run(t, strings.Fields("rule set "+line)...).Check(t, console.ExitDone, "", want)
	}
}

func TestRulesSurviveSplitsAndRestores(t *testing.T) {
	t.Parallel()
	s, other, file := clitest.NewDirectShell(t), clitest.NewShell(t), filepath.Join(t.TempDir(), "backup")
	s.Run(t, "rule", "set", "--db", "3", "--evict", "lru", "--max-bytes", "4MiB", "--no-flush").Check(t, console.ExitDone, "", "@db3:")
	s.Run(t, "cluster", "config", "set", "maxmemory-policy", "noeviction")
	importKilos(t, s, "@db3:", 3000) // over half of the quota, so that a split could evict
	want := listedRules(t, s)
	for _, line := range []string{"cluster groups 5", "cluster watch --until-settled", "snapshot save " + file} {
		if o := s.Run(t, strings.Fields(line)...); o.Code != console.ExitDone {
			t.Fatalf("%s: %+v", line, o)
		}
	}
	other.Run(t, "snapshot", "restore", file).Check(t, console.ExitDone, "3000 records restored\nsettings restored: maxmemory-policy noeviction\nrules restored: \"@db3:\"\n", "")
	if got := listedRules(t, other); len(got) != 2 || got[0] != want[0] || got[1].Evict != "noeviction" {
		t.Errorf("got %+v, want %+v", got, want)
	}
	got := want[0]
	const full = 4000 << 10
	for round := 0; round < 3 && got.Bytes < full; round++ { // a group whose share grows after its last write has room again
		importKilos(t, s, fmt.Sprint("@db3:more", round, ":"), 3000)
		got = listedRules(t, s)[0]
		for got.Bytes > 4<<20 { // until the groups have their new shares
			got = listedRules(t, s)[0]
		}
	}
	if got.Bytes < full {
		t.Errorf("got %+v after the splits, want a full quota", got)
	}
}

func TestNoRedeliveryLastsUntilItIsLifted(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	for _, step := range []struct {
		flag string
		want bool
	}{{"--no-redelivery", true}, {"--no-flush", true}, {"--no-redelivery=false", false}} {
		o := s.Run(t, "rule", "set", "codes:", step.flag)
		got := listedRules(t, s)[0].NoRedelivery
		if o.Code != console.ExitDone || got != step.want {
			t.Errorf("%s: %+v, and no_redelivery is %v, want %v", step.flag, o, got, step.want)
		}
	}
}

func TestCompressIsListedForTheRuleAndTheSetting(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	for _, step := range []struct {
		line, note   string
		rule, others bool
	}{
		{"rule set cache: --compress", "compress", true, false},
		{"rule set cache: --no-flush", "compress", true, false},
		{"cluster config set compress on", "", true, true},
		{"rule set cache: --compress=false", "still covers", true, true},
		{"cluster config set compress off", "", false, false},
	} {
		o := s.Run(t, strings.Fields(step.line)...)
		got := listedRules(t, s)
		if o.Code != console.ExitDone || !strings.Contains(o.Err, step.note) || got[0].Compress != step.rule || got[1].Compress != step.others {
			t.Errorf("%s: %+v, and the rules are %+v", step.line, o, got)
		}
	}
}

func TestTheRatioIsListedWhileKeysAreCompressed(t *testing.T) {
	t.Parallel()
	for want, status := range map[string]rule.Status{
		"\tno\t-":    {Usage: rule.Usage{Bytes: 100}},
		"\tyes\t1.0": {Rule: rule.Rule{Compress: true}},
		"\tno\t3.5":  {Usage: rule.Usage{Bytes: 100, Saved: 250}},
	} {
		if got := ruleRow(status); !strings.HasSuffix(got, want) {
			t.Errorf("row = %q, want it to end in %q", got, want)
		}
	}
}

func TestRulesOfHighDatabasesAreListedByNumber(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	for _, db := range []string{"100", "20"} {
		s.Run(t, "rule", "set", "--db", db, "--evict", "lru").Check(t, console.ExitDone, "", "cannot select database "+db)
	}
	importKilos(t, s, "@db20:", 1)
	s.Run(t, "set", string(database.Key(100, []byte("k"))), "v")
	got := listedRules(t, s)
	if len(got) != 3 || got[0].Database != 20 || got[0].Keys != 0 || got[1].Keys != 1 || got[2].Keys != 1 {
		t.Errorf("got %+v, want a key in database 100, and one without a rule", got)
	}
	if table := s.Run(t, "rule", "list").Out; !strings.Contains(table, "\n(database 20) ") {
		t.Errorf("the table lacks database 20:\n%s", table)
	}
}
