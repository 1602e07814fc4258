package client

import (
	"github.com/ringraft/ringraft/internal/op"
	"github.com/ringraft/ringraft/transport/caller"
)

// The errors that callers branch on with errors.Is; see the package's comment.
var (
	ErrNotFound       = op.ErrNotFound
	ErrRefused        = op.ErrRefused
	ErrOutOfMemory    = op.ErrOutOfMemory
	ErrUnavailable    = op.ErrUnavailable
	ErrUnknownOutcome = op.ErrUnknownOutcome
	// ErrForbidden is a refusal, because the login has failed or the user lacks a right.
	ErrForbidden = op.ErrForbidden
	// ErrConflict is a refusal, because the stored value does not allow the call, such as adding to text.
	ErrConflict = op.ErrConflict
	// ErrSessionEnded means that the session has ended, so an unknown outcome stays unknown.
	ErrSessionEnded = op.ErrSessionEnded
	// ErrClosed means that the client is closed. It also matches ErrUnavailable.
	ErrClosed = caller.ErrClosed
)

// failure returns the error of a call that the cluster did not do.
func failure(err *op.Error) error {
	if doubt, ok := err.Cause.(*caller.Doubt); ok {
		return &UnknownOutcomeError{Ticket(doubt.Ticket), err}
	}
	return err
}
