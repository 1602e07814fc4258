package recovery

import (
	"context"
	"errors"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/undo"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/clusterop"
	"github.com/ringraft/ringraft/internal/redis/database"
	"github.com/ringraft/ringraft/server/transfer"
	"github.com/ringraft/ringraft/server/transfer/archive"
)

func undoCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name: "undo", Usage: "bring some keys back to an earlier time, from the archive", ArgsUsage: "[PREFIX]",
		Description: `It shows what would change, and asks. Deleted keys come back, changed ones are reverted, and newer
ones are deleted. Each key changes atomically, while the cluster serves. Locks stay as they are.
If programs have created keys again, it names them, and says what each choice loses.

It needs an administrator. After an interruption, repeat it with the time that it has printed.
--to before-undo takes the last undo back. Exit code 4: too little room, or too little memory here.
JSON: {"to","before","restored","reverted","deleted","unchanged","expired","kept","locks","native",
"conflicts","withheld"}. With --dry-run, "keys" lists the whole plan. With --may-evict, "evicted"
and "evicted_keys" count and name what the cluster has evicted.

Examples:
  ringraft undo jobs: --to 14:02
  ringraft undo cart:7 --exact --to "Dec 28 14:02:30"
  ringraft undo --db 3 --to 10m --dry-run -o json
  ringraft undo bull:mails: --to before-flush --into-db 9
  ringraft undo --all --to before-flush --missing-only --yes`,
		Flags: console.WithClientFlags(
			&cli.StringFlag{Name: "to", Usage: "`TIME` to go back to: " + timeForms},
			&cli.IntFlag{Name: "db", Usage: "Redis database `N`. Without a PREFIX, all its keys are meant"},
			&cli.BoolFlag{Name: "all", Usage: "all databases"},
			&cli.BoolFlag{Name: "exact", Usage: "PREFIX is the whole name of one key"},
			&cli.BoolFlag{Name: "missing-only", Usage: "only bring back keys that are absent now"},
			&cli.IntFlag{Name: "into-db", Usage: "put the old keys into the empty database `N`, and change no others", DefaultText: "their own"},
			&cli.BoolFlag{Name: "with-locks", Usage: "also bring back absent keys that may be released locks"},
			&cli.BoolFlag{Name: "may-evict", Usage: "let a full cache evict by its policy to make room, also other keys"},
			console.EvictedKeysFlag(),
			&cli.BoolFlag{Name: "yes", Usage: "do not ask"},
			&cli.BoolFlag{Name: "dry-run", Usage: "only show what would change"},
			console.KeyFlag(), archiveFlag(), fromClusterFlag(), identityFlag(), memoryFlag(),
		),
		Action: con.Action(0, 1, runUndo),
	}
}

func scopeOf(cmd *console.Invocation, args []string) undo.Scope {
	scope := undo.Scope{
		Database: cmd.Int("db", 0, database.Count-1), Exact: cmd.CLI.Bool("exact"),
		MissingOnly: cmd.CLI.Bool("missing-only"), WithLocks: cmd.CLI.Bool("with-locks"), MayEvict: cmd.CLI.Bool("may-evict"),
	}
	if cmd.CLI.IsSet("into-db") {
		scope.Into = new(cmd.Int("into-db", 0, database.Count-1))
	}
	if len(args) > 0 {
		scope.Prefix = []byte(cmd.Key(args[0]))
	}
	switch all, one := cmd.CLI.Bool("all"), cmd.CLI.IsSet("db"); {
	case all && one:
		cmd.Reject(console.Usagef("--all and --db cannot be used together"))
	case scope.Exact && len(args) == 0:
		cmd.Reject(console.Usagef("--exact needs the name of a key"))
	case all && scope.Into != nil:
		cmd.Reject(console.Usagef("--into-db takes the keys of one database; use --db in the place of --all"))
	case all:
		scope.Database = undo.AllDatabases
	case one:
	case len(scope.Prefix) == 0: // perhaps an unset variable
		cmd.Reject(console.Usagef("name the keys to undo: a PREFIX, --db N, or --all"))
	default:
		scope.Database, scope.Prefix = database.Split(scope.Prefix)
	}
	if scope.Into != nil && *scope.Into == scope.Database {
		cmd.Reject(console.Usagef("--into-db is %d, the keys' own database; name an empty one", *scope.Into))
	}
	return scope
}

func describeScope(s undo.Scope) string {
	text := fmt.Sprint("database ", s.Database)
	if s.Database == undo.AllDatabases {
		text = "all databases"
	}
	switch {
	case s.Exact:
		text = fmt.Sprintf("key %s in %s", console.Quoted(string(s.Prefix)), text)
	case len(s.Prefix) > 0:
		text = fmt.Sprintf("prefix %s in %s", console.Quoted(string(s.Prefix)), text)
	}
	if s.Into != nil {
		text += fmt.Sprint(" into database ", *s.Into)
	}
	if s.MissingOnly {
		text = "missing keys of " + text
	}
	return text
}

func runUndo(ctx context.Context, cmd *console.Invocation, args []string) error {
	return cmd.WithEvictedKeys(func(evicted *transfer.KeyFile) error { return undoKeys(ctx, cmd, args, evicted) })
}

func undoKeys(ctx context.Context, cmd *console.Invocation, args []string, evicted *transfer.KeyFile) error {
	scope := scopeOf(cmd, args)
	free := memoryOf(cmd)
	when := whenOf(cmd, "to")
	if when == (archive.When{}) {
		cmd.Reject(console.Usagef("--to needs a time in the past: %s", timeForms))
	}
	if err := cmd.Connect(); err != nil {
		return err
	}
	free = free.orMeasured(ctx, cmd.Client)
	guard := free.guard()
	defer guard.Stop()
	plan, to, err := planUndo(ctx, cmd, scope, when, &undo.Options{Guard: guard, List: wantsWholePlan(cmd), EvictedKeys: evicted})
	if err != nil {
		return fmt.Errorf("nothing was changed: %w", free.explain(err))
	}
	defer plan.Close()
	previewUndo(cmd, scope, plan, when.Before)
	if wantsWholePlan(cmd) {
		return printWholePlan(cmd, newUndoDocument(to, plan), plan)
	}
	if plan.Changes() == 0 || cmd.CLI.Bool("dry-run") {
		return cmd.Show(newUndoDocument(to, plan), "nothing was changed")
	}
	if !cmd.CLI.Bool("yes") {
		if err := cmd.Ask(ctx, "Type yes to continue: ", "yes"); err != nil {
			return err
		}
	}
	return applyUndo(ctx, cmd, scope, plan, to)
}

func wantsWholePlan(cmd *console.Invocation) bool { return cmd.JSON && cmd.CLI.Bool("dry-run") }

// planUndo completes options. It also returns the time of the instant.
func planUndo(ctx context.Context, cmd *console.Invocation, scope undo.Scope, when archive.When, options *undo.Options) (*undo.Plan, int64, error) {
	lag := catchUp(ctx, cmd.Client)
	if errors.Is(lag, client.ErrRefused) { // it needs the same right
		return nil, 0, fmt.Errorf("undo is refused: %w", lag)
	}
	a, err := openArchive(ctx, cmd)
	if err != nil {
		return nil, 0, err
	}
	defer a.Close()
	a.Guard = options.Guard
	if err := tolerateLag(cmd, when, lag); err != nil {
		return nil, 0, err
	}
	a.Scope = archive.Scope{Prefix: scope.Prefix, Exact: scope.Exact}
	if scope.Database != undo.AllDatabases {
		a.Scope.Databases = database.Only(scope.Database)
	}
	instant, err := a.choose(ctx, when)
	if err != nil {
		return nil, 0, err
	}
	bar := a.showProgress()
	defer bar.Close()
	compared := 0
	options.Progress = func(keys int) {
		compared += keys
		bar.Describe(fmt.Sprintf("%d keys read; replaying", compared))
	}
	if lag == nil && a.stale == nil && a.Cluster == a.cluster.Cluster { // otherwise the archive may lack the last releases
		options.Releases = func(visit func(key []byte)) (bool, error) { return instant.Releases(ctx, visit) }
	}
	past := func(visit func(uint16, []op.Adopted) error) error { return instant.Select(ctx, scope.Needs, visit) }
	plan, err := undo.NewPlan(ctx, cmd.Client, scope, past, instant.ClusterTime(), options)
	return plan, instant.WallTime, err
}

func applyUndo(ctx context.Context, cmd *console.Invocation, scope undo.Scope, plan *undo.Plan, to int64) error {
	note := fmt.Sprintf("%s back to %s; keys to change: %d", describeScope(scope), formatTime(to), plan.Changes())
	before, _, err := direct.Of(cmd.Client).RestorePoint(ctx, clusterop.RestorePoint{Reason: clusterop.PointUndo, Note: note})
	if err != nil {
		return fmt.Errorf("nothing was changed: %w: %v", client.ErrUnavailable, err)
	}
	switch {
	case before == 0:
		cmd.Note("the cluster no longer archives, so this undo cannot be undone")
	case scope.Into != nil:
		cmd.Note("to take this undo back, use --db %d --to %s without --into-db", *scope.Into, formatTime(before))
	default:
		cmd.Note("to take this undo back, use --to %s", formatTime(before))
	}
	bar := cmd.NewProgress(plan.Changes(), "writing", false)
	done, err := plan.Apply(ctx, func(keys int) { _ = bar.Add(keys) }) // it is only for display
	_ = bar.Finish()
	if err != nil {
		cmd.ShowEvicted(plan.Evicted)
		return fmt.Errorf("%d of %d keys are done; repeat the command with --to %s: %w", done.Changes(), plan.Changes(), formatTime(to), err)
	}
	cmd.NoteEvicted(plan.Evicted)
	if plan.Spared.Count > 0 {
		cmd.Note("left alone: %d keys that programs have created or locked meanwhile: %v", plan.Spared.Count, plan.Spared)
	}
	if lost := plan.Conflicts + done.Kept - plan.Kept; scope.MissingOnly && lost > 0 {
		cmd.Note("ringraft: %d keys exist again, and did not get their old contents; --into-db can still bring these back", lost)
	}
	doc := newUndoDocument(to, plan)
	doc.Before = before
	doc.Counts = done
	doc.EvictedDocument = plan.Evicted.Document()
	return cmd.Show(doc, fmt.Sprintf("%d restored, %d reverted, %d deleted", done.Restored, done.Reverted, done.Deleted))
}
