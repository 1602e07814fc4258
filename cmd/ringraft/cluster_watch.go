package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/internal/tasks"
)

func (con *console) clusterWatchCommand() *cli.Command {
	return &cli.Command{
		Name:  "watch",
		Usage: "follow the cluster's state and its moves",
		Description: `On a terminal: the first line of cluster status and a bar for each replica that moves, until
interrupted. Elsewhere: a line when the state changes, and when a move begins or is over.

JSON: a line when anything changes, {"state","summary","settled","changes":[...]}. changes are
those of cluster status. settled: nothing moves, and nothing is about to.

--until-settled ends with exit code 0 once that is so. An interrupt before that is exit code 1.

Examples:
  ringraft cluster watch
  ringraft cluster drain n2 --no-wait && ringraft cluster watch --until-settled`,
		Flags:  withClientFlags(&cli.BoolFlag{Name: "until-settled", Usage: "exit when no move is running or pending"}),
		Action: con.command(0, 0, watchCluster),
	}
}

func watchCluster(ctx context.Context, cmd *command, _ []string) error {
	until := cmd.c.Bool("until-settled")
	show := cmd.showNews()
	switch {
	case cmd.inJSON:
		show = cmd.showDocuments()
	case cmd.outTerminal:
		draw := cmd.redraw()
		show = func(doc statusDocument) error { return draw(bars(doc)) }
	}
	for {
		doc, err := cmd.diagnosed(ctx)
		if ctx.Err() != nil {
			break
		}
		if err != nil {
			return err
		}
		if err := show(doc); err != nil || until && doc.settled {
			return err
		}
		if !tasks.Pause(ctx, lookPeriod) {
			break
		}
	}
	if until {
		return errors.New("interrupted before the cluster has settled")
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
func (cmd *command) showDocuments() func(statusDocument) error {
	var last watchDocument
	return func(doc statusDocument) error {
		now := watchDocument{doc.State, doc.Summary, doc.settled, append([]changeDocument{}, doc.Changes...)}
		if reflect.DeepEqual(now, last) {
			return nil
		}
		last = now
		return cmd.printJSON(now)
	}
}

// showNews prints the state when it changes, and the moves when they begin and when they are over.
func (cmd *command) showNews() func(statusDocument) error {
	state, moves := "", map[string]bool{}
	return func(doc statusDocument) error {
		var lines []any
		if doc.lasting != state {
			state = doc.lasting
			lines = append(lines, doc.Summary)
		}
		if doc.ClusterID == "" { // nobody has answered
			return cmd.show(nil, lines...)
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
		return cmd.show(nil, lines...)
	}
}

// mostBars is how many bars fit on a small terminal.
const mostBars = 16

// bars returns the summary, and a line with a bar for each move.
func bars(doc statusDocument) []string {
	lines := []string{doc.Summary}
	for _, c := range doc.Changes[:min(len(doc.Changes), mostBars)] {
		lines = append(lines, c.bar()+" "+c.progress()+"  "+c.GroupChange.String())
	}
	if more := len(doc.Changes) - mostBars; more > 0 {
		lines = append(lines, fmt.Sprintf("and %d more", more))
	}
	return lines
}

// redraw replaces the lines that it has drawn before. The terminal cuts long ones, since a line must not become two.
func (con *console) redraw() func(lines []string) error {
	drawn := 0
	return func(lines []string) error {
		const noWrap, wrap, clear = "\x1b[?7l", "\x1b[?7h", "\x1b[J"
		up := ""
		if drawn > 0 {
			up = fmt.Sprintf("\x1b[%dA", drawn)
		}
		drawn = len(lines)
		_, err := fmt.Fprint(unguarded(con.out), up+clear+noWrap+string(visible([]byte(strings.Join(lines, "\n"))))+"\n"+wrap)
		return err
	}
}
