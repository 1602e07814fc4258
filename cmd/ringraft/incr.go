package main

import (
	"context"
	"math"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/document"
)

func (con *console) incrCommand() *cli.Command {
	return &cli.Command{
		Name:      "incr",
		Usage:     "increment an integer",
		ArgsUsage: "KEY [N]",
		Description: `Adds N, by default 1, to the 64-bit integer of the key, and prints the sum. A key that
does not exist counts as 0. The time to live stays, unless you give --ttl.
Exit code 4: the value is not an integer, or the sum is outside 64 bits, --at-least or
--at-most. With --clamp, the nearer bound is stored instead.
` + conditionHelp + `
Examples:
  ringraft incr visits
  ringraft incr visits -5
  ringraft incr seats -1 --at-least 0
  ringraft incr level 10 --at-most 99 --clamp`,
		Flags: withConditionFlags(
			&cli.StringFlag{Name: "at-least", Usage: "only if the sum is `NUMBER` or more"},
			&cli.StringFlag{Name: "at-most", Usage: "only if the sum is `NUMBER` or less"},
			&cli.BoolFlag{Name: "clamp", Usage: "store the bound if the sum is beyond it"},
			&cli.StringFlag{Name: "ttl", Usage: "remove the key after `TIME`, at least 1ms"},
		),
		Action: con.command(1, 2, incr),
	}
}

func incr(ctx context.Context, cmd *command, args []string) error {
	key, delta := cmd.key(args[0]), int64(1)
	if len(args) == 2 {
		delta = cmd.integer("N", args[1])
	}
	opts := cmd.addOptions()
	if err := cmd.connect(); err != nil {
		return err
	}
	sum, err := cmd.client.Add(ctx, key, delta, opts...)
	if err != nil {
		return cmd.failure("adding to", key, err)
	}
	return cmd.printNumber(key, sum)
}

func (cmd *command) printNumber(key string, n int64) error {
	return cmd.show(struct {
		document.KeyField
		Number int64 `json:"number"`
	}{newKey(key), n}, n)
}

func (f *flags) addOptions() []client.WriteOption {
	opts := append(f.conditions(), f.lifetime()...)
	low, high := int64(math.MinInt64), int64(math.MaxInt64)
	if f.c.IsSet("at-least") {
		low = f.integer("--at-least", f.c.String("at-least"))
		opts = append(opts, client.AtLeast(low))
	}
	if f.c.IsSet("at-most") {
		high = f.integer("--at-most", f.c.String("at-most"))
		opts = append(opts, client.AtMost(high))
	}
	if low > high {
		f.refuse(usagef("--at-least is %d, which is more than --at-most, %d", low, high))
	}
	if f.c.Bool("clamp") {
		if !f.c.IsSet("at-least") && !f.c.IsSet("at-most") {
			f.refuse(usagef("--clamp needs --at-least or --at-most"))
		}
		opts = append(opts, client.Clamped())
	}
	return opts
}
