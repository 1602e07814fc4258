package jobs

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/internal/text/document"
	"github.com/ringraft/ringraft/queue"
)

func queueCommand(con *console.Console) *cli.Command {
	subcommand := func(name, usage, args, description string, do cli.ActionFunc, flags ...cli.Flag) *cli.Command {
		return &cli.Command{Name: name, Usage: usage, ArgsUsage: args, Description: description, Flags: console.WithClientFlags(flags...), Action: do}
	}
	return &cli.Command{
		Name:  "queue",
		Usage: "push, run and manage jobs",
		Description: `If a worker dies, another one gets its jobs.

Examples:
  ringraft queue push mail 'user 7'
  ringraft queue work mail -- ./send.sh
  ringraft queue status`,
		Subcommands: []*cli.Command{
			subcommand("push", "put a job into a queue", "NAME [BODY]", `The job's payload is BODY, the content of --value-file, or standard input if BODY is a dash.
Prints the number of the job.

Examples:
  ringraft queue push mail 'user 7'
  ringraft queue push mail 'user 7' --delay 10m --id welcome-7
  ringraft queue push reports nightly --schedule nightly='0 3 * * *'`, con.Action(1, 2, pushJob), pushFlags()...),
			subcommand("work", "run a command for each job", "NAME -- COMMAND…", `COMMAND gets the job's body on standard input. If it exits with 0, the job is done.
Otherwise the job is retried after a delay, until it runs out of attempts.

COMMAND finds RINGRAFT_QUEUE, RINGRAFT_JOB (the queue and the number of the job: an
idempotency key for other systems), RINGRAFT_ATTEMPT and RINGRAFT_TOKEN.

Examples:
  ringraft queue work mail -- ./send.sh
  ringraft queue work mail --workers 8 --until-empty -- ./send.sh`, con.Action(2, console.AnyNumber, workOnJobs), workFlags()...),
			subcommand("status", "print job counts per queue", "[NAME]", `Without NAME it lists all queues. JSON: {"name","ready","delayed","claimed","behind","dead","done","paused"}, one per line.

Examples:
  ringraft queue status`, con.ConnectedAction(0, 1, showQueues)),
			subcommand("jobs", "print the jobs in a state", "NAME [ready|delayed|claimed|behind|dead|done]", `The default state is ready. JSON: {"number","state","id","order","priority","attempts","reason","worker","schedule","value","due"}, one per line.

Examples:
  ringraft queue jobs mail delayed`, con.Action(1, 2, listJobs)),
			subcommand("dead", "print the jobs that have failed too often", "NAME", `Examples:
  ringraft queue dead mail`, con.Action(1, 1, func(ctx context.Context, cmd *console.Invocation, args []string) error {
				return listJobs(ctx, cmd, []string{args[0], queue.StateDead.String()})
			})),
			subcommand("retry", "run dead jobs again", "NAME [JOB…]", `Without JOB, it retries all dead jobs. A delayed JOB begins at once. Exit code 3: there is no such job.

Examples:
  ringraft queue retry mail
  ringraft queue retry mail 1766586851000000`, con.Action(1, queue.MaxJobs, retryJobs)),
			subcommand("remove", "remove jobs", "NAME JOB…", `Exit code 3: there is no such job.

Examples:
  ringraft queue remove mail 1766586851000000`, con.Action(2, queue.MaxJobs, removeJobs)),
			subcommand("pause", "stop workers from claiming jobs", "NAME", `Running jobs continue.

Examples:
  ringraft queue pause mail`, con.ConnectedAction(1, 1, pauseQueue(queue.Queue.Pause))),
			subcommand("resume", "resume a paused queue", "NAME", `Examples:
  ringraft queue resume mail`, con.ConnectedAction(1, 1, pauseQueue(queue.Queue.Resume))),
			subcommand("unschedule", "remove a schedule", "NAME SCHEDULE", `Exit code 3: there is no such schedule.

Examples:
  ringraft queue unschedule reports nightly`, con.ConnectedAction(2, 2, unschedule)),
			subcommand("drop", "remove a queue with all its jobs", "NAME", `Exit code 3: there is no such queue.

Examples:
  ringraft queue drop mail`, con.ConnectedAction(1, 1, dropQueue)),
		},
	}
}

// openQueue returns the queue that the first argument names, and connects.
func openQueue(cmd *console.Invocation, args []string) (queue.Queue, error) {
	err := cmd.Connect()
	return queue.New(cmd.Client, args[0]), err
}

// jobNumbers reads the numbers of jobs.
func jobNumbers(f *console.Flags, args []string) []uint64 {
	all := make([]uint64, len(args))
	for i, text := range args {
		n, err := strconv.ParseUint(text, 10, 63)
		if err != nil || n == 0 {
			f.Reject(console.Usagef("JOB is %.40q; it must be the number of a job", text))
		}
		all[i] = n
	}
	return all
}

type queueDocument struct {
	Name    string    `json:"name"`
	Ready   int       `json:"ready"`
	Delayed int       `json:"delayed"`
	Claimed int       `json:"claimed"`
	Behind  int       `json:"behind"`
	Dead    int       `json:"dead"`
	Done    int       `json:"done"`
	Paused  bool      `json:"paused"`
	Oldest  time.Time `json:"oldest,omitzero"`
}

func showQueues(ctx context.Context, cmd *console.Invocation, args []string) error {
	all, doing := queue.All(ctx, cmd.Client, ""), "listing queues"
	if len(args) == 1 {
		all = func(yield func(queue.Status, error) bool) { yield(queue.New(cmd.Client, args[0]).Status(ctx)) }
		doing = "fetching the queue " + console.Quoted(args[0])
	}
	doc := func(s queue.Status) any {
		return queueDocument{s.Name, s.Ready, s.Delayed, s.Claimed, s.Behind, s.Dead, s.Done, s.Paused, s.Oldest}
	}
	return console.PrintEach(cmd, doing, all, doc, "NAME\tREADY\tDELAYED\tCLAIMED\tBEHIND\tDEAD\tDONE\tOLDEST", func(s queue.Status) string {
		name, oldest := console.Escape(s.Name), "-"
		if s.Paused {
			name += " (paused)"
		}
		if !s.Oldest.IsZero() {
			oldest = age(s.Oldest).String()
		}
		return fmt.Sprintf("%s\t%d\t%d\t%d\t%d\t%d\t%d\t%s", name, s.Ready, s.Delayed, s.Claimed, s.Behind, s.Dead, s.Done, oldest)
	})
}

type jobDocument struct {
	Number   uint64 `json:"number"`
	State    string `json:"state"`
	ID       string `json:"id,omitempty"`
	Order    string `json:"order,omitempty"`
	Priority int    `json:"priority,omitempty"`
	Attempts int    `json:"attempts"`
	Reason   string `json:"reason,omitempty"`
	Worker   string `json:"worker,omitempty"`
	Schedule string `json:"schedule,omitempty"`
	*document.ValueField
	Due time.Time `json:"due,omitzero"`
}

func listJobs(ctx context.Context, cmd *console.Invocation, args []string) error {
	state := queue.StateReady
	if len(args) == 2 {
		var err error
		if state, err = queue.ParseState(args[1]); err != nil {
			return console.Usagef("the state is %w", err)
		}
	}
	q, err := openQueue(cmd, args)
	if err != nil {
		return err
	}
	doc := func(j queue.Stored) any {
		return jobDocument{j.Number, j.State.String(), j.ID, j.Order, j.Priority, j.Attempts, j.Reason, j.Worker, j.Schedule, console.NewValue(j.Body), j.Due}
	}
	doing := "listing the jobs of " + console.Quoted(args[0])
	return console.PrintEach(cmd, doing, q.Jobs(ctx, state), doc, "JOB\tAGE\tATTEMPTS\tDUE\tBODY\tREASON", func(j queue.Stored) string {
		due := "-"
		if !j.Due.IsZero() {
			due = j.Due.UTC().Format(time.RFC3339)
		}
		return fmt.Sprintf("%d\t%v\t%d\t%s\t%.60s\t%.100s", j.Number, age(j.Pushed), j.Attempts, due, console.Escape(string(j.Body)), console.Escape(j.Reason))
	})
}

// counted prints how many jobs something was done with.
func counted(cmd *console.Invocation, what string, n int, err error, name string) error {
	switch {
	case err != nil:
		return fmt.Errorf("the queue %s: %w", console.Quoted(name), err)
	case n == 0:
		return fmt.Errorf("the queue %s: no such job: %w", console.Quoted(name), client.ErrNotFound)
	}
	return cmd.Show(map[string]int{"jobs": n}, fmt.Sprintf("%s %d", what, n))
}

func retryJobs(ctx context.Context, cmd *console.Invocation, args []string) error {
	jobs := jobNumbers(&cmd.Flags, args[1:])
	q, err := openQueue(cmd, args)
	if err != nil {
		return err
	}
	for all := 0; ; {
		n, err := q.Retry(ctx, jobs...)
		if all += n; err != nil || len(jobs) > 0 || n < queue.MaxJobs { // without numbers, one call takes so many
			return counted(cmd, "retried", all, err, args[0])
		}
	}
}

func removeJobs(ctx context.Context, cmd *console.Invocation, args []string) error {
	jobs := jobNumbers(&cmd.Flags, args[1:])
	q, err := openQueue(cmd, args)
	if err != nil {
		return err
	}
	n, err := q.Remove(ctx, jobs...)
	return counted(cmd, "removed", n, err, args[0])
}

func pauseQueue(do func(queue.Queue, context.Context) error) console.Handler {
	return func(ctx context.Context, cmd *console.Invocation, args []string) error {
		return console.Wrapf(do(queue.New(cmd.Client, args[0]), ctx), "the queue %s", console.Quoted(args[0]))
	}
}

func unschedule(ctx context.Context, cmd *console.Invocation, args []string) error {
	existed, err := queue.New(cmd.Client, args[0]).Unschedule(ctx, args[1])
	return wasThere(existed, err, "removing the schedule "+console.Quoted(args[1]))
}

func dropQueue(ctx context.Context, cmd *console.Invocation, args []string) error {
	existed, err := queue.New(cmd.Client, args[0]).Drop(ctx)
	return wasThere(existed, err, "dropping the queue "+console.Quoted(args[0]))
}

func wasThere(existed bool, err error, what string) error {
	if err == nil && !existed {
		err = client.ErrNotFound
	}
	return console.Wrapf(err, "%s", what)
}

// age returns how long ago t was, in whole seconds.
func age(t time.Time) time.Duration { return max(time.Since(t), 0).Round(time.Second) }
