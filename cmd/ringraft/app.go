package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/server"
)

// console is how a command reaches the outside world. Tests replace it.
type console struct {
	in          io.Reader
	out         io.Writer // data
	err         io.Writer // messages
	lookupEnv   func(name string) (value string, ok bool)
	outTerminal bool // out is a terminal
	errTerminal bool // err is a terminal
}

// run executes the command line args, with the program name first. It prints an error, and returns
// the exit code.
func (con *console) run(ctx context.Context, args []string) int {
	defer con.guardTerminals()()
	err := con.execute(ctx, args)
	if err != nil && !errors.As(err, new(verdict)) {
		fmt.Fprintln(con.err, "ringraft:", err)
		con.printTickets(err)
	}
	return exitCode(err)
}

func (con *console) execute(ctx context.Context, args []string) error {
	app := con.app()
	if len(args) > 2 && args[1] == completionFlag {
		return con.complete(app, args[2:])
	}
	a, err := arrange(app, args)
	switch {
	case err != nil:
		return err
	case a.verb.Action != nil && !a.help:
		return app.RunContext(ctx, a.line())
	case a.version && !a.help:
		return con.print(programVersion())
	}
	return printHelp(con.out, a.verb, a.name())
}

// app returns the tree of commands. It does not use the library's own help and version commands:
// these are shared between apps, and would hide keys with these names.
func (con *console) app() *cli.App {
	app := &cli.App{
		Name:  "ringraft",
		Usage: "a distributed cache that loses no acknowledged write when a node dies",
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
		Writer:         con.out,
		ErrWriter:      con.err,
		ExitErrHandler: func(*cli.Context, error) {},
		OnUsageError:   onUsageError,
		Flags:          []cli.Flag{helpFlag(), &cli.BoolFlag{Name: "version", Usage: "print the program's version", DisableDefaultText: true}},
		Commands: slices.Concat(
			category("Keys",
				con.getCommand(), con.setCommand(), con.delCommand(), con.existsCommand(), con.expireCommand(),
				con.ttlCommand(), con.incrCommand(), con.txnCommand(), con.resolveCommand(), con.redisCommand(),
				con.elementsCommand(), con.scanCommand(), con.watchCommand(), con.importCommand(), con.exportCommand(), migrateCommand(con),
			),
			category("Locks and work",
				con.lockCommand(), con.reserveCommand(), con.onceCommand(), con.electCommand(), con.limitCommand(),
				con.queueCommand(), con.outboxCommand(), con.sagaCommand(), con.reconcileCommand(),
			),
			category("Run a cluster",
				con.devCommand(), con.serverCommand(), con.clusterCommand(), con.certCommand(), con.userCommand(),
				ruleCommand(con), con.snapshotCommand(), con.recoverCommand(),
			),
			category("Monitor a cluster",
				con.topCommand(), con.hotKeysCommand(), con.doctorCommand(), con.benchCommand(),
			),
			category("This program",
				con.helpCommand(), con.versionCommand(), con.completionCommand(), con.manCommand(),
			),
		),
	}
	for _, cmd := range app.Commands {
		con.finish(cmd)
	}
	return app
}

// category gives commands their heading in the help.
func category(heading string, commands ...*cli.Command) []*cli.Command {
	for _, cmd := range commands {
		cmd.Category = heading
	}
	return commands
}

// rootCommand returns the program as the command above all others.
func rootCommand(app *cli.App) *cli.Command {
	return &cli.Command{Name: app.Name, Usage: app.Usage, Description: app.Description, Flags: app.Flags, Subcommands: app.Commands}
}

// finish adds to cmd, and to the commands below it, what every command has.
func (con *console) finish(cmd *cli.Command) {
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
		cmd.Before = con.fillFromEnv
	}
}

func onUsageError(c *cli.Context, err error, _ bool) error {
	return usagef("%w; see %s --help", err, c.Command.HelpName)
}
