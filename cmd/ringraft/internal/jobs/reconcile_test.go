package jobs

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
)

func TestReconcile(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	for key, value := range map[string]string{
		"pay/1": `{"amount":"12.50","customer":7}`, "pay/2": `{"amount":3}`, "pay/3": `{"amount":4}`, "other": "x",
	} {
		s.Put(t, "", key, value)
	}
	file := filepath.Join(t.TempDir(), "settled.csv")
	if err := os.WriteFile(file, []byte("id;gross\n1;12.5\n2;3.10\n4;5\n4;5\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	flags := []string{"reconcile", "pay/", "--with", file, "--separator", ";", "--key-column", "id", "--fields", "gross=amount"}
	o := s.Run(t, flags...)
	lines := strings.Split(strings.TrimSpace(o.Out), "\n")
	slices.Sort(lines)
	want := []string{
		`different` + "\t" + `pay/2` + "\t" + `{"amount":"3"}` + "\t" + `{"amount":"3.1"}`,
		`missing here` + "\t" + `pay/4` + "\t-\t" + `{"amount":"5"}`,
		`missing there` + "\t" + `pay/3` + "\t" + `{"amount":"4"}` + "\t-",
		`repeated` + "\t" + `pay/4` + "\t-\t" + `{"amount":"5"}`,
	}
	if o.Code != console.ExitCondition || !slices.Equal(lines, want) || !strings.Contains(o.Err, "differences: 4; records here: 3, there: 4") {
		t.Errorf("exit code %d, messages %q, output\n%s\nwant\n%s", o.Code, o.Err, strings.Join(lines, "\n"), strings.Join(want, "\n"))
	}
	s.Run(t, append([]string{"redis", "rpush", "log"}, slices.Repeat([]string{"x"}, 1500)...)...).Check(t, console.ExitDone, "1500\n", "") // two lines
	list := s.Run(t, "export").Out
	s.RunWith(t, list, "reconcile", "log", "--with", "-", "--whole-keys", "--keys-only").Check(t, console.ExitDone, "", "differences: 0; records here: 1, there: 1")
	s.RunWith(t, list, "reconcile", "pay/", "--with", "-", "--format", "jsonl", "--whole-keys").Check(t, console.ExitDone, "", "differences: 0; records here: 3, there: 3")
	s.Put(t, "", "pay/2", "\xff")
	s.RunWith(t, list, "reconcile", "pay/", "--with", "-", "--format", "jsonl", "--whole-keys", "-o", "json").
		Check(t, console.ExitCondition, `{"kind":"different","key":"pay/2","here":{"value_base64":"/w=="},"there":{"value":"{\"amount\":3}"}}`+"\n", "differences: 1")
	s.RunWith(t, "key\n1\n2\n", "reconcile", "pay/", "--with", "-", "--format", "csv", "--keys-only").Check(t, console.ExitCondition, "missing there\tpay/3\t-\t-\n", "differences: 1")
	s.RunWith(t, "id\n1\n", "reconcile", "pay/", "--with", "-", "--format", "csv").Check(t, console.ExitUsage, "", `has no column "key"`)

	flags = append(flags, "--queue", "differences", "--run", "settled", "--owner", "ann")
	if o := s.Run(t, flags...); o.Code != console.ExitCondition || !strings.Contains(o.Err, "new jobs: 4") {
		t.Errorf("exit code %d, %s", o.Code, o.Err)
	}
	if o := s.Run(t, flags...); o.Code != console.ExitCondition || strings.Contains(o.Err, "new jobs") {
		t.Errorf("the same differences again: exit code %d, %s", o.Code, o.Err)
	}
	if o := s.Run(t, "queue", "jobs", "differences", "-o", "json"); !strings.Contains(o.Out, "settled/pay/3") || !strings.Contains(o.Out, "ann") {
		t.Errorf("the jobs are %s", o.Out)
	}
}
