package main

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"
)

// This file prints the help of commands. The library's own help does not keep to a width.

func helpFlag() cli.Flag {
	return &cli.BoolFlag{Name: "help", Aliases: []string{"h"}, Usage: "show this help", DisableDefaultText: true}
}

func (con *console) helpCommand() *cli.Command {
	return &cli.Command{
		Name:        "help",
		Usage:       "show the help of a command",
		ArgsUsage:   "[COMMAND…]",
		Description: "Examples:\n  ringraft help cluster status",
		Action: func(c *cli.Context) error {
			path := c.Args().Slice()
			if slices.ContainsFunc(path, isFlag) {
				return usagef("help takes the names of a command, got %q", path)
			}
			return con.execute(c.Context, slices.Concat([]string{c.App.Name}, path, []string{"--help"}))
		},
	}
}

// printHelp prints the help of cmd. name is how a user calls it.
func printHelp(w io.Writer, cmd *cli.Command, name string) error {
	var h strings.Builder
	h.WriteString(wrap(name+": "+cmd.Usage, 0) + "\nUsage:\n")
	if cmd.Action != nil {
		fmt.Fprintf(&h, "  %s [FLAGS]%s\n", name, strings.TrimRight(" "+cmd.ArgsUsage, " "))
	}
	if len(cmd.Subcommands) > 0 {
		fmt.Fprintf(&h, "  %s COMMAND …\n", name)
	}
	writeCommands(&h, cmd.Subcommands)
	if cmd.Description != "" {
		h.WriteString("\n" + reflow(cmd.Description))
	}
	heading := "\nFlags:\n"
	for _, f := range cmd.VisibleFlags() {
		if f.Names()[0] == "endpoints" {
			heading = "\nClient flags:\n"
		}
		names, usual, usage := describeFlag(f)
		h.WriteString(heading + wrap(strings.TrimRight("  "+names+"  "+usual, " "), 6) + wrap("      "+usage, 6))
		heading = ""
	}
	_, err := io.WriteString(w, h.String())
	return err
}

// writeCommands lists commands under the headings of their categories.
func writeCommands(h *strings.Builder, commands []*cli.Command) {
	longest := 0
	for _, cmd := range commands {
		longest = max(longest, len(cmd.Name))
	}
	for i, cmd := range commands {
		if i == 0 || cmd.Category != commands[i-1].Category {
			fmt.Fprintf(h, "\n%s:\n", cmp.Or(cmd.Category, "Commands"))
		}
		h.WriteString(wrap(fmt.Sprintf("  %-*s  %s", longest, cmd.Name, cmd.Usage), longest+4))
	}
}

// formerName matches the second long name of a flag. It still works, but help does not show it.
var formerName = regexp.MustCompile(`, --.*`)

// zeroUnits matches the end of a duration that Go prints and people omit, as in 24h0m0s.
var zeroUnits = regexp.MustCompile(`([hm])(0m)?0s\b`)

// describeFlag returns the parts of a flag's help. usual is its default in parentheses. It is "" if the default is none or zero.
func describeFlag(f cli.Flag) (names, usual, usage string) {
	names, usage, _ = strings.Cut(f.String(), "\t")
	if at := strings.LastIndex(usage, " (default: "); at >= 0 {
		usage, usual = usage[:at], strings.ReplaceAll(usage[at+1:], `"`, "")
	}
	if usual = zeroUnits.ReplaceAllString(usual, "$1"); usual == "(default: 0)" || usual == "(default: 0s)" {
		usual = ""
	}
	return formerName.ReplaceAllString(names, ""), usual, usage
}
