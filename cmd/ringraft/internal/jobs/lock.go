package jobs

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/op"
)

func lockCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:      "lock",
		Usage:     "run a command while holding a lock",
		ArgsUsage: "NAME -- COMMAND…",
		Description: `Waits for the lock, runs COMMAND, and releases the lock. The exit code is that of COMMAND.
Waiters get the lock in arrival order.

COMMAND finds the lock's name in RINGRAFT_LOCK and its token in RINGRAFT_TOKEN. Each holder
has a higher token than the one before. If the lock is lost, COMMAND is terminated.
Exit code 4: the lock is busy, or was lost, or COMMAND asks for it again. NAME cannot be
list, show or break.

Examples:
  ringraft lock nightly-report --wait 0s -- ./report.sh
  ringraft lock deploy --wait 10m --ttl 1m -- make deploy
  ringraft lock backups --units 1 --of 3 -- ./backup.sh
  ringraft lock list
  ringraft lock show deploy
  ringraft lock break deploy`,
		Flags:  console.WithClientFlags(lockFlags()...),
		Action: con.Action(2, console.AnyNumber, runLocked),
		Subcommands: []*cli.Command{
			{
				Name: "list", Usage: "print the locks that are held", ArgsUsage: "[PREFIX]",
				Description: `JSON: {"name","owner","token","ttl_ms"} for each lock, one per line.

Examples:
  ringraft lock list jobs/`,
				Flags: console.ClientFlags(), Action: con.ConnectedAction(0, 1, listLocks),
			},
			{
				Name: "show", Usage: "print who holds a lock, and who waits for it", ArgsUsage: "NAME",
				Description: `JSON: {"name","places":[{"owner","token","holds","ttl_ms"}]}

Examples:
  ringraft lock show deploy`,
				Flags: console.ClientFlags(), Action: con.ConnectedAction(1, 1, showLock),
			},
			{
				Name: "break", Usage: "force the release of a lock", ArgsUsage: "NAME",
				Description: `The next waiter gets the lock. Later writes of the old holder under the lock are refused. The cluster records an event. Only administrators may do this. Exit code 3:
nobody holds it.

Examples:
  ringraft lock break deploy`,
				Flags: console.ClientFlags(), Action: con.ConnectedAction(1, 1, breakLock),
			},
		},
	}
}

// lockFlags are the flags of the command lock. Others have some of them.
func lockFlags() []cli.Flag {
	return append([]cli.Flag{
		&cli.StringFlag{Name: "wait", Usage: "`TIME` to wait for the lock; 0s fails at once", DefaultText: "forever"},
		&cli.BoolFlag{Name: "shared", Usage: "take a shared lock"},
		leaseFlag(), ownerFlag(),
	}, unitFlags()...)
}

func leaseFlag() cli.Flag {
	return &cli.DurationFlag{Name: "ttl", Usage: "`TIME` after which others get the lock if this process dies", Value: 30 * time.Second}
}

func ownerFlag() cli.Flag {
	return &cli.StringFlag{Name: "owner", Usage: "`NAME` of the holder, shown in lists and errors", DefaultText: "this host and process"}
}

func unitFlags() []cli.Flag {
	return []cli.Flag{
		&cli.Int64Flag{Name: "units", Usage: "take `NUMBER` units of a lock that has --of units", DefaultText: "all"},
		&cli.Int64Flag{Name: "of", Usage: "`NUMBER` of units in the lock; all holders must give the same number", DefaultText: "unlimited"},
	}
}

func lockOptions(f *console.Flags) []client.LockOption {
	opts := []client.LockOption{client.LockTTL(f.Duration("ttl", op.MinLease*time.Millisecond, op.MaxLease*time.Millisecond))}
	if text := f.CLI.String("wait"); text != "" {
		wait, err := time.ParseDuration(text)
		if err != nil || wait < 0 {
			f.Reject(console.Usagef("--wait is %q; it must be a time such as 10s, or 0s", text))
		}
		opts = append(opts, client.LockWait(wait))
	}
	if owner := f.CLI.String("owner"); owner != "" {
		opts = append(opts, client.LockOwner(owner))
	}
	units, of := f.CLI.IsSet("units"), f.CLI.IsSet("of")
	switch {
	case units != of:
		f.Reject(console.Usagef("--units and --of must be used together"))
	case units && f.CLI.Bool("shared"):
		f.Reject(console.Usagef("--shared and --units cannot be used together"))
	case units:
		opts = append(opts, client.Units(f.CLI.Int64("units"), f.CLI.Int64("of")))
	case f.CLI.Bool("shared"):
		opts = append(opts, client.Shared())
	}
	return opts
}

func runLocked(ctx context.Context, cmd *console.Invocation, args []string) error {
	opts := lockOptions(&cmd.Flags)
	if err := cmd.Connect(); err != nil {
		return err
	}
	if err := checkOuter(ctx, cmd, args[0]); err != nil {
		return fmt.Errorf("locking %s: %w", console.Quoted(args[0]), err)
	}
	l, err := cmd.Client.Lock(ctx, args[0], opts...)
	if err != nil {
		return fmt.Errorf("locking %s: %w", console.Quoted(args[0]), err)
	}
	return runUnder(ctx, cmd, l, args[1:])
}

// checkOuter refuses to wait for a lock under which this command runs itself: a script that calls another one would wait
// for ever. Whoever shares the lock may take another share.
func checkOuter(ctx context.Context, cmd *console.Invocation, name string) error {
	lock, _ := cmd.LookupEnv("RINGRAFT_LOCK")
	token, _ := cmd.LookupEnv("RINGRAFT_TOKEN")
	if lock != name || cmd.CLI.Bool("shared") || cmd.CLI.IsSet("units") {
		return nil
	}
	places, err := cmd.Client.Holders(ctx, name)
	for _, h := range places {
		if h.Holds && strconv.FormatUint(h.Token, 10) == token {
			return fmt.Errorf("this command runs under that lock already (RINGRAFT_LOCK): %w", client.ErrBusy)
		}
	}
	return err
}

func listLocks(ctx context.Context, cmd *console.Invocation, args []string) error {
	locks := cmd.Client.Locks(ctx, append(args, "")[0])
	doc := func(l client.NamedHolder) any { return lockDocument{l.Name, newPlace(l.Holder)} }
	row := func(l client.NamedHolder) string { return placeRow(l.Name, l.Holder) }
	return console.PrintEach(cmd, "listing locks", locks, doc, "NAME\tOWNER\tTOKEN\tTTL", row)
}

type lockDocument struct {
	Name string `json:"name"`
	placeDocument
}

type placeDocument struct {
	Owner string `json:"owner"`
	Token uint64 `json:"token"`
	Holds bool   `json:"holds"`
	TTL   *int64 `json:"ttl_ms"` // null: for ever
}

func newPlace(h client.Holder) placeDocument {
	return placeDocument{h.Owner, h.Token, h.Holds, console.Milliseconds(h.TTL)}
}

func placeRow(first string, h client.Holder) string {
	ttl := "forever"
	if h.TTL > 0 {
		ttl = h.TTL.String()
	}
	return fmt.Sprintf("%s\t%s\t%d\t%s", console.Escape(first), console.Escape(h.Owner), h.Token, ttl)
}

func showLock(ctx context.Context, cmd *console.Invocation, args []string) error {
	places, err := cmd.Client.Holders(ctx, args[0])
	if err != nil {
		return fmt.Errorf("fetching the lock %s: %w", console.Quoted(args[0]), err)
	}
	if cmd.JSON {
		doc := struct {
			Name   string          `json:"name"`
			Places []placeDocument `json:"places"`
		}{args[0], []placeDocument{}}
		for _, h := range places {
			doc.Places = append(doc.Places, newPlace(h))
		}
		return cmd.PrintJSON(doc)
	}
	if len(places) == 0 {
		return cmd.Print("free")
	}
	t := console.NewTable(cmd.Stdout)
	fmt.Fprintln(t, "STATE\tOWNER\tTOKEN\tTTL")
	for _, h := range places {
		state := "waits"
		if h.Holds {
			state = "holds"
		}
		fmt.Fprintln(t, placeRow(state, h))
	}
	return t.Flush()
}

func breakLock(ctx context.Context, cmd *console.Invocation, args []string) error {
	places, err := cmd.Client.Holders(ctx, args[0])
	if err != nil {
		return fmt.Errorf("fetching the lock %s: %w", console.Quoted(args[0]), err)
	}
	broken := 0
	for _, h := range places {
		if !h.Holds {
			continue
		}
		if err := cmd.Client.Break(ctx, args[0], h.Token); err != nil {
			return fmt.Errorf("breaking the lock %s: %w", console.Quoted(args[0]), err)
		}
		broken++
		if err := cmd.Show(newPlace(h), fmt.Sprintf("taken from %s, token %d", console.Escape(h.Owner), h.Token)); err != nil {
			return err
		}
	}
	if broken == 0 {
		return fmt.Errorf("breaking the lock %s: %w", console.Quoted(args[0]), client.ErrNotFound)
	}
	return nil
}
