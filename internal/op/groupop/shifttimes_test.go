package groupop

import (
	"testing"

	"github.com/ringraft/ringraft/internal/op"
)

func TestEachKindSaysHowItsTimesShift(t *testing.T) {
	for kind := range op.OtherKind + 1 {
		if shifterOf(kind) == nil {
			t.Errorf("shifterOf lacks the kind %d", kind)
		}
	}
}
