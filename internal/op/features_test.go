package op

import (
	"testing"

	"github.com/ringraft/ringraft/internal/op/compat"
)

// TestOperationsWaitForTheirFeatureLevel.
func TestOperationsWaitForTheirFeatureLevel(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		level, since uint64
		taken        bool
	}{{1, 1, true}, {1, 2, false}, {2, 2, true}, {3, 2, true}, {0, 9, true}} {
		err := Limits{Features: tc.level}.Takes(&Spec{Name: "new", Since: tc.since})
		if (err == nil) != tc.taken {
			t.Errorf("level %d, an operation of level %d: %v; want it taken: %v", tc.level, tc.since, err, tc.taken)
		}
	}
	for _, s := range Specs() {
		if s.Since != 0 && s.Since <= compat.Oldest || s.Since > NewestFeatures {
			t.Errorf("%s needs level %d; write 0 for %d and below, and at most %d", s.Name, s.Since, compat.Oldest, NewestFeatures)
		}
	}
}
