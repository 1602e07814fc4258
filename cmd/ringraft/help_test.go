package main

import (
	"flag"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/clitest"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
)

// allCommands yields each command with the words that call it, without the program's name.
func allCommands() iter.Seq2[string, *cli.Command] {
	return func(yield func(string, *cli.Command) bool) {
		var walk func(name string, cmd *cli.Command) bool
		walk = func(name string, cmd *cli.Command) bool {
			more := yield(name, cmd)
			for _, sub := range cmd.Subcommands {
				more = more && walk(strings.TrimSpace(name+" "+sub.Name), sub)
			}
			return more
		}
		walk("", console.RootCommand((&console.Console{Commands: commands}).App()))
	}
}

func TestHelpFitsATerminalAndLosesNothing(t *testing.T) {
	t.Parallel()
	bare := func(text string) string { return strings.Join(strings.Fields(text), "") }
	for name, cmd := range allCommands() {
		help := clitest.Invocation{}.Run(t, strings.Fields(name+" --help")...).Out
		if !strings.Contains(bare(help), bare(cmd.Description)) || !strings.Contains(bare(help), bare(cmd.Usage)) {
			t.Errorf("the help of %q lacks a part of its text:\n%s", name, help)
		}
		for line := range strings.SplitSeq(help, "\n") {
			if n := utf8.RuneCountInString(line); n > 80 {
				t.Errorf("%s: %d columns: %s", name, n, line)
			}
		}
	}
}

func TestHelpBeginsWithRedisAndHowToStart(t *testing.T) {
	t.Parallel()
	help := clitest.Invocation{}.Run(t, "--help").Out
	if first, _, _ := strings.Cut(help, "\n"); !strings.Contains(first, "Redis") {
		t.Errorf("the first line does not name Redis: %s", first)
	}
	listed := regexp.MustCompile(`(?m)^  ([a-z-]+)  `).FindAllStringSubmatch(help, 2)
	if len(listed) != 2 || listed[0][1] != "server" || listed[1][1] != "dev" {
		t.Errorf("the first commands are %q, want server and dev", listed)
	}
}

func TestHelpWinsOverTheRestOfTheLine(t *testing.T) {
	t.Parallel()
	if o := (clitest.Invocation{}).Run(t, "set", "--ttl", "1s", "k", "--help"); o.Code != console.ExitDone || !strings.HasPrefix(o.Out, "ringraft set: ") {
		t.Errorf("exit code %d:\n%s", o.Code, o.Out)
	}
}

func TestHelpShowsEachDefaultOnce(t *testing.T) {
	t.Parallel()
	for name, cmd := range allCommands() {
		for _, f := range cmd.Flags {
			if line := f.String(); strings.Count(line, "default") > 1 || strings.Contains(line, "(default: )") {
				t.Errorf("%s: %s", name, line)
			}
		}
	}
}

// TestAllHelpHasOneForm: the summary is one line, an example follows, and durations are written as people write them.
func TestAllHelpHasOneForm(t *testing.T) {
	t.Parallel()
	for name, cmd := range allCommands() {
		help := clitest.Invocation{}.Run(t, strings.Fields(name+" --help")...).Out
		if first, _, _ := strings.Cut(help, "\n"); !strings.HasSuffix(first, cmd.Usage) {
			t.Errorf("the summary of %q needs two lines", name)
		}
		if name != "" && !strings.Contains(help, "\nExamples:\n") {
			t.Errorf("the help of %q has no examples", name)
		}
		if long := regexp.MustCompile(`\w+m0s`).FindString(help); long != "" {
			t.Errorf("the help of %q has the duration %s", name, long)
		}
	}
}

// TestAFlagTakesTheSameInAllCommands leaves out bench and cluster plan. Their flags describe a load, such as --reads 90%.
func TestAFlagTakesTheSameInAllCommands(t *testing.T) {
	t.Parallel()
	first := map[string]string{}
	for name, cmd := range allCommands() {
		for _, f := range cmd.Flags {
			form, _, _ := console.DescribeFlag(f)
			switch flag := f.Names()[0]; {
			case name == "bench", name == "cluster plan", flag == "to": // --to is always where something goes
			case first[flag] == "":
				first[flag] = form
			case first[flag] != form:
				t.Errorf("%s has %s, another command has %s", name, form, first[flag])
			}
		}
	}
}

// shownCommand matches a command line in a text, up to where the shell or the sentence takes over.
var shownCommand = regexp.MustCompile("(?m)(?:^ *|[`(]|[$|&] )ringraft ([a-z-][^`|&;#<>)\\n]*)")

// TestShownCommandsExist parses each command line in help and documents. It finds commands and flags that were renamed.
func TestShownCommandsExist(t *testing.T) {
	t.Parallel()
	texts := map[string]string{}
	for name, cmd := range allCommands() {
		texts["help of "+name] = cmd.Description
	}
	for _, pattern := range []string{"../../*.md", "../../docs/*.md", "../../docs/reference/*.md", "../../docs/internals/*.md", "../../docs/native/*.md", "../../docs/native/recipes/*.md"} {
		files, _ := filepath.Glob(pattern)
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			texts[file] = string(text)
		}
	}
	delete(texts, "../../docs/reference/commands.md") // generated from the help, which is checked itself
	app, lines := (&console.Console{Commands: commands}).App(), 0
	for place, text := range texts {
		for _, found := range shownCommand.FindAllStringSubmatch(strings.ReplaceAll(text, "\\\n", ""), -1) {
			lines++
			_, err := console.Arrange(app, strings.Fields("ringraft "+strings.TrimRight(found[1], ". …")))
			if err != nil && !strings.Contains(err.Error(), "needs a value") { // a sentence may name a flag alone
				t.Errorf("%s: %s: %v", place, found[1], err)
			}
		}
	}
	if lines < 200 {
		t.Errorf("found only %d command lines", lines)
	}
}

var updateFlag = flag.Bool("update", false, "regenerate docs/reference/commands.md")

const referenceIntro = `# Commands

<!-- Generated from the help: go test ./cmd/ringraft -run CommandReference -update -->

This page has the help of every command. Commands that connect to a cluster also take the [client flags](#client-flags).
`

func TestCommandReferenceIsCurrent(t *testing.T) {
	t.Parallel()
	const file = "../../docs/reference/commands.md"
	want := commandReference(t)
	if *updateFlag {
		if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != want {
		t.Error("docs/reference/commands.md differs from the help: go test ./cmd/ringraft -run CommandReference -update")
	}
}

// commandReference renders the help as Markdown. It prints the client flags once, except for commands with other defaults.
func commandReference(t *testing.T) string {
	const clientHeading = "\nClient flags:\n"
	help := func(name string) string { return clitest.Invocation{}.Run(t, strings.Fields(name+" --help")...).Out }
	_, clientFlags, found := strings.Cut(help("get"), clientHeading)
	if !found {
		t.Fatalf("the help of get lacks the heading %q", clientHeading)
	}
	var page strings.Builder
	section := func(level int, title, text string) {
		fmt.Fprintf(&page, "\n%s %s\n\n```text\n%s```\n", strings.Repeat("#", level), title, text)
	}
	for name, cmd := range allCommands() {
		if name == "" {
			page.WriteString(referenceIntro + commandIndex(cmd.Subcommands))
			section(2, "Output and exit codes", console.Reflow(cmd.Description))
			section(2, "Client flags", clientFlags)
			continue
		}
		section(1+len(strings.Fields(name)), name, strings.TrimSuffix(help(name), clientHeading+clientFlags))
	}
	return page.String()
}

// commandIndex lists links to the commands, with a line per category.
func commandIndex(commands []*cli.Command) string {
	var index strings.Builder
	for i, cmd := range commands {
		if i == 0 || cmd.Category != commands[i-1].Category {
			fmt.Fprintf(&index, "\n- **%s:** ", cmd.Category)
		} else {
			index.WriteString(", ")
		}
		fmt.Fprintf(&index, "[%s](#%[1]s)", cmd.Name)
	}
	return index.String() + "\n"
}

func TestManualPages(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "man1")
	clitest.Invocation{}.Run(t, "man", dir).Check(t, console.ExitDone, "", "")
	for page, want := range map[string][]string{
		"ringraft.1":                {`.BR ringraft\-cluster (1)`, "\n  7  the cluster needs attention\n.fi\n"},
		"ringraft-set.1":            {"\nKEY [VALUE] [OPTIONS]\n", ".nf\n  ringraft set greeting hello", ".B \\-\\-ttl TIME\nremove the key"},
		"ringraft-cluster-status.1": {".SH NAME\nringraft\\-cluster\\-status \\- print"},
	} {
		text, err := os.ReadFile(filepath.Join(dir, page))
		if err != nil {
			t.Fatal(err)
		}
		for _, w := range want {
			if !strings.Contains(string(text), w) {
				t.Errorf("%s has no %q:\n%s", page, w, text)
			}
		}
	}
}

func TestHelpHasExamplesForEveryCommand(t *testing.T) {
	t.Parallel()
	var paths []string
	for _, cmd := range (&console.Console{Commands: commands}).App().Commands {
		paths = append(paths, cmd.Name)
		for _, sub := range cmd.Subcommands {
			paths = append(paths, cmd.Name+" "+sub.Name)
		}
	}
	for _, path := range paths {
		t.Run(path, func(t *testing.T) {
			t.Parallel()
			byFlag := clitest.Invocation{}.Run(t, append(strings.Fields(path), "--help")...)
			byVerb := clitest.Invocation{}.Run(t, append([]string{"help"}, strings.Fields(path)...)...)
			if byFlag.Code != console.ExitDone || byFlag.Out != byVerb.Out {
				t.Errorf("--help prints (exit code %d)\n%s\nhelp prints (exit code %d)\n%s", byFlag.Code, byFlag.Out, byVerb.Code, byVerb.Out)
			}
			if verb := "ringraft " + path; strings.Count(byFlag.Out, verb) < 3 && path != "help" {
				t.Errorf("%q has no example of %q", byFlag.Out, verb)
			}
		})
	}
}
