package main

import (
	"iter"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/urfave/cli/v2"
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
		walk("", rootCommand((&console{}).app()))
	}
}

func TestHelpFitsATerminalAndLosesNothing(t *testing.T) {
	t.Parallel()
	bare := func(text string) string { return strings.Join(strings.Fields(text), "") }
	for name, cmd := range allCommands() {
		help := invocation{}.run(t, strings.Fields(name+" --help")...).out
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

func TestHelpWinsOverTheRestOfTheLine(t *testing.T) {
	t.Parallel()
	if o := (invocation{}).run(t, "set", "--ttl", "1s", "k", "--help"); o.code != exitDone || !strings.HasPrefix(o.out, "ringraft set: ") {
		t.Errorf("exit code %d:\n%s", o.code, o.out)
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
		help := invocation{}.run(t, strings.Fields(name+" --help")...).out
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
			form, _, _ := describeFlag(f)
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

// TestShownCommandsExist parses each command line in help and documents. It finds verbs and flags that were renamed.
func TestShownCommandsExist(t *testing.T) {
	t.Parallel()
	texts := map[string]string{}
	for name, cmd := range allCommands() {
		texts["help of "+name] = cmd.Description
	}
	for _, pattern := range []string{"../../*.md", "../../docs/*.md", "../../docs/recipes/*.md"} {
		files, _ := filepath.Glob(pattern)
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			texts[file] = string(text)
		}
	}
	delete(texts, "../../docs/commands.md") // generated from the help, which is checked itself
	app, lines := (&console{}).app(), 0
	for place, text := range texts {
		for _, found := range shownCommand.FindAllStringSubmatch(strings.ReplaceAll(text, "\\\n", ""), -1) {
			lines++
			_, err := arrange(app, strings.Fields("ringraft "+strings.TrimRight(found[1], ". …")))
			if err != nil && !strings.Contains(err.Error(), "needs a value") { // a sentence may name a flag alone
				t.Errorf("%s: %s: %v", place, found[1], err)
			}
		}
	}
	if lines < 200 {
		t.Errorf("found only %d command lines", lines)
	}
}
