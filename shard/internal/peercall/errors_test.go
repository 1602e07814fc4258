package peercall

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/ringraft/ringraft/internal/op"
)

type unsent struct{ error }

func (unsent) NotHandled() bool { return true }

// TestChangeThatReachedNobodyDidNotHappen: a caller may repeat it.
func TestChangeThatReachedNobodyDidNotHappen(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		err  error
		want error
	}{
		"no connection":            {fmt.Errorf("call: %w", unsent{errors.New("connection refused")}), op.ErrUnavailable},
		"a connection that broke":  {errors.New("connection reset"), op.ErrUnknownOutcome},
		"an answer that is late":   {context.DeadlineExceeded, op.ErrUnknownOutcome},
		"a refusal of the handler": {ErrNotMember, op.ErrUnknownOutcome},
	} {
		if got := unanswered("n2", c.err).Err(); !errors.Is(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
