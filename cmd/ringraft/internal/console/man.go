package console

import (
	"context"
	"os"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v2"
)

func (con *Console) manCommand() *cli.Command {
	return &cli.Command{
		Name:      "man",
		Usage:     "write the manual pages",
		ArgsUsage: "DIR",
		Description: `Writes a page for each command into DIR. The packages already include them.

Examples:
  ringraft man ~/.local/share/man/man1 && man ringraft-set`,
		Action: con.Action(1, 1, func(_ context.Context, _ *Invocation, args []string) error {
			if err := os.MkdirAll(args[0], 0o777); err != nil {
				return err
			}
			root := RootCommand(con.App())
			root.ArgsUsage = "COMMAND"
			return writePages(args[0], root, "")
		}),
	}
}

// writePages writes the page of cmd, and those of the commands below it. above is the command that cmd is part of, "" for none.
func writePages(dir string, cmd *cli.Command, above string) error {
	name := strings.TrimSpace(above + " " + cmd.Name)
	if err := os.WriteFile(filepath.Join(dir, pageOf(name)+".1"), []byte(manPage(cmd, name)), 0o666); err != nil {
		return err
	}
	for _, sub := range cmd.Subcommands {
		if err := writePages(dir, sub, name); err != nil {
			return err
		}
	}
	return nil
}

func pageOf(command string) string { return strings.ReplaceAll(command, " ", "-") }

// manPage returns the help of a command in the language of man(7).
func manPage(cmd *cli.Command, name string) string {
	var p strings.Builder
	line := func(parts ...string) { p.WriteString(strings.Join(parts, "") + "\n") }
	line(`.TH "`, strings.ToUpper(pageOf(name)), `" 1 "" Ringraft`, "\n.ad l")
	line(".SH NAME\n", roff(pageOf(name)), ` \- `, roff(cmd.Usage))
	line(".SH SYNOPSIS\n.B ", roff(name), "\n", roff(strings.TrimSpace(cmd.ArgsUsage+" [OPTIONS]")))
	if cmd.Description != "" {
		line(".SH DESCRIPTION\n", roffText(cmd.Description))
	}
	if len(cmd.Subcommands) > 0 {
		line(".SH COMMANDS")
	}
	for _, sub := range cmd.Subcommands {
		line(".TP\n.BR ", roff(pageOf(name+" "+sub.Name)), " (1)\n", roff(sub.Usage))
	}
	line(".SH OPTIONS")
	for _, f := range cmd.VisibleFlags() {
		names, usual, usage := DescribeFlag(f)
		line(".TP\n.B ", roff(names), "\n", roff(strings.TrimSpace(usage+" "+usual)))
	}
	return p.String()
}

// roffText formats a description: indented lines stay as they are, others flow.
func roffText(text string) string {
	var out strings.Builder
	fixed := false
	for l := range strings.SplitSeq(text, "\n") {
		switch indented := strings.HasPrefix(l, "  "); {
		case l == "" && !fixed:
			out.WriteString(".PP\n")
			continue
		case indented && !fixed:
			out.WriteString(".nf\n")
			fixed = true
		case l != "" && !indented && fixed:
			out.WriteString(".fi\n")
			fixed = false
		}
		out.WriteString(roff(l) + "\n")
	}
	if fixed {
		out.WriteString(".fi\n")
	}
	return strings.TrimSuffix(out.String(), "\n")
}

// roff escapes a line of text.
func roff(text string) string {
	text = strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "`", `\(ga`).Replace(text)
	if strings.HasPrefix(text, ".") {
		return `\&` + text
	}
	return text
}
