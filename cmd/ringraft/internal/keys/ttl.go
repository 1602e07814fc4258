package keys

import (
	"context"
	"fmt"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/text/document"
)

func expireCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:      "expire",
		Usage:     "change the time to live of a key",
		ArgsUsage: "KEY TIME|never",
		Description: `TIME counts from now, and is at least 1ms. never removes the time to live.
Prints nothing.
Exit code 3: the key does not exist.
` + conditionHelp + `
Examples:
  ringraft expire session:42 30m
  ringraft expire session:42 never
  ringraft expire session:42 1h --if-version 3`,
		Flags:  withConditionFlags(),
		Action: con.Action(2, 2, expire),
	}
}

func expire(ctx context.Context, cmd *console.Invocation, args []string) error {
	key := cmd.Key(args[0])
	var ttl time.Duration // 0: for ever
	if args[1] != "never" {
		ttl = cmd.TTL("TIME", args[1])
	}
	opts := conditionOptions(&cmd.Flags)
	if err := cmd.Connect(); err != nil {
		return err
	}
	var err error
	if ttl == 0 {
		err = cmd.Client.Persist(ctx, key, opts...)
	} else {
		err = cmd.Client.Expire(ctx, key, ttl, opts...)
	}
	if err != nil {
		return writeError(cmd, "changing the TTL of", key, err)
	}
	return cmd.Show(console.NewKey(key))
}

func ttlCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:      "ttl",
		Usage:     "print the time to live of a key",
		ArgsUsage: "KEY",
		Description: `Prints milliseconds, or none if the key does not expire.
JSON: {"key","ttl_ms"}. ttl_ms is null if the key does not expire.
Exit code 3: the key does not exist.

Examples:
  ringraft ttl session:42
  ringraft ttl session:42 -o json`,
		Flags:  console.WithClientFlags(console.ReadFlag(), console.TokenFlag(), console.KeyFlag()),
		Action: con.Action(1, 1, ttl),
	}
}

func ttl(ctx context.Context, cmd *console.Invocation, args []string) error {
	key := cmd.Key(args[0])
	if err := cmd.Connect(); err != nil {
		return err
	}
	left, err := cmd.Client.TTL(ctx, key)
	if err != nil {
		return fmt.Errorf("reading the TTL of %s: %w", console.Quoted(key), err)
	}
	text := any("none")
	if left > 0 {
		text = left.Milliseconds()
	}
	return cmd.Show(struct {
		document.KeyField
		TTL *int64 `json:"ttl_ms"`
	}{console.NewKey(key), console.Milliseconds(left)}, text)
}
