package transfer

import (
	"context"
	"errors"
	"time"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/internal/sys/tasks"
)

// Every write of a loader goes through a sender. It has the timeouts and retries, and handles lost replies.

const (
	retryPause = 250 * time.Millisecond
	// A write of over 2 * batchBytes, or one that is sent at most once, gets largeTimeout, and timePerMiB.
	largeTimeout = 30 * time.Second
	timePerMiB   = 500 * time.Millisecond
)

// sender has no state, so any goroutine may use it.
type sender struct {
	cluster  Cluster
	patience time.Duration
	// atMostOnce forbids a second attempt if the outcome of the first stays unknown for ever.
	atMostOnce bool
}

// send repeats a write of so many bytes until it is done or refused, or patience has passed. While the last attempt may still happen,
// it only asks for its outcome. Otherwise that could happen after later writes.
func (s sender) send(ctx context.Context, o op.Op, bytes int) (op.Result, error) {
	begun := time.Now()
	res, err := s.try(ctx, o, bytes)
	for s.mayContinue(err) && time.Since(begun) < s.patience && tasks.Pause(ctx, retryPause) {
		ticket, inDoubt := ticketOf(err)
		if inDoubt {
			res, err = s.resolve(ctx, o, ticket)
		} else {
			res, err = s.try(ctx, o, bytes)
		}
	}
	return res, err
}

func (s sender) mayContinue(err error) bool {
	if !errors.Is(err, op.ErrUnknownOutcome) {
		return errors.Is(err, op.ErrUnavailable)
	}
	_, resolvable := ticketOf(err)
	return resolvable || !s.atMostOnce
}

// ticketOf returns the ticket of a write whose outcome can still be found out.
func ticketOf(err error) (client.Ticket, bool) {
	unknown, isUnknown := errors.AsType[*client.UnknownOutcomeError](err)
	if !isUnknown || errors.Is(err, client.ErrSessionEnded) {
		return client.Ticket{}, false
	}
	return unknown.Ticket, true
}

func (s sender) try(ctx context.Context, o op.Op, bytes int) (op.Result, error) {
	if bytes > 2*batchBytes || s.atMostOnce { // otherwise the client's timeout is enough
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, largeTimeout+time.Duration(bytes>>20)*timePerMiB)
		defer cancel()
	}
	return s.cluster.Ask(ctx, o, client.Local)
}

// resolve returns the fields of the lost result that a loader reads.
func (s sender) resolve(ctx context.Context, o op.Op, ticket client.Ticket) (op.Result, error) {
	outcome, err := s.cluster.Resolve(ctx, ticket)
	if err != nil {
		return op.Result{}, err
	}
	res := op.Result{Found: outcome.Found, Number: outcome.Number, Unmet: o.Code() == op.CodeTxn && !outcome.Txn.Met}
	for _, answer := range outcome.Txn.Results {
		res.Results = append(res.Results, op.Result{Found: answer.Found, Number: answer.Number})
	}
	return res, nil
}
