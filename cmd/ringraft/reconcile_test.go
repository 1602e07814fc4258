package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestReconcile(t *testing.T) {
	t.Parallel()
	s := newShell(t)
	for key, value := range map[string]string{
		"pay/1": `{"amount":"12.50","customer":7}`, "pay/2": `{"amount":3}`, "pay/3": `{"amount":4}`, "other": "x",
	} {
		s.put(t, "", key, value)
	}
	file := filepath.Join(t.TempDir(), "settled.csv")
	if err := os.WriteFile(file, []byte("id;gross\n1;12.5\n2;3.10\n4;5\n4;5\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	flags := []string{"reconcile", "pay/", "--with", file, "--separator", ";", "--id", "id", "--fields", "gross=amount"}
	o := s.run(t, flags...)
	lines := strings.Split(strings.TrimSpace(o.out), "\n")
	slices.Sort(lines)
	want := []string{
		`different` + "\t" + `pay/2` + "\t" + `{"amount":"3"}` + "\t" + `{"amount":"3.1"}`,
		`missing here` + "\t" + `pay/4` + "\t-\t" + `{"amount":"5"}`,
		`missing there` + "\t" + `pay/3` + "\t" + `{"amount":"4"}` + "\t-",
		`repeated` + "\t" + `pay/4` + "\t-\t" + `{"amount":"5"}`,
	}
	if o.code != exitCondition || !slices.Equal(lines, want) || !strings.Contains(o.err, "differences: 4; records here: 3, there: 4") {
		t.Errorf("exit code %d, messages %q, output\n%s\nwant\n%s", o.code, o.err, strings.Join(lines, "\n"), strings.Join(want, "\n"))
	}
	s.run(t, append([]string{"redis", "rpush", "log"}, slices.Repeat([]string{"x"}, 1500)...)...).check(t, exitDone, "1500\n", "") // two lines
	list := s.run(t, "export").out
	s.runWith(t, list, "reconcile", "log", "--with", "-", "--whole-keys", "--keys-only").check(t, exitDone, "", "differences: 0; records here: 1, there: 1")
	s.runWith(t, list, "reconcile", "pay/", "--with", "-", "--format", "jsonl", "--whole-keys").check(t, exitDone, "", "differences: 0; records here: 3, there: 3")
	s.put(t, "", "pay/2", "\xff")
	s.runWith(t, list, "reconcile", "pay/", "--with", "-", "--format", "jsonl", "--whole-keys", "-o", "json").
		check(t, exitCondition, `{"kind":"different","key":"pay/2","here":{"value_base64":"/w=="},"there":{"value":"{\"amount\":3}"}}`+"\n", "differences: 1")
	s.runWith(t, "key\n1\n2\n", "reconcile", "pay/", "--with", "-", "--format", "csv", "--keys-only").check(t, exitCondition, "missing there\tpay/3\t-\t-\n", "differences: 1")
	s.runWith(t, "id\n1\n", "reconcile", "pay/", "--with", "-", "--format", "csv").check(t, exitUsage, "", `has no column "key"`)

	flags = append(flags, "--queue", "differences", "--run", "settled", "--owner", "ann")
	if o := s.run(t, flags...); o.code != exitCondition || !strings.Contains(o.err, "new jobs: 4") {
		t.Errorf("exit code %d, %s", o.code, o.err)
	}
	if o := s.run(t, flags...); o.code != exitCondition || strings.Contains(o.err, "new jobs") {
		t.Errorf("the same differences again: exit code %d, %s", o.code, o.err)
	}
	if o := s.run(t, "queue", "jobs", "differences", "-o", "json"); !strings.Contains(o.out, "settled/pay/3") || !strings.Contains(o.out, "ann") {
		t.Errorf("the jobs are %s", o.out)
	}
}
