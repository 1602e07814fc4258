package console

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/op"
)

// The exit codes.
const (
	ExitDone        = 0
	ExitFailed      = 1
	ExitUsage       = 2
	ExitNotFound    = 3
	ExitCondition   = 4 // a condition does not hold, or the state does not allow it
	ExitUnavailable = 5 // nothing happened
	ExitUnknown     = 6 // it may have happened
	ExitDegraded    = 7 // of cluster status: something needs attention
)

// usageError reports a wrong command line.
type usageError struct{ err error }

func (e *usageError) Error() string { return e.err.Error() }

func (e *usageError) Unwrap() error { return e.err }

// Usagef returns an error about the command line. Its exit code is [ExitUsage].
func Usagef(format string, args ...any) error {
	return &usageError{fmt.Errorf(format, args...)}
}

// Wrapf puts what was being done in front of err. It returns nil if err is nil.
func Wrapf(err error, format string, args ...any) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", fmt.Sprintf(format, args...), err)
}

// ExitStatus ends a command with an exit code, without a message, because the output says everything.
type ExitStatus int

func (v ExitStatus) Error() string { return fmt.Sprintf("exit code %d", int(v)) }

// ExitCode returns the exit code for err. An unknown outcome wins over its cause.
func ExitCode(err error) int {
	var v ExitStatus
	refusal, refused := errors.AsType[*op.Error](err)
	switch {
	case err == nil:
		return ExitDone
	case errors.As(err, &v):
		return int(v)
	case errors.As(err, new(*usageError)):
		return ExitUsage
	case errors.Is(err, op.ErrUnknownOutcome):
		return ExitUnknown
	case errors.Is(err, op.ErrUnavailable):
		return ExitUnavailable
	case errors.Is(err, op.ErrNotFound):
		return ExitNotFound
	case errors.Is(err, client.ErrConditionNotMet), errors.Is(err, client.ErrBusy), errors.Is(err, client.ErrFenced), errors.Is(err, client.ErrOtherRequest), errors.Is(err, op.ErrConflict), errors.Is(err, op.ErrQueueFull):
		return ExitCondition
	case refused && refusal.Kind == op.KindInvalid:
		return ExitUsage
	}
	return ExitFailed
}

// flagOfField returns the flag whose value the packages client and shard call field in their errors, or "".
func flagOfField(field string) string {
	switch field {
	case "init", "join", "groups", "replicas", "data", "others":
		return field
	}
	return map[string]string{"Endpoints": "endpoints", "Zone": "zone", "ConnsPerNode": "connections", "ShowValue": "show"}[field]
}

// flagError is an error whose text names a flag in place of a field.
type flagError struct {
	text  string
	cause error
}

func (e *flagError) Error() string { return e.text }

func (e *flagError) Unwrap() error { return e.cause }

// withFlagName names the flag at fault, if err refuses a field that one of the command's flags has filled.
func withFlagName(cmd *cli.Command, err error) error {
	refusal, ok := errors.AsType[*op.Error](err)
	if !ok || !refusal.Is(op.ErrRefused) {
		return err
	}
	flag := flagOfField(refusal.Field)
	if flag == "" || flagIndex(cmd.Flags, flag) < 0 {
		return err
	}
	return &flagError{strings.Replace(err.Error(), refusal.Error(), "--"+flag+" "+refusal.Message, 1), err}
}

// shownTicket is the length of the longest ticket that is printed, in bytes. Longer tickets, which
// contain long values, go to a file, because they are too long for a command line.
const shownTicket = 2 << 10

// printTickets says how to resolve the unknown outcomes in err, unless their sessions have ended.
func (con *Console) printTickets(err error) {
	if errors.Is(err, client.ErrSessionEnded) {
		return
	}
	for _, ticket := range tickets(err) {
		text := ticket.String()
		if len(text) <= shownTicket {
			con.Note("ringraft: to ask for the outcome: ringraft resolve %s", text)
			continue
		}
		path, err := saveTicket(text)
		if err != nil {
			con.Note("ringraft: cannot save the ticket for ringraft resolve: %v", err)
			continue
		}
		con.Note("ringraft: to ask for the outcome: ringraft resolve - < %s", path)
	}
}

// tickets returns the tickets of the unknown outcomes in the tree of err.
func tickets(err error) []client.Ticket {
	switch e := err.(type) {
	case *client.UnknownOutcomeError:
		return []client.Ticket{e.Ticket}
	case interface{ Unwrap() error }:
		return tickets(e.Unwrap())
	case interface{ Unwrap() []error }:
		var all []client.Ticket
		for _, err := range e.Unwrap() {
			all = append(all, tickets(err)...)
		}
		return all
	}
	return nil
}

// saveTicket writes a ticket to a file that only its owner can read. The ticket contains keys and
// values.
func saveTicket(text string) (path string, err error) {
	f, err := os.CreateTemp("", "ringraft-ticket-*")
	if err != nil {
		return "", err
	}
	_, err = f.WriteString(text + "\n")
	return f.Name(), errors.Join(err, f.Close())
}
