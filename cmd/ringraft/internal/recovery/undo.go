package recovery

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/archive"
	"github.com/ringraft/ringraft/internal/database"
	"github.com/ringraft/ringraft/internal/undo"
	"github.com/ringraft/ringraft/op"
)

func undoCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name: "undo", Usage: "bring some keys back to an earlier time, from the archive", ArgsUsage: "[PREFIX]",
		Description: `It shows what would change, and asks. Deleted keys come back, changed ones are reverted, and newer
ones are deleted. Each key changes atomically, while the cluster serves. Locks stay as they are.

It needs an administrator, and the memory of one group. After an interruption, repeat it with the
time that it has printed. --to before-undo takes the last undo back. Exit code 4: too little room.
JSON: {"to","before","restored","reverted","deleted","unchanged","expired","kept","locks","native"}.

Examples:
  ringraft undo jobs: --to 14:02
  ringraft undo --db 3 --to 10m --dry-run
  ringraft undo --all --to before-flush --missing-only --yes`,
		Flags: console.WithClientFlags(
			&cli.StringFlag{Name: "to", Usage: "`TIME` to go back to: " + timeForms},
			&cli.IntFlag{Name: "db", Usage: "Redis database `N`. Without a PREFIX, all its keys are meant"},
			&cli.BoolFlag{Name: "all", Usage: "all databases"},
			&cli.BoolFlag{Name: "missing-only", Usage: "only bring back keys that are absent now"},
			&cli.BoolFlag{Name: "may-evict", Usage: "let a full cache evict by its policy to make room, also other keys"},
			&cli.BoolFlag{Name: "yes", Usage: "do not ask"},
			&cli.BoolFlag{Name: "dry-run", Usage: "only show what would change"},
			console.KeyFlag(), archiveFlag(), identityFlag(),
		),
		Action: con.Action(0, 1, runUndo),
	}
}

type undoDocument struct {
	To     int64 `json:"to"`
	Before int64 `json:"before,omitempty"` // the time to go back to for undoing this
	undo.Counts
}

func scopeOf(cmd *console.Invocation, args []string) undo.Scope {
	scope := undo.Scope{Database: cmd.Int("db", 0, database.Count-1), MissingOnly: cmd.CLI.Bool("missing-only"), MayEvict: cmd.CLI.Bool("may-evict")}
	if len(args) > 0 {
		scope.Prefix = []byte(cmd.Key(args[0]))
	}
	switch all, one := cmd.CLI.Bool("all"), cmd.CLI.IsSet("db"); {
	case all && one:
		cmd.Reject(console.Usagef("--all and --db cannot be used together"))
	case all:
		scope.Database = undo.AllDatabases
	case one:
	case len(scope.Prefix) == 0: // perhaps an unset variable
		cmd.Reject(console.Usagef("name the keys to undo: a PREFIX, --db N, or --all"))
	default:
		scope.Database, scope.Prefix = database.Split(scope.Prefix)
	}
	return scope
}

func describeScope(s undo.Scope) string {
	text := fmt.Sprint("database ", s.Database)
	if s.Database == undo.AllDatabases {
		text = "all databases"
	}
	if len(s.Prefix) > 0 {
		text = fmt.Sprintf("prefix %s in %s", console.Quoted(string(s.Prefix)), text)
	}
	if s.MissingOnly {
		text = "missing keys of " + text
	}
	return text
}

func runUndo(ctx context.Context, cmd *console.Invocation, args []string) error {
	scope := scopeOf(cmd, args)
	when := whenOf(cmd, "to")
	if when == (archive.When{}) {
		cmd.Reject(console.Usagef("--to needs a time in the past: %s", timeForms))
	}
	if err := cmd.Connect(); err != nil {
		return err
	}
	plan, to, err := planUndo(ctx, cmd, scope, when)
	if err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	defer plan.Close()
	previewUndo(cmd, scope, plan)
	if plan.Changes() == 0 || cmd.CLI.Bool("dry-run") {
		return cmd.Show(undoDocument{To: to, Counts: plan.Counts}, "nothing was changed")
	}
	if !cmd.CLI.Bool("yes") {
		if err := cmd.Ask(ctx, "Type yes to continue: ", "yes"); err != nil {
			return err
		}
	}
	return applyUndo(ctx, cmd, scope, plan, to)
}

// planUndo also returns the time of the instant.
func planUndo(ctx context.Context, cmd *console.Invocation, scope undo.Scope, when archive.When) (*undo.Plan, int64, error) {
	lag := catchUp(ctx, cmd.Client)
	if errors.Is(lag, client.ErrRefused) { // it needs the same right and feature level
		return nil, 0, fmt.Errorf("undo is refused: %w", lag)
	}
	a, err := openArchive(ctx, cmd)
	if err != nil {
		return nil, 0, err
	}
	defer a.Close()
	if err := tolerateLag(cmd, when, lag); err != nil {
		return nil, 0, err
	}
	instant, err := a.choose(ctx, when)
	if err != nil {
		return nil, 0, err
	}
	bar := a.showProgress()
	defer bar.Close()
	past := func(visit func(uint16, []op.Adopted) error) error { return instant.Records(ctx, visit) }
	compared := 0
	plan, err := undo.NewPlan(ctx, cmd.Client, scope, past, instant.ClusterTime(), func(keys int) {
		compared += keys
		bar.Describe(fmt.Sprintf("%d keys read; replaying", compared))
	})
	return plan, instant.WallTime, err
}

func previewUndo(cmd *console.Invocation, scope undo.Scope, plan *undo.Plan) {
	cmd.Note("%s: %d to restore, %d to revert, %d to delete, %d unchanged", describeScope(scope), plan.Restored, plan.Reverted, plan.Deleted, plan.Unchanged)
	for _, c := range plan.Samples {
		line := fmt.Sprintf("  %-7s  %-6s  %s", c.Action, c.Type, console.Quoted(string(c.Key)))
		if c.Database != 0 {
			line += fmt.Sprint(" in database ", c.Database)
		}
		cmd.Note("%s", line)
	}
	if more := plan.Changes() - int64(len(plan.Samples)); more > 0 {
		cmd.Note("  and %d more", more)
	}
	leftAlone := func(n int64, what string) {
		if n > 0 {
			cmd.Note("left alone: %d %s", n, what)
		}
	}
	leftAlone(plan.Kept, "newer keys")
	leftAlone(plan.Expired, "keys that would have expired by now")
	leftAlone(plan.Locks, "locks of Redis clients")
	leftAlone(plan.Native, "native locks, rate limits and queues")
	if plan.Counts == (undo.Counts{}) && strings.Contains(string(scope.Prefix), "*") {
		cmd.Note("PREFIX is no pattern: leave out the *")
	}
}

func applyUndo(ctx context.Context, cmd *console.Invocation, scope undo.Scope, plan *undo.Plan, to int64) error {
	note := fmt.Sprintf("%s back to %s; keys to change: %d", describeScope(scope), formatTime(to), plan.Changes())
	before, _, err := cmd.Client.RestorePoint(ctx, op.RestorePoint{Reason: op.PointUndo, Note: note})
	if err != nil {
		return fmt.Errorf("nothing was changed: %w: %v", client.ErrUnavailable, err)
	}
	if before == 0 {
		cmd.Note("the cluster no longer archives, so this undo cannot be undone")
	} else {
		cmd.Note("to take this undo back, use --to %s", formatTime(before))
	}
	bar := cmd.NewProgress(plan.Changes(), "writing", false)
	done, err := plan.Apply(ctx, func(keys int) { _ = bar.Add(keys) }) // it is only for display
	_ = bar.Finish()
	if err != nil {
		return fmt.Errorf("%d of %d keys are done; repeat the command with --to %s: %w", done.Changes(), plan.Changes(), formatTime(to), err)
	}
	text := fmt.Sprintf("%d restored, %d reverted, %d deleted", done.Restored, done.Reverted, done.Deleted)
	return cmd.Show(undoDocument{To: to, Before: before, Counts: done}, text)
}
