package transport

import (
	"fmt"

	"github.com/ringraft/ringraft/internal/op"
)

// changes reports whether an operation may leave something changed behind it.
func changes(c op.Code) bool { return op.SpecOf(c).Traits&op.ReadOnly == 0 }

// unansweredError is the error of a request that was sent and whose answer is
// lost: the outcome of one that changes something is unknown, the others may be
// sent again.
func unansweredError(c op.Code, format string, args ...any) *op.Error {
	if changes(c) {
		return op.UnknownOutcome(format, args...)
	}
	return op.Unavailable(format, args...)
}

// unanswered wraps why no answer came to a request that was sent.
func unanswered(c op.Code, cause error) error {
	return fmt.Errorf("%w: %w", unansweredError(c, "%s was sent and not answered", c), cause)
}

// notTaken wraps why nothing happened.
func notTaken(c op.Code, cause error) error {
	return fmt.Errorf("%w: %w", op.Unavailable("%s was not sent", c), cause)
}

// goodbyeError is the reason that a server gives when it ends the connection. It is not an
// op.Error, because its meaning depends on the call.
type goodbyeError struct{ reason *op.Error }

func (e *goodbyeError) Error() string { return "the server ended the connection: " + e.reason.Error() }

func readGoodbye(body []byte) error {
	res, err := op.DecodeResult(body)
	if err != nil {
		return fmt.Errorf("decode the server's goodbye: %w", err)
	}
	if res.Err == nil {
		res.Err = op.UnknownOutcome("no reason given")
	}
	return &goodbyeError{reason: res.Err}
}
