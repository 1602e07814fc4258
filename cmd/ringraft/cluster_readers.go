package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/placement"
)

func (con *console) clusterReadersCommand() *cli.Command {
	return &cli.Command{
		Name:      "readers",
		Usage:     "keep non-voting replicas in a zone",
		ArgsUsage: "ZONE N",
		Description: `Gives each group N non-voting replicas in ZONE. 0 removes them. A zone in which the group has
a voter needs none. The nodes of the zone get votes only if the others are too few, or if the
groups could not survive the loss of a zone otherwise.

Returns at once. cluster status shows the readers, and the moves. Clients use them with --zone.

Examples:
  ringraft cluster readers us-east 1 --dry-run
  ringraft cluster readers us-east 1
  ringraft get greeting --zone us-east`,
		Flags:  withClientFlags(&cli.BoolFlag{Name: "dry-run", Usage: "print what would move, and change nothing"}),
		Action: con.command(2, 2, setReaders),
	}
}

func setReaders(ctx context.Context, cmd *command, args []string) error {
	zone, count := args[0], int(cmd.integer("N", args[1]))
	if err := cmd.connect(); err != nil {
		return err
	}
	if cmd.c.Bool("dry-run") {
		return cmd.foreseeChange(ctx, func(m placement.Map) (placement.Map, error) { return m.WithReaders(zone, count) })
	}
	if err := cmd.client.SetReaders(ctx, zone, count); err != nil {
		return fmt.Errorf("changing the readers in zone %s: %w", quoted(zone), err)
	}
	m, err := cmd.client.Map(ctx)
	if err == nil && count > 0 && !slices.ContainsFunc(m.Nodes, func(n placement.Node) bool { return n.Zone == zone }) {
		cmd.note("no node is in zone %s yet", quoted(zone))
	}
	return err
}
