package members

import (
	"context"
	"errors"
	"testing"

	"github.com/ringraft/ringraft/placement"
	"github.com/ringraft/ringraft/shard/internal/metagroup"
)

// TestVotersChangeOnlyIfTheNewestMapSaysSo. The group has no replica here, so that it could not take the step.
func TestVotersChangeOnlyIfTheNewestMapSaysSo(t *testing.T) {
	t.Parallel()
	mc := &Changer{}
	mc.confirms = func(context.Context, placement.Group) bool { return false }
	for _, do := range []stepKind{stepVote, stepExpel} {
		if err := mc.execute(t.Context(), placement.Group{}, step{do: do}); !errors.Is(err, metagroup.ErrUnconfirmed) {
			t.Errorf("step %d: %v, want %v", do, err, metagroup.ErrUnconfirmed)
		}
	}
}
