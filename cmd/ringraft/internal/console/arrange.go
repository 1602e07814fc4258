package console

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v2"
)

// Arrange sorts the words of a command line, which begins with the program's name. It knows from a command's
// definition which flags take a value. Flags that all clients share may stand before the command. A negative
// number or time is an argument.
func Arrange(app *cli.App, args []string) (*Arguments, error) {
	a := newArguments(app)
	if err := a.takeAll(args[1:]); err != nil {
		return nil, err
	}
	if len(a.args) > 0 && len(a.command.Subcommands) > 0 && a.command.ArgsUsage == "" {
		return nil, Usagef("there is no command %q%s; see %s --help", a.args[0], commandSuggestion(a.args[0], a.command), a.name())
	}
	if a.command.SkipFlagParsing && len(a.flags) > 0 && !a.help {
		return nil, Usagef("%s takes no flags before its name", a.name())
	}
	return a, nil
}

// Arguments is a command line, sorted into the command, its flags and its arguments.
type Arguments struct {
	path    []string     // program and commands
	command *cli.Command // the last one of path
	flags   []string
	args    []string
	known   []cli.Flag

	help, version bool   // the line asks for these
	missingValue  string // the last flag, if its value is missing
}

func newArguments(app *cli.App) *Arguments {
	return &Arguments{path: []string{app.Name}, command: RootCommand(app), known: append(ClientFlags(), app.Flags...)}
}

func (a *Arguments) name() string { return strings.Join(a.path, " ") }

// Line returns the words in the order that the library wants.
func (a *Arguments) Line() []string {
	if a.command.SkipFlagParsing {
		return slices.Concat(a.path, a.args)
	}
	return slices.Concat(a.path, a.flags, []string{"--"}, a.args)
}

// takeAll puts each of tokens in its place.
func (a *Arguments) takeAll(tokens []string) (err error) {
	for len(tokens) > 0 && err == nil {
		token := tokens[0]
		tokens = tokens[1:]
		switch {
		case a.command.SkipFlagParsing && token != "--help" && token != "-h": // the command has its own syntax
			a.args = append([]string{token}, tokens...)
			return nil
		case token == "--":
			a.args = append(a.args, tokens...)
			return nil
		case isFlag(token):
			tokens, err = a.takeFlag(token, tokens)
		case len(a.args) > 0 || !a.takeCommand(token):
			a.args = append(a.args, token)
		}
	}
	return err
}

// takeCommand reports whether token is a command that may come next.
func (a *Arguments) takeCommand(token string) bool {
	command := a.command.Command(token)
	if command == nil {
		return false
	}
	a.path, a.command, a.known = append(a.path, token), command, command.Flags
	if len(command.Subcommands) > 0 && flagIndex(a.known, "endpoints") < 0 {
		a.known = append(ClientFlags(), a.known...)
	}
	return true
}

// takeFlag takes a flag, and its value from the tokens that follow. It returns what is left of these.
func (a *Arguments) takeFlag(flag string, rest []string) ([]string, error) {
	name, _, inline := strings.Cut(strings.TrimLeft(flag, "-"), "=")
	i := flagIndex(a.known, name)
	if i < 0 {
		return nil, Usagef("unknown flag %s%s; see %s --help", flag, suggestion(name, flagNames(a.known)), a.name())
	}
	a.help = a.help || name == "help" || name == "h"
	a.version = a.version || name == "version"
	a.flags = append(a.flags, flag)
	if inline || !takesValue(a.known[i]) {
		return rest, nil
	}
	if len(rest) == 0 {
		a.missingValue = name
		return nil, Usagef("flag %s needs a value", flag)
	}
	a.flags = append(a.flags, rest[0])
	return rest[1:], nil
}

// flagIndex returns where the flag stands that has the name, -1 if there is none.
func flagIndex(flags []cli.Flag, name string) int {
	return slices.IndexFunc(flags, func(f cli.Flag) bool { return slices.Contains(f.Names(), name) })
}

func takesValue(f cli.Flag) bool {
	d, ok := f.(cli.DocGenerationFlag)
	return ok && d.TakesValue()
}

// isFlag reports whether token has the form of a flag. A lone dash, which stands for
// standard input, and what starts like a negative number or time are arguments.
func isFlag(token string) bool {
	return len(token) > 1 && token[0] == '-' && !strings.ContainsRune(".0123456789", rune(token[1]))
}
