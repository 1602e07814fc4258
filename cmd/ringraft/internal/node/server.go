package node

import (
	"cmp"
	"context"
	"log/slog"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/server"
)

// serverCommand gives parsed to serverFlags.
func serverCommand(con *console.Console, parsed *server.Config) *cli.Command {
	return &cli.Command{
		Name:  console.ServerCommand,
		Usage: "run one node",
		Description: `Without --id, --init and --join, the node is a cluster by itself. It serves Redis clients on
127.0.0.1:6379 in standalone mode, and keeps its data in ./ringraft-data.

Any other node needs --address, or else --id, --data, --native and --peer. The first start of a new cluster names
all members in --init. Later starts do not need it. One of three nodes may be a --witness, which needs little memory.

Each flag can also come from the environment (--native from RINGRAFT_NATIVE), or from
the YAML file --config, whose keys are the names of the flags. Flags override the
environment, which overrides the file.

After SIGTERM or SIGINT, the node keeps running while a majority needs it, for at most
--stop-wait. A second signal ends that wait. The node then hands its leaderships over,
and a further signal ends it at once. A node that was removed from the cluster exits with code 0.

Examples:
  ringraft server
  ringraft server --bind 0.0.0.0 --requirepass "$PASSWORD" --maxmemory 2gb
  ringraft server --address 10.0.0.1 --certs node-n1 \
    --requirepass-file password --init n1=10.0.0.1,n2=10.0.0.2,n3=10.0.0.3
  ringraft server --config n1.yaml`,
		Flags: serverFlags(parsed),
		// The environment sets what the command line leaves out, and the file what both leave out.
		Before: func(c *cli.Context) error { return cmp.Or(con.FillFromEnv(c), fillFromFile(c)) },
		Action: con.Action(0, 0, func(ctx context.Context, cmd *console.Invocation, _ []string) error {
			return runServer(ctx, cmd, parsed)
		}),
	}
}

// runServer runs the node until a signal, a failure of its own or, where that is asked
// for, the end of standard input.
func runServer(ctx context.Context, cmd *console.Invocation, parsed *server.Config) error {
	cfg, err := newServerConfig(cmd.CLI, parsed)
	if err != nil {
		return err
	}
	ctx, orphaned := untilOrphaned(ctx, cmd)
	cfg.Logger = newLogger(cmd.Console, levelOf(cmd.CLI.String("log-level")), cmd.CLI.String("log-format"))
	warnOfUnknownVariables(cmd.Console, cfg.Logger)
	if strings.EqualFold(cmd.CLI.String("appendonly"), "no") {
		cfg.Logger.Info("--appendonly no changes nothing: a node always logs its writes; see the setting durability")
	}
	if err := checkRedisFiles(cfg.Data, cfg.Logger); err != nil {
		return err
	}
	systemd, _ := cmd.LookupEnv("NOTIFY_SOCKET")
	return superviseNode(ctx, cmd, cfg, notifying(ctx, systemd, readyPatience, startWithFlags), supervisor{systemd: systemd, orphaned: orphaned})
}

func startWithFlags(cfg server.Config) (*server.Node, error) {
	node, err := server.New(cfg)
	return node, inFlags(err)
}

// warnOfUnknownVariables never logs a value, which may be a password.
func warnOfUnknownVariables(con *console.Console, log *slog.Logger) {
	for _, v := range con.UnknownVariables(serverFlags(new(server.Config))) {
		log.Warn("an unknown environment variable is ignored"+v.Suggestion, "variable", v.Name)
	}
}

func newLogger(con *console.Console, least slog.Leveler, format string) *slog.Logger {
	opts := &slog.HandlerOptions{Level: least}
	if format == "json" {
		return slog.New(slog.NewJSONHandler(con.Stderr, opts))
	}
	return slog.New(slog.NewTextHandler(con.Stderr, opts))
}

func levelOf(flag string) (level slog.Level) {
	_ = level.UnmarshalText([]byte(flag)) // it has been checked
	return level
}
