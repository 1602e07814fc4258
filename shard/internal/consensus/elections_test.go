package consensus

import (
	"slices"
	"testing"

	"github.com/ringraft/ringraft/integration/testkit/bubble"
)

// TestVotersWithoutAPreferenceStandLast: the cluster map may not name a new voter yet.
func TestVotersWithoutAPreferenceStandLast(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		g := newTrio(t, nil)
		defer g.close()
		h := g.hosts["n1"]
		h.cfg.Preferred = func(uint64) []string { return []string{"n3", "n2", "n4"} }
		if got, want := h.elections.votersInOrder(1), []string{"n3", "n2", "n1"}; !slices.Equal(got, want) {
			t.Errorf("the voters stand in the order %v, want %v", got, want)
		}
	})
}
