package op

import (
	"testing"

	"github.com/ringraft/ringraft/internal/op/compat"
)

// These states stand for those of other modules.
type (
	bareView     struct{ View }
	bareState    struct{ State }
	compactState struct{ bareState }
)

func (bareState) Corrected() bool     { return false }
func (compactState) Corrected() bool  { return true }
func (compactState) Compact() bool    { return true }
func (compactState) SlotHash() Hash   { return RedisHash }
func (compactState) Flush(Flush) bool { return true }

func TestPartialStateKeepsItsSwitchesAndHash(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]struct {
		state    View
		switches compat.Switches
		hash     Hash
	}{
		"a view":              {bareView{}, compat.Switches{Corrected: true, LikeRedis: true}, XXHash},
		"no optional methods": {bareState{}, compat.Switches{}, XXHash},
		"some of them":        {compactState{}, compat.Switches{Corrected: true, Compact: true}, RedisHash},
		"in a rehearsal":      {newTrialOverlay(compactState{}), compat.Switches{Corrected: true, Compact: true}, RedisHash},
	} {
		if got := switchesOf(want.state); got != want.switches {
			t.Errorf("%s: switches %+v, want %+v", name, got, want.switches)
		}
		if got := hashOf(want.state); got != want.hash {
			t.Errorf("%s: hash %v, want %v", name, got, want.hash)
		}
	}
}

func TestPartialStateAppliesOnlyWhatItHasAMethodFor(t *testing.T) {
	t.Parallel()
	if res := (Flush{}).Apply(compactState{}); res.Unmet {
		t.Error("Flush is unmet, although the state has its method")
	}
	if res := (SetClock{}).Apply(compactState{}); !res.Unmet {
		t.Error("SetClock is met, although the state lacks its method")
	}
}
