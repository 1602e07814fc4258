package main

import (
	"context"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/urfave/cli/v2"
	"golang.org/x/term"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/admin"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/benchmark"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/cmdline"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/jobs"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/keys"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/node"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/recovery"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/transfer"
)

func main() {
	if mayWakeLate(commandLine(os.Args)[1:]) {
		relaxTimers()
	}
	args := cmdline.HidePasswords(os.Args) // after relaxTimers, which passes them on
	os.Exit(mainCode(commandLine(args)))
}

// commandLine adds the command redis-server if the program was started under such a name.
func commandLine(args []string) []string {
	name := filepath.Base(args[0])
	if name != node.RedisServerCommand && name != "valkey-server" {
		return args
	}
	return slices.Concat(args[:1], []string{node.RedisServerCommand}, args[1:])
}

// commands lists the commands under their headings in the help.
func commands(con *console.Console) []*cli.Command {
	return slices.Concat(
		console.Category("Run a cluster", node.Commands(con), admin.Commands(con)),
		console.Category("Back up and move data", recovery.Commands(con), transfer.Commands(con)),
		console.Category("Monitor a cluster", admin.MonitorCommands(con), benchmark.Commands(con)),
		console.Category("Keys", keys.Commands(con)),
		console.Category("Locks and work", jobs.Commands(con)),
	)
}

// mayWakeLate reports whether the command computes much and waits for no moment that a
// millisecond matters to: a node, and a load whose requests are not due at a rate.
func mayWakeLate(args []string) bool {
	if len(args) == 0 {
		return false
	}
	isNode := args[0] == console.ServerCommand || args[0] == node.RedisServerCommand
	return isNode || args[0] == benchmark.CommandName && !slices.ContainsFunc(args, func(arg string) bool {
		return strings.HasPrefix(strings.TrimLeft(arg, "-"), "rate")
	})
}

// mainCode runs the command. The first SIGINT or SIGTERM asks it to end; the second
// one ends the process, as signals do when nobody catches them.
func mainCode(args []string) int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop)
	con := &console.Console{
		Commands:    commands,
		Stdin:       os.Stdin,
		Stdout:      os.Stdout,
		Stderr:      os.Stderr,
		LookupEnv:   os.LookupEnv,
		Environ:     os.Environ,
		OutTerminal: term.IsTerminal(int(os.Stdout.Fd())),
		ErrTerminal: term.IsTerminal(int(os.Stderr.Fd())),
	}
	return con.Run(ctx, args)
}
