package jobs

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
)

func electCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:      "elect",
		Usage:     "run a command on one of several machines",
		ArgsUsage: "ELECTION -- COMMAND…",
		Description: `Waits until this process wins the election, and runs COMMAND. When COMMAND ends or this
process dies, the next candidate leads. Each leader has a higher token than the one before,
in RINGRAFT_TOKEN.

Examples:
  ringraft elect scheduler -- ./scheduler
  ringraft elect show scheduler
  ringraft elect show scheduler --follow`,
		Flags: console.WithClientFlags(
			&cli.StringFlag{Name: "candidate", Usage: "`NAME` of this candidate, such as its address", DefaultText: "this host"}, leaseFlag(),
		),
		Action: con.Action(2, console.AnyNumber, elect),
		Subcommands: []*cli.Command{{
			Name: "show", Usage: "print the current leader", ArgsUsage: "ELECTION",
			Description: `JSON: {"owner","token","holds","ttl_ms"}. Exit code 3: there is no leader.

Examples:
  ringraft elect show scheduler --follow`,
			Flags:  console.WithClientFlags(&cli.BoolFlag{Name: "follow", Usage: "print each new leader, until interrupted"}),
			Action: con.ConnectedAction(1, 1, showLeader),
		}},
	}
}

func elect(ctx context.Context, cmd *console.Invocation, args []string) error {
	candidate, ttl := cmd.CLI.String("candidate"), client.LockTTL(cmd.CLI.Duration("ttl"))
	if candidate == "" {
		candidate, _ = os.Hostname()
	}
	if err := cmd.Connect(); err != nil {
		return err
	}
	l, err := cmd.Client.Campaign(ctx, args[0], candidate, ttl)
	if err != nil {
		return fmt.Errorf("the election %s: %w", console.Quoted(args[0]), err)
	}
	return runUnder(ctx, cmd, l, args[1:])
}

func showLeader(ctx context.Context, cmd *console.Invocation, args []string) error {
	for h, err := range cmd.Client.Leaders(ctx, args[0]) {
		switch {
		case err != nil && ctx.Err() != nil && errors.Is(err, context.Canceled):
			return nil // an interrupt is how it ends
		case err != nil:
			return fmt.Errorf("the election %s: %w", console.Quoted(args[0]), err)
		case h.Token == 0 && !cmd.CLI.Bool("follow"):
			return fmt.Errorf("the leader of %s: %w", console.Quoted(args[0]), client.ErrNotFound)
		}
		text := "nobody"
		if h.Token != 0 {
			text = fmt.Sprintf("%s %d", console.Escape(h.Owner), h.Token)
		}
		if err := cmd.Show(newPlace(h), text); err != nil || !cmd.CLI.Bool("follow") {
			return err
		}
	}
	return nil
}
