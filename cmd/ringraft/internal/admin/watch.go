package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

func clusterWatchCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:  "watch",
		Usage: "follow the cluster's state and its moves",
		Description: `On a terminal: the first line of cluster status and a bar for each replica that moves, until
interrupted. Elsewhere: a line when the state changes, and when a move starts or ends.

JSON: a line when anything changes, {"state","summary","settled","changes":[...]}. changes are
those of cluster status. settled: no move is running or pending.

--until-settled exits with code 0 once the cluster has settled. An interrupt before that is exit code 1.

Examples:
  ringraft cluster watch
  ringraft cluster drain n2 --no-wait && ringraft cluster watch --until-settled`,
		Flags:  console.WithClientFlags(&cli.BoolFlag{Name: "until-settled", Usage: "exit when no move is running or pending"}),
		Action: con.Action(0, 0, watchCluster),
	}
}

func watchCluster(ctx context.Context, cmd *console.Invocation, _ []string) error {
	until := cmd.CLI.Bool("until-settled")
	show := showNews(cmd)
	switch {
	case cmd.JSON:
		show = showDocuments(cmd)
	case cmd.OutTerminal:
		draw := cmd.Redraw()
		show = func(doc StatusDocument) error { return draw(bars(doc)) }
	}
	for {
		doc, err := diagnosed(ctx, cmd)
		if ctx.Err() != nil {
			break
		}
		if err != nil {
			return err
		}
		if err := show(doc); err != nil || until && doc.settled {
			return err
		}
		if !tasks.Pause(ctx, pollInterval) {
			break
		}
	}
	if until {
		return errors.New("interrupted before the cluster settled")
	}
	return nil // an interrupt is how it ends
}

// watchDocument is a line of cluster watch in JSON.
type watchDocument struct {
	State   string           `json:"state"`
	Summary string           `json:"summary"`
	Settled bool             `json:"settled"`
	Changes []changeDocument `json:"changes"`
}

// showDocuments prints each document that differs from the last one.
func showDocuments(cmd *console.Invocation) func(StatusDocument) error {
	var last watchDocument
	return func(doc StatusDocument) error {
		now := watchDocument{doc.State, doc.Summary, doc.settled, append([]changeDocument{}, doc.Changes...)}
		if reflect.DeepEqual(now, last) {
			return nil
		}
		last = now
		return cmd.PrintJSON(now)
	}
}

// showNews prints the state when it changes, and the moves when they begin and when they are over.
func showNews(cmd *console.Invocation) func(StatusDocument) error {
	state, moves := "", map[string]bool{}
	return func(doc StatusDocument) error {
		var lines []any
		if doc.lasting != state {
			state = doc.lasting
			lines = append(lines, doc.Summary)
		}
		if doc.ClusterID == "" { // nobody has answered
			return cmd.Show(nil, lines...)
		}
		now := map[string]bool{}
		for _, c := range doc.Changes {
			move := c.GroupChange.String()
			if now[move] = true; !moves[move] {
				lines = append(lines, "now: "+move)
			}
		}
		for _, move := range slices.Sorted(maps.Keys(moves)) {
			if !now[move] {
				lines = append(lines, "over: "+move)
			}
		}
		moves = now
		return cmd.Show(nil, lines...)
	}
}

// mostBars is how many bars fit on a small terminal.
const mostBars = 16

// bars returns the summary, and a line with a bar for each move.
func bars(doc StatusDocument) []string {
	lines := []string{doc.Summary}
	for _, c := range doc.Changes[:min(len(doc.Changes), mostBars)] {
		lines = append(lines, c.bar()+" "+c.progress()+"  "+c.GroupChange.String())
	}
	if more := len(doc.Changes) - mostBars; more > 0 {
		lines = append(lines, fmt.Sprintf("and %d more", more))
	}
	return lines
}

func clusterEventsCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:  "events",
		Usage: "print the cluster's event log",
		Description: `Nodes that joined, left or were declared lost, replicas that moved, changed settings, upgrades,
locks that were broken: the last 1,000 events, the oldest first.

JSON: a line per event, {"number","time","event",...}. time is in ms since the Unix epoch.
event is cluster-formed, node-joined, node-leaving, node-staying, node-lost, node-removed,
change-begun, change-done, change-given-up, group-recovered, level-raised, setting-changed,
readers-changed, restore-begun, restore-done, restore-given-up, lock-broken, role-changed or handed-over.
The other fields are those that the event needs: node, group, from, to, nodes, why, setting,
value, lock, token.

Examples:
  ringraft cluster events
  ringraft cluster events --follow -o json`,
		Flags:  console.WithClientFlags(&cli.BoolFlag{Name: "follow", Usage: "keep printing new events, until interrupted"}),
		Action: con.ConnectedAction(0, 0, printEvents),
	}
}

// pollInterval is the time between two looks at the cluster, for commands that follow it.
const pollInterval = 500 * time.Millisecond

func printEvents(ctx context.Context, cmd *console.Invocation, _ []string) error {
	for last := uint64(0); ; {
		events, err := direct.Of(cmd.Client).History(ctx, last)
		if ctx.Err() != nil {
			return nil // an interrupt is how it ends
		}
		if err != nil {
			return fmt.Errorf("fetching the events: %w", err)
		}
		for _, e := range events {
			last = e.Number
			if err := cmd.Show(e, time.UnixMilli(e.Time).UTC().Format(time.RFC3339)+" "+e.String()); err != nil {
				return err
			}
		}
		if !cmd.CLI.Bool("follow") || !tasks.Pause(ctx, pollInterval) {
			return nil
		}
	}
}
