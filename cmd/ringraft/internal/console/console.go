// Package console runs a command line. It parses flags, prints help and completions, connects to the cluster, formats
// output, and turns errors into exit codes. It imports none of the packages that define commands.
//
// Invariants:
//   - Results go to Stdout, and messages to Stderr.
//   - A terminal gets control characters escaped. A pipe or file gets the exact bytes.
//   - [Flags] keeps the first usage error, and [Invocation.Connect] returns it. So an invalid command line sends no request.
//   - A command returns an error and never exits. [ExitCode] chooses the exit code.
package console

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/server"
)

// Console is how a command reaches the outside world. Tests replace it.
type Console struct {
	Commands CommandList // all but help, version, completion and man

	Stdin       io.Reader
	Stdout      io.Writer // data
	Stderr      io.Writer // messages
	LookupEnv   func(name string) (value string, ok bool)
	Environ     func() []string // as os.Environ; nil: no variable is unknown
	OutTerminal bool            // Stdout is a terminal
	ErrTerminal bool            // Stderr is a terminal
}

// CommandList returns new commands that run on con, in the order of the help.
type CommandList func(con *Console) []*cli.Command

// Run executes the command line args, with the program name first. It prints an error, and returns
// the exit code.
func (con *Console) Run(ctx context.Context, args []string) int {
	defer con.GuardTerminals()()
	err := con.execute(ctx, args)
	if err != nil && !errors.As(err, new(ExitStatus)) {
		fmt.Fprintln(con.Stderr, "ringraft:", err)
		con.printTickets(err)
	}
	return ExitCode(err)
}

func (con *Console) execute(ctx context.Context, args []string) error {
	app := con.App()
	if len(args) > 2 && args[1] == CompletionFlag {
		return con.complete(app, args[2:])
	}
	a, err := Arrange(app, args)
	switch {
	case err != nil:
		return err
	case a.command.Action != nil && !a.help:
		return app.RunContext(ctx, a.Line())
	case a.version && !a.help:
		return con.Print(programVersion())
	}
	return printHelp(con.Stdout, a.command, a.name())
}

// App returns the tree of commands. It does not use the library's own help and version commands:
// these are shared between apps, and would hide keys with these names.
func (con *Console) App() *cli.App {
	app := &cli.App{
		Name:  "ringraft",
		Usage: "a Redis-compatible cache that loses no acknowledged write in a crash",
		Description: `Flags may come before or after the arguments. -- ends the flags.
Results go to standard output, messages to standard error.

Exit codes:
  0  done
  1  failed, for example out of memory
  2  invalid arguments, configuration or request
  3  not found
  4  failed condition, wrong type of value, or a busy or lost lock
  5  unavailable: nothing happened
  6  unknown outcome: it may have happened
  7  the cluster needs attention`,
		Version:        server.Version(),
		HideVersion:    true,
		HideHelp:       true,
		Writer:         con.Stdout,
		ErrWriter:      con.Stderr,
		ExitErrHandler: func(*cli.Context, error) {},
		OnUsageError:   onUsageError,
		Flags:          []cli.Flag{helpFlag(), &cli.BoolFlag{Name: "version", Usage: "print the program's version", DisableDefaultText: true}},
		Commands: append(con.Commands(con), Category("This program", []*cli.Command{
			con.helpCommand(), con.versionCommand(), con.completionCommand(), con.manCommand(),
		})...),
	}
	for _, cmd := range app.Commands {
		con.finish(cmd)
	}
	return app
}

// Category gives commands their heading in the help.
func Category(heading string, lists ...[]*cli.Command) []*cli.Command {
	commands := slices.Concat(lists...)
	for _, cmd := range commands {
		cmd.Category = heading
	}
	return commands
}

// RootCommand returns the program as the command above all others.
func RootCommand(app *cli.App) *cli.Command {
	return &cli.Command{Name: app.Name, Usage: app.Usage, Description: app.Description, Flags: app.Flags, Subcommands: app.Commands}
}

// finish adds to cmd, and to the commands below it, what every command has.
func (con *Console) finish(cmd *cli.Command) {
	cmd.HideHelp = true
	cmd.HideHelpCommand = true
	cmd.OnUsageError = onUsageError
	cmd.Flags = append(cmd.Flags, helpFlag())
	for _, f := range cmd.Flags {
		if b, ok := f.(*cli.BoolFlag); ok {
			b.DisableDefaultText = true // all are off
		}
	}
	for _, sub := range cmd.Subcommands {
		con.finish(sub)
	}
	if cmd.Action != nil && cmd.Before == nil {
		cmd.Before = con.FillFromEnv
	}
}

func onUsageError(c *cli.Context, err error, _ bool) error {
	return Usagef("%w; see %s --help", err, c.Command.HelpName)
}

func (con *Console) versionCommand() *cli.Command {
	return &cli.Command{
		Name:        "version",
		Usage:       "print the program's version",
		Description: "Examples:\n  ringraft version\n  ringraft version -o json",
		Flags:       []cli.Flag{OutputFlag("text")},
		Action:      con.Action(0, 0, version),
	}
}

func version(_ context.Context, cmd *Invocation, _ []string) error {
	return cmd.Show(map[string]string{"version": server.Version(), "go": runtime.Version()}, programVersion())
}

func programVersion() string { return "ringraft " + server.Version() + " " + runtime.Version() }
