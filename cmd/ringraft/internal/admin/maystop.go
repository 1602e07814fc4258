package admin

import (
	"context"
	"errors"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/health"
)

func clusterMayStopCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:      "may-stop",
		Usage:     "tell whether the cluster can do without a node now",
		ArgsUsage: "NODE",
		Description: `NODE may stop if each of its groups keeps a majority whose nodes have caught up and reach each
other. A node that gets SIGTERM waits by the same rule. With fewer than three nodes, or with one
replica, waiting cannot help, so the answer is yes.

The answer reserves nothing: ask for one node at a time, and stop it before you ask for the next.

Exit codes:
  0  it may stop
  3  the cluster has no such node
  4  it must not stop now
  5  no node answers

JSON: {"node","may_stop","summary"}

Examples:
  until ringraft cluster may-stop n2; do sleep 1; done; ssh n2 reboot`,
		Flags:  console.ClientFlags(),
		Action: con.ConnectedAction(1, 1, printMayStop),
	}
}

// stopVerdict is the answer of cluster may-stop.
type stopVerdict struct {
	Node    string `json:"node"`
	MayStop bool   `json:"may_stop"`
	Summary string `json:"summary"`
	code    int
}

func printMayStop(ctx context.Context, cmd *console.Invocation, args []string) error {
	m, answers, err := Survey(ctx, cmd.Client)
	if err != nil {
		return console.Wrapf(err, "fetching the status")
	}
	verdict := newStopVerdict(args[0], m, answers)
	err = cmd.Show(verdict, verdict.Summary)
	if verdict.MayStop {
		return err
	}
	return errors.Join(err, console.ExitStatus(verdict.code))
}

func newStopVerdict(node string, m placement.Map, answers []clusterop.NodeStatus) stopVerdict {
	if _, found := m.Node(node); !found {
		return stopVerdict{Node: node, Summary: "the cluster has no node " + console.Quoted(node) + "; see ringraft cluster members", code: console.ExitNotFound}
	}
	if !health.SurvivesStops(m) {
		return stopVerdict{Node: node, MayStop: true, Summary: node + " may stop, but that can cause an outage: the cluster has fewer than three nodes, or one replica"}
	}
	err := health.MayStop(node, m, answers)
	if err != nil {
		return stopVerdict{Node: node, Summary: strings.TrimPrefix(err.Error(), health.Unavailable+": "), code: console.ExitCondition}
	}
	return stopVerdict{Node: node, MayStop: true, Summary: node + " may stop"}
}
