package console

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/urfave/cli/v2"
)

// This file prints the help of commands. The library's own help does not keep to a width.

func helpFlag() cli.Flag {
	return &cli.BoolFlag{Name: "help", Aliases: []string{"h"}, Usage: "show this help", DisableDefaultText: true}
}

func (con *Console) helpCommand() *cli.Command {
	return &cli.Command{
		Name:        "help",
		Usage:       "show the help of a command",
		ArgsUsage:   "[COMMAND…]",
		Description: "Examples:\n  ringraft help cluster status",
		Action: func(c *cli.Context) error {
			path := c.Args().Slice()
			if slices.ContainsFunc(path, isFlag) {
				return Usagef("help takes the names of a command, got %q", path)
			}
			return con.execute(c.Context, slices.Concat([]string{c.App.Name}, path, []string{"--help"}))
		},
	}
}

// printHelp prints the help of cmd. name is how a user calls it.
func printHelp(w io.Writer, cmd *cli.Command, name string) error {
	var h strings.Builder
	h.WriteString(Wrap(name+": "+cmd.Usage, 0) + "\nUsage:\n")
	if cmd.Action != nil {
		fmt.Fprintf(&h, "  %s [FLAGS]%s\n", name, strings.TrimRight(" "+cmd.ArgsUsage, " "))
	}
	if len(cmd.Subcommands) > 0 {
		fmt.Fprintf(&h, "  %s COMMAND …\n", name)
	}
	writeCommands(&h, cmd.Subcommands)
	if cmd.Description != "" {
		h.WriteString("\n" + Reflow(cmd.Description))
	}
	heading := "\nFlags:\n"
	for _, f := range cmd.VisibleFlags() {
		if f.Names()[0] == "endpoints" {
			heading = "\nClient flags:\n"
		}
		names, usual, usage := DescribeFlag(f)
		h.WriteString(heading + Wrap(strings.TrimRight("  "+names+"  "+usual, " "), 6) + Wrap("      "+usage, 6))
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
		h.WriteString(Wrap(fmt.Sprintf("  %-*s  %s", longest, cmd.Name, cmd.Usage), longest+4))
	}
}

// ZeroUnits matches the end of a duration that Go prints and people omit, as in 24h0m0s.
var ZeroUnits = regexp.MustCompile(`([hm])(0m)?0s\b`)

// DescribeFlag returns the parts of a flag's help. usual is its default in parentheses. It is "" if the default is none or zero.
func DescribeFlag(f cli.Flag) (names, usual, usage string) {
	names, usage, _ = strings.Cut(f.String(), "\t")
	if at := strings.LastIndex(usage, " (default: "); at >= 0 {
		usage, usual = usage[:at], strings.ReplaceAll(usage[at+1:], `"`, "")
	}
	if usual = ZeroUnits.ReplaceAllString(usual, "$1"); usual == "(default: 0)" || usual == "(default: 0s)" {
		usual = ""
	}
	return names, usual, usage
}

// helpWidth is the maximum number of columns in a line of help.
const helpWidth = 80

var (
	// listTerm matches the beginning of an item in a list: a dash, or a term and two spaces.
	listTerm = regexp.MustCompile(`^  (- |[^ {"].*?  +)`)
	// word matches what stays in one line, with the spaces before it. JSON can break after a comma.
	word = regexp.MustCompile(` *\S+?(["\]}],|$| )`)
)

// Reflow fits a description into helpWidth. Sentences flow, also in the items of a list. Other indented lines, such as examples, stay as they are.
func Reflow(text string) string {
	var out strings.Builder
	for lines := strings.Split(text, "\n"); len(lines) > 0; lines = lines[1:] {
		line := lines[0]
		hang := utf8.RuneCountInString(listTerm.FindString(line))
		if line == "" || hang == 0 && indentOf(line) > 0 || strings.Contains(line, "  # ") {
			out.WriteString(line + "\n")
			continue
		}
		for len(lines) > 1 && lines[1] != "" && indentOf(lines[1]) == hang && (hang > 0 || !strings.HasSuffix(line, ".")) {
			lines = lines[1:]
			if !strings.HasSuffix(line, `",`) { // else JSON continues
				line += " "
			}
			line += lines[0][hang:]
		}
		out.WriteString(Wrap(line, hang))
	}
	return out.String()
}

func indentOf(line string) int { return len(line) - len(strings.TrimLeft(line, " ")) }

// Wrap breaks text into lines of helpWidth. All but the first are indented by hang columns.
func Wrap(text string, hang int) string {
	var done, line string
	for _, w := range word.FindAllString(text, -1) {
		if line != "" && utf8.RuneCountInString(strings.TrimRight(line+w, " ")) > helpWidth {
			done += strings.TrimRight(line, " ") + "\n"
			line, w = strings.Repeat(" ", hang), strings.TrimLeft(w, " ")
		}
		line += w
	}
	return done + line + "\n"
}
