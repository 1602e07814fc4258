package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
)

func TestCompletion(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, before, cursor, has, hasNot string }{
		{"verbs", "", "", "cluster\n", "--"},
		{"verbs below a verb", "cluster", "", "transfer\n", "cluster\n"},
		{"verbs to get help on", "help", "", "cluster\n", "--"},
		{"verbs below a verb to get help on", "help cluster", "st", "status\n", "cluster\n"},
		{"nothing that is known about keys", "get", "", "", "\n"},
		{"flags", "get", "-", "--read\n", "--ttl\n"},
		{"flags behind two dashes", "get k", "--", "--read\n", "--ttl\n"},
		{"flags behind arguments", "set k v", "--t", "--ttl\n", "--read\n"},
		{"flags of all clients before the verb", "", "-", "--endpoints\n", "--read\n"},
		{"values of a flag", "get k --read", "", "linearizable\n", "--"},
		{"values of a flag before the verb", "-o", "", "json\n", "get\n"},
		{"settings", "cluster config set", "", "durability\n", "disk\n"},
		{"values of a setting", "cluster config set durability", "", "disk\n", "lru\n"},
		{"words of the usage", "expire k", "", "never\n", "TIME"},
		{"no verbs behind an argument", "lock mine", "", "", "\n"},
		{"no hidden flags", "server", "-", "--native\n", "--stop-with-stdin\n"},
		{"nothing after nonsense", "get --no-such-flag k", "-", "", "\n"},
		{"no flags once they have ended", "get --", "-", "", "\n"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			words := append(strings.Fields(c.before), c.cursor)
			o := clitest.Invocation{}.Run(t, append([]string{console.CompletionFlag}, words...)...)
			if o.Code != console.ExitDone || !strings.Contains(o.Out, c.has) || strings.Contains(o.Out, c.hasNot) {
				t.Errorf("exit code %d, completions %q; want %q and not %q", o.Code, o.Out, c.has, c.hasNot)
			}
		})
	}
}

// TestCompletionRunsNothing: whatever stands on the line that a shell completes.
func TestCompletionRunsNothing(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	s.Put(t, "", "k", "v")
	for _, line := range [][]string{
		{"set", "k", "--", ""}, {"set", "k", "w", "--", "--"}, {"del", "--", "k", ""}, {"del", "k", "--"}, {"incr", "k"},
	} {
		s.Run(t, append([]string{console.CompletionFlag}, line...)...)
	}
	s.Run(t, "get", "k", "-o", "json").Check(t, console.ExitDone, `{"key":"k","value":"v","version":1,"ttl_ms":null}`+"\n", "")
}

func TestCompletionFlagIsAValueAfterDashes(t *testing.T) {
	t.Parallel()
	s := clitest.NewShell(t)
	s.Put(t, "", "k", "--", console.CompletionFlag)
	s.Run(t, "get", "k").Check(t, console.ExitDone, console.CompletionFlag, "")
}

// TestBashCompletes sources the script into a real shell, with this test program as
// ringraft, and presses the key.
func TestBashCompletes(t *testing.T) {
	t.Parallel()
	bash, err := exec.LookPath("bash")
	if err != nil {
		t.Skip("needs bash")
	}
	dir := t.TempDir()
	if err := os.Symlink(testProgram(t), filepath.Join(dir, "ringraft")); err != nil {
		t.Fatal(err)
	}
	for line, want := range map[string]string{
		"":               "",
		"cl":             "cluster",
		"cluster config": "config",
		"get k --":       "--read --session-token --key-base64 --endpoints --certs --user --zone --timeout --output --help",
		"set k v --tt":   "--ttl",
		"get k -- --":    "",
	} {
		script := console.BashCompletion + `COMP_WORDS=(ringraft "$@"); COMP_CWORD=$#; _ringraft; echo "${COMPREPLY[*]}"`
		cmd := exec.Command(bash, append([]string{"-c", script, "bash"}, strings.Fields(line)...)...)
		cmd.Env = append(os.Environ(), "PATH="+dir+string(os.PathListSeparator)+os.Getenv("PATH"))
		out, err := cmd.CombinedOutput()
		if got := strings.TrimSpace(string(out)); err != nil || got != want {
			t.Errorf("%q completes to %q, %v; want %q", line, got, err, want)
		}
	}
}

func testProgram(t *testing.T) string {
	t.Helper()
	path, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

func TestVersionAndCompletion(t *testing.T) {
	t.Parallel()
	o := clitest.Invocation{}.Run(t, "version")
	if o.Code != console.ExitDone || !strings.HasPrefix(o.Out, "ringraft ") {
		t.Errorf("version: exit code %d, output %q", o.Code, o.Out)
	}
	clitest.Invocation{}.Run(t, "--version").Check(t, console.ExitDone, o.Out, "")
	var doc map[string]string
	clitest.Invocation{}.Run(t, "version", "-o", "json").Parse(t, &doc)
	if doc["version"] == "" || doc["go"] == "" {
		t.Errorf("version in JSON: %v", doc)
	}
	for _, name := range []string{"bash", "zsh", "fish"} {
		o := clitest.Invocation{}.Run(t, "completion", name)
		if o.Code != console.ExitDone || !strings.Contains(o.Out, console.CompletionFlag) {
			t.Errorf("completion %s: exit code %d, output %q", name, o.Code, o.Out)
		}
	}
}
