package jobs

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
)

func limitCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:      "limit",
		Usage:     "take from a rate limit",
		ArgsUsage: "NAME RATE",
		Description: `Takes one unit, or --take. RATE is a number and a time, such as 100/1m. Prints how many
units are left.
JSON: {"ok","left","retry_ms"}.
Exit code 4: there are too few units. The message says when to retry.

Examples:
  ringraft limit login:alice 5/1m
  ringraft limit mails 1000/1h --take 20 --burst 100`,
		Flags: console.WithClientFlags(
			&cli.Int64Flag{Name: "take", Usage: "take `NUMBER` units", Value: 1},
			&cli.Int64Flag{Name: "burst", Usage: "`NUMBER` of units that can be taken at once", DefaultText: "the count in RATE"},
		),
		Action: con.Action(2, 2, limit),
	}
}

// LimitDocument is the JSON output of limit.
type LimitDocument struct {
	OK    bool  `json:"ok"`
	Left  int64 `json:"left"`
	Retry int64 `json:"retry_ms,omitempty"`
}

func limit(ctx context.Context, cmd *console.Invocation, args []string) error {
	rate := rate(&cmd.Flags, args[1])
	if err := cmd.Connect(); err != nil {
		return err
	}
	t, err := cmd.Client.Take(ctx, args[0], cmd.CLI.Int64("take"), rate)
	if err != nil {
		return fmt.Errorf("the limit %s: %w", console.Quoted(args[0]), err)
	}
	if err := cmd.Show(LimitDocument{t.OK, t.Left, t.Retry.Milliseconds()}, t.Left); err != nil {
		return err
	}
	if !t.OK {
		return fmt.Errorf("the limit %s: %w: try again in %v", console.Quoted(args[0]), client.ErrConditionNotMet, t.Retry)
	}
	return nil
}

func rate(f *console.Flags, text string) client.Rate {
	number, per, _ := strings.Cut(text, "/")
	d, err := time.ParseDuration(per)
	if err != nil || d <= 0 {
		f.Reject(console.Usagef("RATE is %q; it must be a number and a time, such as 100/1m", text))
	}
	return client.Rate{Units: f.ParseInt("the count in RATE", number), Per: d, Burst: f.CLI.Int64("burst")}
}
