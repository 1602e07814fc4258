package main

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client"
)

func (con *console) electCommand() *cli.Command {
	return &cli.Command{
		Name:      "elect",
		Usage:     "run a command on one of several machines",
		ArgsUsage: "ELECTION -- COMMAND…",
		Description: `Waits until this process leads the election, and runs COMMAND. When COMMAND ends or this
process dies, the next candidate leads. Each leader has a higher token than the one before,
in RINGRAFT_TOKEN.

Examples:
  ringraft elect scheduler -- ./scheduler
  ringraft elect show scheduler
  ringraft elect show scheduler --follow`,
		Flags: withClientFlags(
			&cli.StringFlag{Name: "candidate", Usage: "`NAME` of this candidate, such as its address", DefaultText: "this host"}, leaseFlag(),
		),
		Action: con.command(2, anyNumber, elect),
		Subcommands: []*cli.Command{{
			Name: "show", Usage: "print who leads", ArgsUsage: "ELECTION",
			Description: `JSON: {"owner","token","holds","ttl_ms"}. Exit code 3: nobody leads.

Examples:
  ringraft elect show scheduler --follow`,
			Flags:  withClientFlags(&cli.BoolFlag{Name: "follow", Usage: "print each new leader, until interrupted"}),
			Action: con.connected(1, 1, showLeader),
		}},
	}
}

func elect(ctx context.Context, cmd *command, args []string) error {
	candidate, ttl := cmd.c.String("candidate"), client.LockTTL(cmd.c.Duration("ttl"))
	if candidate == "" {
		candidate, _ = os.Hostname()
	}
	if err := cmd.connect(); err != nil {
		return err
	}
	l, err := cmd.client.Campaign(ctx, args[0], candidate, ttl)
	if err != nil {
		return fmt.Errorf("the election %s: %w", quoted(args[0]), err)
	}
	return cmd.runUnder(ctx, l, args[1:])
}

func showLeader(ctx context.Context, cmd *command, args []string) error {
	for h, err := range cmd.client.Leaders(ctx, args[0]) {
		switch {
		case err != nil && ctx.Err() != nil && errors.Is(err, context.Canceled):
			return nil // an interrupt is how it ends
		case err != nil:
			return fmt.Errorf("the election %s: %w", quoted(args[0]), err)
		case h.Token == 0 && !cmd.c.Bool("follow"):
			return fmt.Errorf("the leader of %s: %w", quoted(args[0]), client.ErrNotFound)
		}
		text := "nobody"
		if h.Token != 0 {
			text = fmt.Sprintf("%s %d", escape(h.Owner), h.Token)
		}
		if err := cmd.show(newPlace(h), text); err != nil || !cmd.c.Bool("follow") {
			return err
		}
	}
	return nil
}
