package main

import (
	"errors"
	"fmt"

	"github.com/ringraft/ringraft/client"
	"github.com/ringraft/ringraft/op"
)

// The exit codes.
const (
	exitDone        = 0
	exitFailed      = 1
	exitUsage       = 2
	exitNotFound    = 3
	exitCondition   = 4 // a condition does not hold, or the state does not allow it
	exitUnavailable = 5 // nothing happened
	exitUnknown     = 6 // it may have happened
	exitDegraded    = 7 // of cluster status: something needs a person
)

// usageError reports a wrong command line.
type usageError struct{ err error }

func (e *usageError) Error() string { return e.err.Error() }
func (e *usageError) Unwrap() error { return e.err }

func usagef(format string, args ...any) error {
	return &usageError{fmt.Errorf(format, args...)}
}

// wrapf puts what was being done in front of err. It returns nil if err is nil.
func wrapf(err error, format string, args ...any) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", fmt.Sprintf(format, args...), err)
}

// verdict ends a command with an exit code, without a message, because the output says everything.
type verdict int

func (v verdict) Error() string { return fmt.Sprintf("exit code %d", int(v)) }

// exitCode returns the exit code for err. An unknown outcome wins over its cause.
func exitCode(err error) int {
	var v verdict
	refusal, refused := errors.AsType[*op.Error](err)
	switch {
	case err == nil:
		return exitDone
	case errors.As(err, &v):
		return int(v)
	case errors.As(err, new(*usageError)):
		return exitUsage
	case errors.Is(err, op.ErrUnknownOutcome):
		return exitUnknown
	case errors.Is(err, op.ErrUnavailable):
		return exitUnavailable
	case errors.Is(err, op.ErrNotFound):
		return exitNotFound
	case errors.Is(err, client.ErrConditionNotMet), errors.Is(err, client.ErrBusy), errors.Is(err, client.ErrFenced), errors.Is(err, client.ErrOtherRequest), errors.Is(err, op.ErrConflict), errors.Is(err, op.ErrQueueFull):
		return exitCondition
	case refused && refusal.Kind == op.KindInvalid:
		return exitUsage
	}
	return exitFailed
}
