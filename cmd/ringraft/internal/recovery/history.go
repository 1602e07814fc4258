package recovery

import (
	"context"
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/recordfile"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/internal/redis/rdb"
	"github.com/ringraft/ringraft/internal/text/document"
	"github.com/ringraft/ringraft/server/transfer/archive"
)

func historyCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name: "history", Usage: "print each change of a key, from the archive", ArgsUsage: "KEY",
		Description: `The first line has the key's state at --since. Later lines of a collection have the elements that
were added, removed or changed. Long values are cut. JSON has whole strings, and up to 1,000
elements and changes: {"time","event","version","deadline","value","type","elements","length",
"changed","changes":[{"of","index","old","new"}]}.

With --archive, it needs no cluster. Exit code 4: too little memory here.

Examples:
  ringraft history jobs:42 --since 1h
  ringraft history cart:7 --db 3 --since 14:02 -o json`,
		Flags: console.WithClientFlags(
			&cli.StringFlag{Name: "since", Usage: "`TIME` to start at: " + timeForms, Value: "1h"},
			&cli.IntFlag{Name: "db", Usage: "Redis database `N`"},
			console.KeyFlag(), archiveFlag(), fromClusterFlag(), identityFlag(), memoryFlag(),
		),
		Action: con.Action(1, 1, showHistory),
	}
}

func showHistory(ctx context.Context, cmd *console.Invocation, args []string) error {
	free := memoryOf(cmd)
	since := whenOf(cmd, "since")
	key := database.Key(cmd.Int("db", 0, database.Count-1), []byte(cmd.Key(args[0])))
	if err := op.CheckClientKey(key); err != nil {
		return err
	}
	if cmd.CLI.String("archive") == "" {
		if err := cmd.Connect(); err != nil {
			return err
		}
		if err := catchUp(ctx, cmd.Client); err != nil {
			cmd.Note("ringraft: the last changes may be missing: %v", err)
		}
	}
	a, err := openArchive(ctx, cmd)
	if err != nil {
		return err
	}
	defer a.Close()
	free = free.orMeasured(ctx, cmd.Client)
	a.Guard = free.guard()
	defer a.Guard.Stop()
	if !cmd.JSON {
		a.StringBytes = shownBytes
	}
	db, _ := database.Split(key)
	a.Scope.Databases = database.Only(db)
	bar := a.showProgress()
	defer bar.Close()
	err = a.History(ctx, key, since, func(c archive.Change) error {
		_ = bar.Close() // it is only for display
		if cmd.JSON {
			return cmd.PrintJSON(newChangeDocument(c))
		}
		return cmd.Print(changeLine(c))
	})
	return free.explain(err)
}

type changeDocument struct {
	Time     int64  `json:"time"`
	Event    string `json:"event"`
	Version  uint64 `json:"version,omitempty"`
	Deadline int64  `json:"deadline,omitempty"`
	*document.ValueField
	recordfile.Line
	*differenceFields
}

func newChangeDocument(c archive.Change) changeDocument {
	doc := changeDocument{Time: c.Time, Event: c.Event, Version: c.Version, Deadline: c.Deadline}
	switch {
	case c.Content == nil:
	case c.Content.Type == rdb.String:
		doc.ValueField = console.NewValue(c.Content.Value)
	default:
		doc.Line = recordfile.LineOf(c.Content)
	}
	if c.Content != nil && c.Difference != nil {
		doc.differenceFields = newDifferenceFields(c.Content.Type, c.Difference)
	}
	return doc
}

func changeLine(c archive.Change) string {
	line := fmt.Sprintf("%s  %-7s  ", formatTime(c.Time), c.Event)
	switch {
	case c.Event == archive.EventGap:
		line += "the archive lacks the next changes"
	case c.Content == nil && c.Version != 0:
		line += "(changed again in the same commit)"
	case c.Content != nil && c.Difference != nil:
		line += differenceText(c.Content.Type, c.Difference)
	case c.Content != nil:
		line += contentText(c.Content)
	}
	if c.Deadline != 0 {
		line += "  expires " + formatTime(c.Deadline)
	}
	return strings.TrimSpace(line)
}

// shownElements is how many elements of a collection a line has.
const shownElements = 10

func contentText(p *rdb.Part) string {
	if p.Type == rdb.String {
		return console.Quoted(string(p.Value))
	}
	var shown []string
	for _, e := range p.Elements[:min(len(p.Elements), shownElements)] {
		text := console.Quoted(string(e.Name))
		switch p.Type {
		case rdb.Hash:
			text += "=" + console.Quoted(string(e.Value))
		case rdb.Sorted:
			text += fmt.Sprint("=", e.Score)
		}
		shown = append(shown, text)
	}
	for _, e := range p.Entries[:min(len(p.Entries), shownElements)] {
		shown = append(shown, e.ID.String())
	}
	count := fmt.Sprint(p.Len())
	if p.More {
		count = "over " + count
	}
	if p.More || p.Len() > shownElements {
		shown = append(shown, "…")
	}
	return fmt.Sprintf("%s of %s: %s", p.Type, count, strings.Join(shown, " "))
}
