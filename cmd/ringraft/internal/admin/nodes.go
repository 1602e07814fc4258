package admin

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
)

// The commands that let nodes leave the cluster. A node joins with ringraft server --join.

func clusterDrainCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:      "drain",
		Usage:     "move all replicas away from a node",
		ArgsUsage: "NODE",
		Description: `Moves the replicas of NODE to other nodes, while the cluster stays online. Waits until that is done.
Ctrl-C stops waiting, but not the drain. Afterwards, remove the node, or cancel the drain with undrain. To restart a node, just stop it: that needs no drain.

With --leaders, only the leaderships move, and the node stays. Use it before maintenance. To keep
leaders away for good, see cluster priority.

Exit code 2: the other nodes cannot take the replicas. 5: it was not done within --wait.

Examples:
  ringraft cluster drain n2 --dry-run
  ringraft cluster drain n2
  ringraft cluster remove n2`,
		Flags: changeFlags("print what would move, and change nothing",
			&cli.BoolFlag{Name: "leaders", Usage: "move only the leaderships"}),
		Action: con.ConnectedAction(1, 1, func(ctx context.Context, cmd *console.Invocation, args []string) error {
			if cmd.CLI.Bool("leaders") {
				return moveLeaders(ctx, cmd, args[0])
			}
			return empty(ctx, cmd, args[0], "leaving", placement.Leaving)
		}),
	}
}

func clusterReplaceCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:      "replace",
		Usage:     "replace a node whose data is lost",
		ArgsUsage: "NODE",
		Description: `Rebuilds all replicas of NODE on other nodes. If there are too few, start a
new node with --join. It can have the same name, and must have an empty data directory.

The cluster never accepts the old data of NODE again. So use this only if that data is lost.

Examples:
  ringraft cluster replace n3
  ringraft server --id n3 --data /var/lib/ringraft/n3 --join 10.0.0.1:7411 ...`,
		Flags: changeFlags("print what would be copied, and change nothing"),
		Action: con.ConnectedAction(1, 1, func(ctx context.Context, cmd *console.Invocation, args []string) error {
			return empty(ctx, cmd, args[0], "lost", placement.Lost)
		}),
	}
}

func clusterUndrainCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name: "undrain", Usage: "cancel the drain of a node", ArgsUsage: "NODE",
		Description: `Replicas move back to the node, until the load is balanced.

Examples:
  ringraft cluster undrain n2`,
		Flags:  console.WithClientFlags(&cli.BoolFlag{Name: "dry-run", Usage: "print what would move back, and change nothing"}),
		Action: nodeStateAction(con, "member", func(m placement.Map, node string) (placement.Map, error) { return m.WithState(node, placement.Member) }),
	}
}

func clusterRemoveCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name: "remove", Usage: "take a node out of the cluster", ArgsUsage: "NODE",
		Description: `The node must have no replicas: see drain and replace. If it is still running, it exits.
The certificates that it has used are revoked. To add the node again, issue a new one.
Exit code 2: it still has some replicas.

Examples:
  ringraft cluster remove n2`,
		Flags:  console.WithClientFlags(&cli.BoolFlag{Name: "dry-run", Usage: "check whether the node can be removed, and change nothing"}),
		Action: nodeStateAction(con, "removed", placement.Map.WithoutNode),
	}
}

// nodeStateAction changes the state of a node at once. change does the same to a map.
func nodeStateAction(con *console.Console, state string, change func(m placement.Map, node string) (placement.Map, error)) cli.ActionFunc {
	return con.ConnectedAction(1, 1, func(ctx context.Context, cmd *console.Invocation, args []string) error {
		if cmd.CLI.Bool("dry-run") {
			return dryRunChange(ctx, cmd, func(m placement.Map) (placement.Map, error) { return change(m, args[0]) })
		}
		return setState(ctx, cmd.Client, args[0], state)
	})
}

// empty says that a node is leaving or lost, and waits until it has no replicas.
func empty(ctx context.Context, cmd *console.Invocation, node, state string, s placement.NodeState) error {
	if cmd.CLI.Bool("dry-run") {
		return dryRun(ctx, cmd, func(m placement.Map, r placement.Report) ([]placement.Proposal, error) {
			return placement.NewPlanner(m, r).Vacate(node, s)
		})
	}
	if err := direct.Of(cmd.Client).Change(ctx, clusterop.SetNode{Node: node, State: state}); err != nil {
		return fmt.Errorf("changing node %s: %w", console.Quoted(node), err)
	}
	return follow(ctx, cmd, func(m placement.Map) (left int, text string) {
		groups := groupsOn(m, node)
		text = fmt.Sprintf("%s: %d replicas left", node, len(groups))
		if len(groups) > 0 {
			text += ", of group " + shorten(groups)
		}
		return len(groups), text
	})
}

// groupsOn names the groups that still have a replica on a node, also one that is lost there. Of the meta group, only a replica that votes
// counts: until then, the node cannot be removed.
func groupsOn(m placement.Map, node string) (groups []string) {
	if slices.Contains(m.Voters(), node) {
		groups = append(groups, "meta")
	}
	for _, g := range m.Groups {
		if _, found := g.Member(node); found {
			groups = append(groups, strconv.FormatUint(g.ID, 10))
		}
	}
	return groups
}

// shorten joins names with commas. Of a long list it shows the beginning.
func shorten(names []string) string {
	const shown = 10
	if len(names) > shown {
		names = append(slices.Clip(names[:shown]), "…")
	}
	return strings.Join(names, ", ")
}
