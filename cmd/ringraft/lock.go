package main

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/op"
)

const anyNumber = 1 << 20 // of arguments

func (con *console) lockCommand() *cli.Command {
	return &cli.Command{
		Name:      "lock",
		Usage:     "run a command while holding a lock",
		ArgsUsage: "NAME -- COMMAND…",
		Description: `Waits for the lock, runs COMMAND, and releases the lock. The exit code is that of COMMAND.
Waiters get the lock in the order of their arrival.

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
		Flags:  withClientFlags(lockFlags()...),
		Action: con.command(2, anyNumber, runLocked),
		Subcommands: []*cli.Command{
			{
				Name: "list", Usage: "print the locks that are held", ArgsUsage: "[PREFIX]",
				Description: `JSON: {"name","owner","token","ttl_ms"} for each lock, a line each.

Examples:
  ringraft lock list jobs/`,
				Flags: clientFlags(), Action: con.connected(0, 1, listLocks),
			},
			{
				Name: "show", Usage: "print who holds a lock, and who waits for it", ArgsUsage: "NAME",
				Description: `JSON: {"name","places":[{"owner","token","holds","ttl_ms"}]}

Examples:
  ringraft lock show deploy`,
				Flags: clientFlags(), Action: con.connected(1, 1, showLock),
			},
			{
				Name: "break", Usage: "take a lock away from its holders", ArgsUsage: "NAME",
				Description: `The next one in the queue gets the lock. Later writes of the old holder under the lock are refused. The cluster records an event. Only administrators may do this. Exit code 3:
nobody holds it.

Examples:
  ringraft lock break deploy`,
				Flags: clientFlags(), Action: con.connected(1, 1, breakLock),
			},
		},
	}
}

// lockFlags are the flags of the verb lock. Others have some of them.
func lockFlags() []cli.Flag {
	return append([]cli.Flag{
		&cli.StringFlag{Name: "wait", Usage: "`TIME` to wait for the lock; 0s fails at once", DefaultText: "for ever"},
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
		&cli.Int64Flag{Name: "of", Usage: "`NUMBER` of units that the lock has; the same for all", DefaultText: "unlimited"},
	}
}

func (f *flags) lockOptions() []client.LockOption {
	opts := []client.LockOption{client.LockTTL(f.time("ttl", op.MinLease*time.Millisecond, op.MaxLease*time.Millisecond))}
	if text := f.c.String("wait"); text != "" {
		wait, err := time.ParseDuration(text)
		if err != nil || wait < 0 {
			f.refuse(usagef("--wait is %q; it must be a time such as 10s, or 0s", text))
		}
		opts = append(opts, client.LockWait(wait))
	}
	if owner := f.c.String("owner"); owner != "" {
		opts = append(opts, client.LockOwner(owner))
	}
	units, of := f.c.IsSet("units"), f.c.IsSet("of")
	switch {
	case units != of:
		f.refuse(usagef("--units and --of belong together"))
	case units && f.c.Bool("shared"):
		f.refuse(usagef("--shared and --units cannot be used together"))
	case units:
		opts = append(opts, client.Units(f.c.Int64("units"), f.c.Int64("of")))
	case f.c.Bool("shared"):
		opts = append(opts, client.Shared())
	}
	return opts
}

func runLocked(ctx context.Context, cmd *command, args []string) error {
	opts := cmd.lockOptions()
	if err := cmd.connect(); err != nil {
		return err
	}
	if err := cmd.checkOuter(ctx, args[0]); err != nil {
		return fmt.Errorf("locking %s: %w", quoted(args[0]), err)
	}
	l, err := cmd.client.Lock(ctx, args[0], opts...)
	if err != nil {
		return fmt.Errorf("locking %s: %w", quoted(args[0]), err)
	}
	return cmd.runUnder(ctx, l, args[1:])
}

// checkOuter refuses to wait for a lock under which this command runs itself: a script that calls another one would wait
// for ever. Whoever shares the lock may take another share.
func (cmd *command) checkOuter(ctx context.Context, name string) error {
	lock, _ := cmd.lookupEnv("RINGRAFT_LOCK")
	token, _ := cmd.lookupEnv("RINGRAFT_TOKEN")
	if lock != name || cmd.c.Bool("shared") || cmd.c.IsSet("units") {
		return nil
	}
	places, err := cmd.client.Holders(ctx, name)
	for _, h := range places {
		if h.Holds && strconv.FormatUint(h.Token, 10) == token {
			return fmt.Errorf("this command runs under that lock already (RINGRAFT_LOCK): %w", client.ErrBusy)
		}
	}
	return err
}

func listLocks(ctx context.Context, cmd *command, args []string) error {
	locks := cmd.client.Locks(ctx, append(args, "")[0])
	doc := func(l client.NamedHolder) any { return lockDocument{l.Name, newPlace(l.Holder)} }
	row := func(l client.NamedHolder) string { return placeRow(l.Name, l.Holder) }
	return printEach(cmd, "listing locks", locks, doc, "NAME\tOWNER\tTOKEN\tTTL", row)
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
	return placeDocument{h.Owner, h.Token, h.Holds, milliseconds(h.TTL)}
}

func placeRow(first string, h client.Holder) string {
	ttl := "for ever"
	if h.TTL > 0 {
		ttl = h.TTL.String()
	}
	return fmt.Sprintf("%s\t%s\t%d\t%s", escape(first), escape(h.Owner), h.Token, ttl)
}

func showLock(ctx context.Context, cmd *command, args []string) error {
	places, err := cmd.client.Holders(ctx, args[0])
	if err != nil {
		return fmt.Errorf("asking for the lock %s: %w", quoted(args[0]), err)
	}
	if cmd.inJSON {
		doc := struct {
			Name   string          `json:"name"`
			Places []placeDocument `json:"places"`
		}{args[0], []placeDocument{}}
		for _, h := range places {
			doc.Places = append(doc.Places, newPlace(h))
		}
		return cmd.printJSON(doc)
	}
	if len(places) == 0 {
		return cmd.print("free")
	}
	t := newTable(cmd.out)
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

func breakLock(ctx context.Context, cmd *command, args []string) error {
	places, err := cmd.client.Holders(ctx, args[0])
	if err != nil {
		return fmt.Errorf("asking for the lock %s: %w", quoted(args[0]), err)
	}
	broken := 0
	for _, h := range places {
		if !h.Holds {
			continue
		}
		if err := cmd.client.Break(ctx, args[0], h.Token); err != nil {
			return fmt.Errorf("breaking the lock %s: %w", quoted(args[0]), err)
		}
		broken++
		if err := cmd.show(newPlace(h), fmt.Sprintf("taken from %s, token %d", escape(h.Owner), h.Token)); err != nil {
			return err
		}
	}
	if broken == 0 {
		return fmt.Errorf("breaking the lock %s: %w", quoted(args[0]), client.ErrNotFound)
	}
	return nil
}
