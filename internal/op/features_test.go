package op

import "testing"

// TestOperationsWaitForTheirFeatureLevel.
func TestOperationsWaitForTheirFeatureLevel(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		level, since uint64
		taken        bool
	}{{1, 1, true}, {1, 2, false}, {2, 2, true}, {3, 2, true}, {0, 9, true}} {
		err := Limits{Features: tc.level}.takes(&Spec{Name: "new", Since: tc.since})
		if (err == nil) != tc.taken {
			t.Errorf("level %d, an operation of level %d: %v; want it taken: %v", tc.level, tc.since, err, tc.taken)
		}
	}
	for _, s := range Specs() {
		if s.Since < FirstFeatures || s.Since > NewestFeatures {
			t.Errorf("%s came with level %d; there are %d to %d", s.Name, s.Since, FirstFeatures, NewestFeatures)
		}
	}
}
