package op

import "testing"

func TestEachKindSaysHowItsTimesShift(t *testing.T) {
	for kind := range otherKind + 1 {
		if shifterOf(kind) == nil {
			t.Errorf("shifterOf lacks the kind %d", kind)
		}
	}
}
