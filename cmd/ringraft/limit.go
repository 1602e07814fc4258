package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client"
)

func (con *console) limitCommand() *cli.Command {
	return &cli.Command{
		Name:      "limit",
		Usage:     "take from a rate limit",
		ArgsUsage: "NAME RATE",
		Description: `Takes one unit, or --take. RATE is a number and a time, such as 100/1m. Prints how many
units are left.
JSON: {"ok","left","retry_ms"}.
Exit code 4: there are too few units. The message says when there are enough.

Examples:
  ringraft limit login:alice 5/1m
  ringraft limit mails 1000/1h --take 20 --burst 100`,
		Flags: withClientFlags(
			&cli.Int64Flag{Name: "take", Usage: "take `NUMBER` units", Value: 1},
			&cli.Int64Flag{Name: "burst", Usage: "`NUMBER` of units that can be taken at once", DefaultText: "the number of RATE"},
		),
		Action: con.command(2, 2, limit),
	}
}

type limitDocument struct {
	OK    bool  `json:"ok"`
	Left  int64 `json:"left"`
	Retry int64 `json:"retry_ms,omitempty"`
}

func limit(ctx context.Context, cmd *command, args []string) error {
	rate := cmd.rate(args[1])
	if err := cmd.connect(); err != nil {
		return err
	}
	t, err := cmd.client.Take(ctx, args[0], cmd.c.Int64("take"), rate)
	if err != nil {
		return fmt.Errorf("the limit %s: %w", quoted(args[0]), err)
	}
	if err := cmd.show(limitDocument{t.OK, t.Left, t.Retry.Milliseconds()}, t.Left); err != nil {
		return err
	}
	if !t.OK {
		return fmt.Errorf("the limit %s: %w: try again in %v", quoted(args[0]), client.ErrConditionNotMet, t.Retry)
	}
	return nil
}

func (f *flags) rate(text string) client.Rate {
	number, per, _ := strings.Cut(text, "/")
	d, err := time.ParseDuration(per)
	if err != nil || d <= 0 {
		f.refuse(usagef("RATE is %q; it must be a number and a time, such as 100/1m", text))
	}
	return client.Rate{Units: f.integer("the number of RATE", number), Per: d, Burst: f.c.Int64("burst")}
}
