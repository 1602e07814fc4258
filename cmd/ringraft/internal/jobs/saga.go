package jobs

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/saga"
)

func sagaCommand(con *console.Console) *cli.Command {
	why := &cli.StringFlag{Name: "why", Usage: "`REASON`, which is kept with the saga"}
	by := &cli.StringFlag{Name: "by", Usage: "`NAME` of the person who decides this", DefaultText: "--user, or $USER"}
	return &cli.Command{
		Name:  "saga",
		Usage: "inspect and correct sagas",
		Description: `Programs start sagas, and run their steps, with the Go package saga.

Examples:
  ringraft saga list --stuck
  ringraft saga show order 17
  ringraft saga undo order 17 --why 'the customer has called'`,
		Subcommands: []*cli.Command{
			{
				Name: "list", Usage: "print sagas", ArgsUsage: "[NAME]",
				Description: `STATUS is doing, undoing, unknown (the step may have happened; the next attempt finds
out), stuck (it needs attention), done or undone. JSON: {"name","id","status","started",
"state","reason"}, one per line.

Examples:
  ringraft saga list
  ringraft saga list order --stuck`,
				Flags:  console.WithClientFlags(&cli.BoolFlag{Name: "stuck", Usage: "only those that need attention"}),
				Action: con.ConnectedAction(0, 1, listSagas),
			},
			{
				Name: "show", Usage: "print the state and history of a saga", ArgsUsage: "NAME ID",
				Description: `JSON: the same as for saga list.

Examples:
  ringraft saga show order 17`,
				Flags: console.ClientFlags(), Action: con.ConnectedAction(2, 2, showSaga),
			},
			{
				Name: "retry", Usage: "retry the current step now", ArgsUsage: "NAME ID",
				Description: `Exit code 4: a worker is running the saga, or it has finished.

Examples:
  ringraft saga retry order 17 --why 'the gateway is back'`,
				Flags: console.WithClientFlags(why, by), Action: con.Action(2, 2, correctSaga(saga.Retry)),
			},
			{
				Name: "undo", Usage: "undo the completed steps of a saga", ArgsUsage: "NAME ID",
				Description: `Needs --why. Workers undo the steps that are done. If it is unknown whether a step has
happened, they find out first. Exit code 4: a worker is running the saga, or its pivot
is done.

Examples:
  ringraft saga undo order 17 --why 'the customer has called'`,
				Flags: console.WithClientFlags(why, by), Action: con.Action(2, 2, correctSaga(saga.Undo)),
			},
			{
				Name: "resolve", Usage: "record whether a step took effect", ArgsUsage: "NAME ID happened|not-happened",
				Description: `Needs --why. Use it for a step that is stuck because its outcome is unknown. Check with the other system first. Exit code 4: a worker is running the saga, or it has finished.

Examples:
  ringraft saga resolve order 17 happened --why 'the payment is in their list'`,
				Flags: console.WithClientFlags(why, by), Action: con.Action(3, 3, resolveSaga),
			},
		},
	}
}

func listSagas(ctx context.Context, cmd *console.Invocation, args []string) error {
	sagas := saga.List(ctx, cmd.Client, append(args, "")[0])
	if cmd.CLI.Bool("stuck") {
		sagas = filter(sagas, saga.Running.Stuck)
	}
	doc := func(r saga.Running) any { return r.Document() }
	return console.PrintEach(cmd, "listing sagas", sagas, doc, "NAME\tID\tSTATUS\tSTEP\tAGE\tREASON", func(r saga.Running) string {
		return fmt.Sprintf("%s\t%s\t%s\t%s\t%v\t%s", console.Escape(r.Name), console.Escape(r.ID), r.Status(), cmp.Or(r.State.Step, "-"), age(r.Started), cmp.Or(console.Escape(r.Reason), "-"))
	})
}

func showSaga(ctx context.Context, cmd *console.Invocation, args []string) error {
	r, err := saga.Find(ctx, cmd.Client, args[0], args[1])
	if err != nil {
		return fmt.Errorf("fetching the saga %s %s: %w", console.Quoted(args[0]), console.Quoted(args[1]), err)
	}
	if cmd.JSON {
		return cmd.PrintJSON(r.Document())
	}
	t := console.NewTable(cmd.Stdout)
	fmt.Fprintf(t, "status\t%s\n", r.Status())
	if r.State.Step != "" {
		fmt.Fprintf(t, "step\t%s\n", console.Escape(r.State.Step))
	}
	if r.Reason != "" {
		fmt.Fprintf(t, "last error\t%s\n", console.Escape(r.Reason))
	}
	if !r.Next.IsZero() {
		fmt.Fprintf(t, "next attempt\t%s\n", r.Next.UTC().Format(time.RFC3339))
	}
	fmt.Fprintf(t, "data\t%s\n\nWHEN\tSTEP\tWHAT\tBY\tWHY\n", r.State.Data)
	for _, e := range r.State.Events {
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%s\n", e.At.Format(time.RFC3339), cmp.Or(console.Escape(e.Step), "-"), e.What, console.Escape(e.By), cmp.Or(console.Escape(e.Why), "-"))
	}
	return t.Flush()
}

func correctSaga(what saga.Correction) console.Handler {
	return func(ctx context.Context, cmd *console.Invocation, args []string) error {
		why := cmd.CLI.String("why")
		if why == "" && what != saga.Retry {
			return console.Usagef("--why is missing; the saga's history needs a reason")
		}
		user, _ := cmd.LookupEnv("USER")
		if err := cmd.Connect(); err != nil {
			return err
		}
		by := cmp.Or(cmd.CLI.String("by"), cmd.CLI.String("user"), user, "somebody")
		err := saga.Correct(ctx, cmd.Client, args[0], args[1], what, by, why)
		return console.Wrapf(err, "correcting the saga %s %s", console.Quoted(args[0]), console.Quoted(args[1]))
	}
}

func resolveSaga(ctx context.Context, cmd *console.Invocation, args []string) error {
	what := saga.Correction(args[2])
	if what != saga.Happened && what != saga.NotHappened {
		return console.Usagef("the answer is %q; it must be happened or not-happened", args[2])
	}
	return correctSaga(what)(ctx, cmd, args)
}

// filter leaves out the items that keep refuses. Errors stay.
func filter[T any](items iter.Seq2[T, error], keep func(T) bool) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		for item, err := range items {
			if (err != nil || keep(item)) && !yield(item, err) {
				return
			}
		}
	}
}
