package jobs

import (
	"context"
	"fmt"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/op"
)

func reserveCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:      "reserve",
		Usage:     "reserve names for a limited time",
		ArgsUsage: "NAME…",
		Description: `Holds all names, or none. Prints a token for each name. You need it to confirm or cancel the reservation. A reservation expires unless it is confirmed in time.
JSON: {"name","token"}, one per line.
Exit code 4: one of them is taken.

Examples:
  ringraft reserve seat:A15 seat:A16 --hold 10m --owner alice
  ringraft reserve hall --units 4 --of 100
  ringraft reserve confirm seat:A15 17
  ringraft reserve cancel seat:A15 17`,
		Flags: console.WithClientFlags(append(unitFlags(), ownerFlag(),
			&cli.DurationFlag{Name: "hold", Usage: "`TIME` after which the reservation ends", Value: 10 * time.Minute})...),
		Action: con.Action(1, op.MaxTxnKeys, reserve),
		Subcommands: []*cli.Command{
			{
				Name: "confirm", Usage: "make a reservation permanent", ArgsUsage: "NAME TOKEN",
				Description: `Exit code 4: the reservation has already ended.

Examples:
  ringraft reserve confirm seat:A15 17`, Flags: console.ClientFlags(),
				Action: reservationAction(con, func(ctx context.Context, c *client.Client, r client.Reservation) error {
					return c.Confirm(ctx, []client.Reservation{r})
				}),
			},
			{
				Name: "cancel", Usage: "release a reservation, even a confirmed one", ArgsUsage: "NAME TOKEN",
				Description: `Exit code 4: the reservation has already ended.

Examples:
  ringraft reserve cancel seat:A15 17`, Flags: console.ClientFlags(),
				Action: reservationAction(con, func(ctx context.Context, c *client.Client, r client.Reservation) error { return c.Cancel(ctx, r) }),
			},
		},
	}
}

func reserve(ctx context.Context, cmd *console.Invocation, args []string) error {
	hold := cmd.Duration("hold", op.MinLease*time.Millisecond, op.MaxLease*time.Millisecond)
	var opts []client.LockOption
	if owner := cmd.CLI.String("owner"); owner != "" {
		opts = append(opts, client.LockOwner(owner))
	}
	if cmd.CLI.IsSet("units") || cmd.CLI.IsSet("of") {
		opts = append(opts, client.Units(cmd.CLI.Int64("units"), cmd.CLI.Int64("of")))
	}
	if err := cmd.Connect(); err != nil {
		return err
	}
	all, err := cmd.Client.ReserveAll(ctx, args, hold, opts...)
	if err != nil {
		return fmt.Errorf("reserving: %w", err)
	}
	for _, r := range all {
		doc := struct {
			Name  string `json:"name"`
			Token uint64 `json:"token"`
		}{r.Name, r.Token}
		if err := cmd.Show(doc, fmt.Sprintf("%s %d", console.Escape(r.Name), r.Token)); err != nil {
			return err
		}
	}
	return nil
}

// reservationAction returns the action of a command that takes a name and a token.
func reservationAction(con *console.Console, do func(context.Context, *client.Client, client.Reservation) error) cli.ActionFunc {
	return con.Action(2, 2, func(ctx context.Context, cmd *console.Invocation, args []string) error {
		token := cmd.ParseInt("TOKEN", args[1])
		if token < 1 {
			cmd.Reject(console.Usagef("TOKEN is %q; it must be the number that reserve printed", args[1]))
		}
		if err := cmd.Connect(); err != nil {
			return err
		}
		err := do(ctx, cmd.Client, client.Reservation{Name: args[0], Token: uint64(token)})
		return console.Wrapf(err, "the reservation of %s", console.Quoted(args[0]))
	})
}
