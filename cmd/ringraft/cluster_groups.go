package main

import (
	"context"
	"fmt"
	"strconv"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/placement"
)

func (con *console) clusterGroupsCommand() *cli.Command {
	return &cli.Command{
		Name:      "groups",
		Usage:     "split groups until there are NUMBER",
		ArgsUsage: "NUMBER",
		Description: `More groups use more nodes and processors. Each split gives half of a group's slots to a new
group, while the cluster serves. These slots take no requests for a few milliseconds.

With a fixed max-bytes, each new group may hold that much too. Groups cannot be merged again.

Examples:
  ringraft cluster groups 8 --dry-run
  ringraft cluster groups 8`,
		Flags: changeFlags("print which groups would be split, and change nothing"),
		Action: con.connected(1, 1, func(ctx context.Context, cmd *command, args []string) error {
			n, err := strconv.Atoi(args[0])
			if err != nil {
				return usagef("%s is not a number of groups", quoted(args[0]))
			}
			return cmd.divide(ctx, n)
		}),
	}
}

// divide asks for a number of groups, and waits until there are so many.
func (cmd *command) divide(ctx context.Context, n int) error {
	if cmd.c.Bool("dry-run") {
		return cmd.foreseeChange(ctx, func(m placement.Map) (placement.Map, error) { return m.WithGroups(n) })
	}
	if err := cmd.client.SetGroups(ctx, n); err != nil {
		return fmt.Errorf("dividing groups: %w", err)
	}
	return cmd.follow(ctx, func(m placement.Map) (left int, text string) {
		return n - len(m.Groups), fmt.Sprintf("%d of %d groups", len(m.Groups), n)
	})
}
