package main

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"
)

var updateFlag = flag.Bool("update", false, "regenerate docs/commands.md")

const referenceIntro = `# Commands

<!-- Generated from the help: go test ./cmd/ringraft -run CommandReference -update -->

This page has the help of every command. Commands that connect to a cluster also take the [client flags](#client-flags).
`

func TestCommandReferenceIsCurrent(t *testing.T) {
	t.Parallel()
	const file = "../../docs/commands.md"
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
		t.Error("docs/commands.md differs from the help: go test ./cmd/ringraft -run CommandReference -update")
	}
}

// commandReference renders the help as Markdown. It prints the client flags once, except for commands with other defaults.
func commandReference(t *testing.T) string {
	const clientHeading = "\nClient flags:\n"
	help := func(name string) string { return invocation{}.run(t, strings.Fields(name+" --help")...).out }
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
			section(2, "Output and exit codes", reflow(cmd.Description))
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
