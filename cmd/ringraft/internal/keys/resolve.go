package keys

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/client/direct"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/console"
	"github.com/ringraft/ringraft/cmd/ringraft/internal/jobs"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/op/lockop"
	"github.com/ringraft/ringraft/internal/op/opcodec"
	"github.com/ringraft/ringraft/internal/op/outboxop"
	"github.com/ringraft/ringraft/internal/op/txnop"
	"github.com/ringraft/ringraft/queue"
)

func resolveCommand(con *console.Console) *cli.Command {
	return &cli.Command{
		Name:      "resolve",
		Usage:     "find out whether a write happened",
		ArgsUsage: "TICKET|TRANSACTION|-",
		Description: `A command that ends with exit code 6 prints a ticket. Pass the ticket to resolve to find
out whether the write was applied. - reads the ticket from standard input.

  - If the write was applied, resolve prints its answer, as the first command would have.
  - If the write never arrived, resolve applies it now.
  - It is never applied twice.

A transaction over several groups is not repeated. Exit code 5 means that it was aborted.

The cluster remembers answers for five minutes, or for twice the --timeout of the write if
that is longer. After that, resolve ends with exit code 6. Read the key instead.

TRANSACTION is the id of a transaction over several groups, from the message. resolve then
prints committed, aborted or undecided. A forgotten transaction is undecided, too.
JSON: {"id","outcome"}.

Examples:
  ringraft resolve ringraft-ticket.hadncm91cAE...
  ringraft resolve - < ringraft-ticket-42
  ringraft resolve 3fa-0123456789abcdef0123456789abcdef`,
		Flags:  console.WithClientFlags(console.TokenFlag()),
		Action: con.Action(1, 1, resolve),
	}
}

// maxTicketText bounds what is read as a ticket, in bytes: base64 of the longest request.
const maxTicketText = 2 * op.MaxMessage

func resolve(ctx context.Context, cmd *console.Invocation, args []string) error {
	text := args[0]
	if text == "-" {
		read, err := io.ReadAll(io.LimitReader(cmd.Stdin, maxTicketText))
		if err != nil {
			return fmt.Errorf("reading the ticket: %w", err)
		}
		text = strings.TrimSpace(string(read))
	}
	if !strings.HasPrefix(text, client.TicketPrefix) {
		return resolveID(ctx, cmd, text)
	}
	ticket, err := client.ParseTicket(text)
	if err != nil {
		return err
	}
	o, err := opcodec.Decode(ticket.Operation)
	if err != nil {
		return op.Invalid("ticket", "has no valid operation: %v", err)
	}
	if err := cmd.Connect(); err != nil {
		return err
	}
	r, err := cmd.Client.Resolve(ctx, ticket)
	if err != nil {
		return writeError(cmd, "resolving the outcome of "+o.Code().String(), keyOf(o), err)
	}
	return printResolution(cmd, o, r)
}

// keyOf returns the key of an operation on one key.
func keyOf(o op.Op) string {
	if keys := op.XXHash.Keys(o); len(keys) == 1 {
		return string(keys[0])
	}
	return ""
}

// resolveID tells what became of a transaction over several groups.
func resolveID(ctx context.Context, cmd *console.Invocation, text string) error {
	id, err := client.ParseTxnID(text)
	if err != nil {
		return console.Usagef("%s is neither a ticket, which starts with %s, nor the id of a transaction", console.Quoted(text), client.TicketPrefix)
	}
	if err := cmd.Connect(); err != nil {
		return err
	}
	outcome, err := cmd.Client.GetTxn(ctx, id)
	if err != nil {
		return fmt.Errorf("fetching transaction %v: %w", id, err)
	}
	return cmd.Show(map[string]string{"id": id.String(), "outcome": outcome.String()}, outcome)
}

func printResolution(cmd *console.Invocation, o op.Op, r client.Resolution) error {
	key := keyOf(o)
	switch o := o.(type) {
	case op.Set:
		return printVersion(cmd, key, r.Value.Version)
	case op.Add:
		return printNumber(cmd, key, r.Number)
	case op.Delete:
		return printDeleted(cmd, []client.Result{{Key: key, Existed: r.Found, Value: r.Value}})
	case op.MDelete:
		return printDeleted(cmd, r.Keys)
	case txnop.Txn:
		return printTxn(cmd, newTxnOutcome(direct.Of(cmd.Client).SlotHash(), o, r.Txn))
	case op.MSet:
		return printStored(cmd, r.Keys)
	case outboxop.Emit:
		return jobs.PrintEventID(cmd, outboxop.EventID(direct.Of(cmd.Client).SlotHash().SlotOf(o.Key), uint64(r.Number)))
	case lockop.Take:
		return cmd.Show(jobs.LimitDocument{OK: true, Left: r.Number}, r.Number)
	case op.Element:
		if pushed := queue.PushedBy(r.Answer); string(o.Name) == "queue|push" && len(pushed) == 1 {
			return jobs.PrintPushed(cmd, pushed[0])
		}
		return printAnswer(cmd, string(o.Name), key, r.Answer)
	case op.Expire, lockop.Release:
		if !r.Found {
			return fmt.Errorf("changing %s: %w", console.Quoted(key), client.ErrNotFound)
		}
	}
	return cmd.Show(console.NewKey(key))
}

func printStored(cmd *console.Invocation, results []client.Result) error {
	var docs []stored
	for _, r := range results {
		docs = append(docs, stored{console.NewKey(r.Key), r.Value.Version})
	}
	return printCount(cmd, "stored", len(docs), docs)
}
