package main

import (
	"context"
	"fmt"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/internal/tasks"
)

func (con *console) clusterEventsCommand() *cli.Command {
	return &cli.Command{
		Name:  "events",
		Usage: "print the cluster's event log",
		Description: `Nodes that joined, left or were declared lost, replicas that moved, changed settings, upgrades,
locks that were broken: the last 1,000 events, the oldest first. Needs feature level 7.

JSON: a line per event, {"number","time","event",...}. time is in ms since the Unix epoch.
event is cluster-formed, node-joined, node-leaving, node-staying, node-lost, node-removed,
change-begun, change-done, change-given-up, group-recovered, level-raised, setting-changed,
readers-changed, restore-begun, restore-done, restore-given-up or lock-broken. The other
fields are those that the event needs: node, group, from, to, nodes, why, setting, value,
lock, token.

Examples:
  ringraft cluster events
  ringraft cluster events --follow -o json`,
		Flags:  withClientFlags(&cli.BoolFlag{Name: "follow", Usage: "keep printing new events, until interrupted"}),
		Action: con.connected(0, 0, printEvents),
	}
}

// lookPeriod is the time between two looks at the cluster, for commands that follow it.
const lookPeriod = 500 * time.Millisecond

func printEvents(ctx context.Context, cmd *command, _ []string) error {
	for last := uint64(0); ; {
		events, err := cmd.client.History(ctx, last)
		if ctx.Err() != nil {
			return nil // an interrupt is how it ends
		}
		if err != nil {
			return fmt.Errorf("asking for the events: %w", err)
		}
		for _, e := range events {
			last = e.Number
			if err := cmd.show(e, time.UnixMilli(e.Time).UTC().Format(time.RFC3339)+" "+e.String()); err != nil {
				return err
			}
		}
		if !cmd.c.Bool("follow") || !tasks.Pause(ctx, lookPeriod) {
			return nil
		}
	}
}
