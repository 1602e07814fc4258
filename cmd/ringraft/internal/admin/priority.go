package admin

import (
	"context"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/op/clusterop"
)

func clusterPriorityCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:      "priority",
		Usage:     "say how much a node is wanted as a leader",
		ArgsUsage: "NODE PRIORITY",
		Description: `Sets Redis's replica-priority of NODE, which must be running. The default is 100. Sound nodes with
the lowest number lead. A node with 0 leads only while no other can. Leaders move within seconds.

The node keeps the value over restarts, until you edit its --replica-priority. cluster members shows it.

Examples:
  ringraft cluster priority n3 0
  ringraft cluster priority n1 10`,
		Flags:  console.ClientFlags(),
		Action: con.Action(2, 2, setPriority),
	}
}

func setPriority(ctx context.Context, cmd *console.Invocation, args []string) error {
	change := clusterop.SetPriority{Node: args[0], Priority: cmd.ParseInt("PRIORITY", args[1])}
	if err := cmd.Connect(); err != nil {
		return err
	}
	err := direct.Of(cmd.Client).Change(ctx, change)
	if err != nil {
		return fmt.Errorf("setting the priority of %s: %w", console.Quoted(change.Node), err)
	}
	return nil
}
